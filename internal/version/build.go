package version

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
)

// Build describes the source that a program was built from.
type Build struct {
	Version string `json:"version"`
	Go      string `json:"go"`
	// Commit is the revision: the full hash for a build in a checkout, an abbreviated hash for an installed module, or empty if
	// unknown.
	Commit string `json:"commit,omitempty"`
	// Modified is set if the checkout had uncommitted changes.
	Modified bool `json:"modified,omitempty"`
}

// `packaged` is the commit of a build by `make packages`, followed by +dirty if there were uncommitted changes. The linker sets
// this variable. The go command's own stamp is unsuitable, because that stamp differs between a clone and a work tree, and both
// must produce identical packages.
var packaged string

// ThisBuild describes the running program.
func ThisBuild() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Build{Version: Version}
	}
	return buildOf(info)
}

// pseudoVersion matches the version of an untagged module, which ends with a time and a commit.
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
