package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	checksums  = "SHA256SUMS"
	repository = "https://github.com/holdfast-io/holdfast"
)

// release is one run: what it is made of, and where it goes.
type release struct {
	source, out string
	// work is deleted afterwards.
	work    string
	version string
	// commit is empty if the source is no checkout of Git, and ends with +dirty if that has changes.
	commit string
	// date is that of every file: SOURCE_DATE_EPOCH, else the commit's.
	date time.Time
}

var versionConstant = regexp.MustCompile(`const Version = "([^"]+)"`)

// openRelease finds version, commit and date, and makes room for the results.
func openRelease(source, out string) (_ *release, err error) {
	r := &release{}
	if r.source, err = filepath.Abs(source); err != nil {
		return nil, err
	}
	if r.out, err = filepath.Abs(out); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(r.source, "internal", "version", "version.go"))
	if err != nil {
		return nil, err
	}
	version := versionConstant.FindSubmatch(text)
	if version == nil {
		return nil, errors.New("internal/version/version.go has no constant Version")
	}
	r.version = string(version[1])
	if err := r.findCommit(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return nil, err
	}
	earlier, err := r.results()
	if err != nil {
		return nil, err
	}
	for _, name := range append(earlier, checksums) {
		if err := os.Remove(filepath.Join(r.out, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
	}
	r.work, err = os.MkdirTemp("", "holdfast-packages-")
	return r, err
}

func (r *release) findCommit() error {
	var seconds string
	if _, err := os.Stat(filepath.Join(r.source, ".git")); err == nil {
		head, err := command(r.source, nil, "git", "log", "-1", "--no-show-signature", "--format=%H %ct")
		if err != nil {
			return err
		}
		r.commit, seconds, _ = strings.Cut(strings.TrimSpace(head), " ")
		changes, err := command(r.source, nil, "git", "status", "--porcelain", "--untracked-files=no")
		if err != nil {
			return err
		}
		if changes != "" {
			r.commit += "+dirty"
		}
	}
	if given := os.Getenv("SOURCE_DATE_EPOCH"); given != "" {
		seconds = given
	}
	if seconds == "" {
		return errors.New("the source is no checkout of Git, so the date of the files is not known: set SOURCE_DATE_EPOCH")
	}
	n, err := strconv.ParseUint(seconds, 10, 32)
	if err != nil {
		return fmt.Errorf("SOURCE_DATE_EPOCH is %q, not seconds since 1970", seconds)
	}
	r.date = time.Unix(int64(n), 0).UTC()
	return nil
}

var resultName = regexp.MustCompile(`^holdfast(-job|-serve)?[-_]\d.*\.(tar\.gz|cdx\.json|deb|rpm|oci\.tar|tgz)$`)

// results returns the names of the files in the directory for results that a run makes, sorted. Others are left alone.
func (r *release) results() (names []string, err error) {
	entries, err := os.ReadDir(r.out)
	for _, e := range entries {
		if resultName.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (r *release) write(name string, content []byte) error {
	return os.WriteFile(filepath.Join(r.out, name), content, 0o644)
}

// writeArchive writes files into one directory of a compressed archive.
func (r *release) writeArchive(name, directory string, files tree) error {
	all := tree{}
	all.add(directory, files)
	archive, err := all.tar(r.date)
	if err != nil {
		return err
	}
	return r.write(name, compress(archive))
}

// writeCharts writes each chart as `helm package` would, but for the times of its files.
func (r *release) writeCharts() error {
	for _, name := range []string{"holdfast", "holdfast-job", "holdfast-serve"} {
		files, err := readTree(filepath.Join(r.source, "packaging", "charts", name))
		if err != nil {
			return err
		}
		for _, key := range []string{"version", "appVersion"} {
			if line := fmt.Sprintf("\n%s: %s\n", key, r.version); !bytes.Contains(files["Chart.yaml"].content, []byte(line)) {
				return fmt.Errorf("packaging/charts/%s/Chart.yaml: %s is not %s, the version of the programs", name, key, r.version)
			}
		}
		if err := r.writeArchive(fmt.Sprintf("%s-%s.tgz", name, r.version), name, files); err != nil {
			return err
		}
	}
	return nil
}

// writeChecksums lists all results for `sha256sum --check`, and prints that list.
func (r *release) writeChecksums() error {
	names, err := r.results()
	if err != nil {
		return err
	}
	var list []byte
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(r.out, name))
		if err != nil {
			return err
		}
		list = fmt.Appendf(list, "%x  %s\n", sha256.Sum256(content), name)
	}
	fmt.Printf("%s", list)
	return r.write(checksums, list)
}

// command runs a program with further variables and returns its standard output.
func command(dir string, env []string, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(program), strings.Join(args, " "), err, out, stderr.Bytes())
	}
	return string(out), nil
}
