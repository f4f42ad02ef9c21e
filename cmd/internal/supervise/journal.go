package supervise

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// runsKept is the number of runs that are remembered. processesKept is the number of processes that are remembered for each
	// run.
	runsKept      = 200
	processesKept = 100
)

// Run is the record of one `holdfast run`. It is used later to find the files of a job's processes.
type Run struct {
	SubmissionID string       `json:"submission_id"`
	StartedMs    int64        `json:"started_ms"`
	Program      string       `json:"program"`
	JobName      string       `json:"job_name,omitempty"`
	JobID        string       `json:"job_id,omitempty"`
	Processes    []RunProcess `json:"processes"`
	// Pid is the process id of `holdfast run`. Restarts is set if it always replaces a process that dies, and ReplacesSilent if it also
	// replaces one that hangs. Releases up to 0.5.0 recorded none of these.
	Pid            int  `json:"pid,omitempty"`
	Restarts       bool `json:"restarts,omitempty"`
	ReplacesSilent bool `json:"replaces_silent,omitempty"`
}

// RunProcess is one process of a run and the files that it writes.
type RunProcess struct {
	ProcessID string `json:"process_id"`
	Slot      int    `json:"slot"`
	Pid       int    `json:"pid"`
	StartedMs int64  `json:"started_ms"`
	Out       string `json:"out"`
	Log       string `json:"log"`
}

// Journal records the processes of a run in a separate file for that run.
type Journal struct {
	path string
	mu   sync.Mutex
	run  Run
}

// OpenJournal starts the journal of a run and deletes the oldest runs. It writes nothing until a process has started.
func OpenJournal(dir, submissionID, program, jobName string) (*Journal, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	runs, err := Runs(dir)
	for _, old := range runs[:max(0, len(runs)-runsKept+1)] {
		err = errors.Join(err, os.Remove(runPath(dir, old.SubmissionID)))
	}
	return &Journal{
		path: runPath(dir, submissionID),
		run:  Run{SubmissionID: submissionID, StartedMs: time.Now().UnixMilli(), Program: program, JobName: jobName},
	}, err
}

func runPath(dir, submissionID string) string { return filepath.Join(dir, submissionID+".json") }

// Describe records what a supervisor does about its processes, for `holdfast drill`.
func (j *Journal) Describe(s *Supervisor) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.run.Pid = os.Getpid()
	j.run.Restarts = s.cfg.Restart && s.cfg.GiveUp == 0
	j.run.ReplacesSilent = s.cfg.Silence.Timeout > 0
}

// Started records that a process has started.
func (j *Journal) Started(p Process) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.run.Processes = append(j.run.Processes, RunProcess{
		ProcessID: p.ProcessID, Slot: p.Slot, Pid: p.Pid, StartedMs: time.Now().UnixMilli(), Out: p.Out, Log: p.Log,
	})
	j.run.Processes = j.run.Processes[max(0, len(j.run.Processes)-processesKept):]
	return j.write()
}

// Job records which job the run serves.
func (j *Journal) Job(id, name string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.run.JobID == id && j.run.JobName == name {
		return nil
	}
	j.run.JobID, j.run.JobName = id, name
	return j.write()
}

func (j *Journal) write() error {
	raw, err := json.Marshal(j.run)
	if err != nil {
		return err
	}
	if err := os.WriteFile(j.path+".new", raw, 0o600); err != nil {
		return err
	}
	return os.Rename(j.path+".new", j.path)
}

// Runs returns the runs that are recorded in a directory, oldest first.
func Runs(dir string) ([]Run, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var runs []Run
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".json") {
			continue
		}
		var r Run
		raw, err := os.ReadFile(filepath.Join(dir, e.Name()))
		// Skip a journal that is damaged, or that another run has just removed.
		if err == nil && json.Unmarshal(raw, &r) == nil && r.SubmissionID+".json" == e.Name() {
			runs = append(runs, r)
		}
	}
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.StartedMs, b.StartedMs) })
	return runs, err
}
