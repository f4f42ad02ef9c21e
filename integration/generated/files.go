package generated

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// prepareFiles lets a job with Files write to a directory. A case of one round also gets its input as files, one for each partition.
// Other cases need the watermarks of Kafka's partitions.
func (x *run) prepareFiles() error {
	if !x.Job.Files {
		return nil
	}
	x.request.Directory, x.request.ReadsFiles = filepath.Join(x.cluster.FilesDir(), x.request.Name), len(x.Rounds) == 1
	files := map[string]string{}
	for _, n := range x.Job.Nodes {
		for p := 0; p < n.Partitions && x.request.ReadsFiles; p++ {
			files[fmt.Sprintf("%s-%d.jsonl", n.ID, p)] = ""
		}
	}
	for i := 0; i < len(x.Rounds[0].Records) && x.request.ReadsFiles; i++ {
		r := x.Rounds[0].Records[i]
		files[fmt.Sprintf("%s-%d.jsonl", r.Source, r.Partition)] += r.Row() + "\n"
	}
	errs := []error{os.MkdirAll(x.request.Directory, 0o700)}
	for name, text := range files {
		errs = append(errs, os.WriteFile(filepath.Join(x.request.Directory, name), []byte(text), 0o600))
	}
	return errors.Join(errs...)
}

// readFiles returns the lines that the job has written to files.
func (x *run) readFiles() (lines []string, _ error) {
	if x.request.Directory == "" {
		return nil, nil
	}
	names, err := filepath.Glob(filepath.Join(x.request.Directory, "out", "[^_.]*"))
	for i := 0; i < len(names) && err == nil; i++ {
		var text []byte
		text, err = os.ReadFile(names[i])
		lines = append(lines, strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")...)
	}
	return lines, err
}

// withFiles gives every fifth case files, unless the order of its results matters: file names do not sort across generations of a job.
func withFiles(c job.Case, seed uint64) job.Case {
	c.Job.Files = seed%5 == 0 && !c.Job.Hasty
	return c
}
