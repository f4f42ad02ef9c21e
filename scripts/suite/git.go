package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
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
func projectFiles(flags ...string) ([]string, error) {
	out, err := output("git", append([]string{"ls-files", "-z", "--exclude-standard"}, flags...)...)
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

// commitNumber returns a number that rises by one with each commit.
func commitNumber() (int, error) {
	out, err := output("git", "rev-list", "--count", "--first-parent", "HEAD")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(out)
}

// pushSeconds is how far back the commits of one push to main usually go.
const pushSeconds = 6 * 60 * 60

// defaultBase returns the commit since which changes count: where the branch left origin/main. On main itself that is pushSeconds before
// HEAD, or the last release if that is newer.
func defaultBase(lastRelease string) (string, error) {
	head, err := output("git", "log", "-1", "--format=%H %ct")
	if err != nil {
		return "", err
	}
	commit, seconds, _ := strings.Cut(head, " ")
	if fork, err := output("git", "merge-base", "HEAD", "origin/main"); err == nil && fork != commit {
		return fork, nil
	}
	committed, err := strconv.Atoi(seconds)
	if err != nil {
		return "", err
	}
	earlier, err := output("git", "rev-list", "-1", "--first-parent", fmt.Sprint("--before=", committed-pushSeconds), "HEAD")
	if err != nil {
		return "", err
	}
	if _, err := output("git", "merge-base", "--is-ancestor", lastRelease, earlier); err != nil {
		return lastRelease, nil
	}
	return earlier, nil
}

type lineRange struct{ first, last int }

// changes has the changed lines of each changed file, as they are numbered now. A deleted file has none.
type changes map[string][]lineRange

// changesSince compares the work tree with a commit.
func changesSince(base string) (changes, error) {
	diff, err := output("git", "-c", "core.quotePath=false", "diff", "--unified=0", "--no-color", "--no-ext-diff", "--no-prefix", base, "--")
	if err != nil {
		return nil, err
	}
	changed := parseDiff(diff)
	untracked, err := projectFiles("--others")
	for _, file := range untracked {
		changed[file] = []lineRange{{1, 1 << 30}}
	}
	return changed, err
}

var hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

func parseDiff(diff string) changes {
	changed := changes{}
	file := ""
	for line := range strings.Lines(diff) {
		if strings.HasPrefix(line, "diff --git ") {
			words := strings.Fields(line)
			file = words[len(words)-1]
			changed[file] = nil
		} else if numbers := hunkHeader.FindStringSubmatch(line); numbers != nil {
			first, _ := strconv.Atoi(numbers[1]) // digits
			count, err := strconv.Atoi(numbers[2])
			if err != nil || count == 0 {
				count = 1
			}
			changed[file] = append(changed[file], lineRange{first, first + count - 1})
		}
	}
	return changed
}

// touch reports whether a line of the test's function is new or has changed.
func (c changes) touch(t goTest) bool {
	return slices.ContainsFunc(c[t.file], func(r lineRange) bool { return r.first <= t.lastLine && r.last >= t.firstLine })
}

// reach reports whether a changed file is the watched path or lies below it. Markdown does not count.
// A path such as a/**/*.go watches only the files with that extension.
func (c changes) reach(watched string) bool {
	top, extension, _ := strings.Cut(watched, "/**/*")
	for file := range c {
		if isWithin(file, top) && strings.HasSuffix(file, extension) && !strings.HasSuffix(file, ".md") {
			return true
		}
	}
	return false
}
