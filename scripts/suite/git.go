package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// output runs a command, and returns what it prints without the last line break.
func output(name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// projectFiles lists the files of the work tree that Git does not ignore.
func projectFiles() ([]string, error) {
	out, err := output("git", "ls-files", "-z", "--exclude-standard", "--cached", "--others")
	if err != nil {
		return nil, err
	}
	files := slices.DeleteFunc(strings.Split(out, "\x00"), func(file string) bool {
		info, err := os.Stat(file)
		return err != nil || info.IsDir()
	})
	slices.Sort(files)
	return slices.Compact(files), nil
}
