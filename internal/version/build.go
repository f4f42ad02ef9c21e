package version

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
)

// Build is what a program was built from.
type Build struct {
	Version string `json:"version"`
	Go      string `json:"go"`
	// Commit is the revision: whole where it was built in a checkout, its beginning where it
	// was installed as a module, and empty where neither is known.
	Commit string `json:"commit,omitempty"`
	// Modified is set where the checkout had changes that are in no commit.
	Modified bool `json:"modified,omitempty"`
}

// packaged is the commit of a build of `make packages`, with +dirty after it if there were changes. The linker sets it:
// what the go command stamps differs between a clone and a work tree, and packages must not.
var packaged string

// ThisBuild describes the running program.
func ThisBuild() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Build{Version: Version}
	}
	return buildOf(info)
}

// pseudoVersion is the version of a module that has no tag: it ends with a time and a commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+dirty)?$`)

func buildOf(info *debug.BuildInfo) Build {
	b := Build{Version: Version, Go: info.GoVersion}
	b.Commit, b.Modified = strings.CutSuffix(packaged, "+dirty")
	if m := pseudoVersion.FindStringSubmatch(info.Main.Version); m != nil {
		b.Commit, b.Modified = m[1], m[2] != ""
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Commit = s.Value
		case "vcs.modified":
			b.Modified = s.Value == "true"
		}
	}
	return b
}

// String returns the version, the commit and the version of Go.
func (b Build) String() string {
	commit := "commit unknown"
	if b.Commit != "" {
		commit = "commit " + b.Commit[:min(12, len(b.Commit))]
	}
	if b.Modified {
		commit += " with changes"
	}
	return fmt.Sprintf("%s (%s, %s)", b.Version, commit, b.Go)
}
