package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// programs are what is shipped, with their packages. `holdfast demo` runs the example.
var programs = map[string]string{
	"holdfast":                    "./cmd/holdfast",
	"holdfastd":                   "./cmd/holdfastd",
	"holdfast-example-checkpoint": "./clients/go/examples/checkpoint",
}

// goEnvironment replaces the settings of this machine that would change a binary. An empty GOFLAGS would not hide
// those of `go env -w`.
var goEnvironment = []string{"CGO_ENABLED=0", "GOFLAGS=-buildvcs=false -trimpath", "GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0"}

const commitVariable = "github.com/holdfast-io/holdfast/internal/version.packaged"

// compile builds the programs for a platform, as bin/NAME.
func (r *release) compile(p platform) (tree, error) {
	files := tree{}
	for name, pkg := range programs {
		binary := filepath.Join(r.work, p.os+"-"+p.arch, name)
		env := append([]string{"GOOS=" + p.os, "GOARCH=" + p.arch}, goEnvironment...)
		if _, err := command(r.source, env, "go", "build", "-ldflags=-s -w -X "+commitVariable+"="+r.commit, "-o", binary, pkg); err != nil {
			return nil, err
		}
		content, err := os.ReadFile(binary)
		if err != nil {
			return nil, err
		}
		files["bin/"+name] = file{content: content, mode: 0o755}
	}
	return files, nil
}

// sharedFiles returns the same on every platform: all below share/ but what depends on the modules that are linked.
func (r *release) sharedFiles() (tree, error) {
	dir := filepath.Join(r.work, "manual")
	if _, err := command(r.source, goEnvironment, "go", "run", "./cmd/internal/manual", dir, fmt.Sprint(r.date.Unix())); err != nil {
		return nil, err
	}
	manual, err := readTree(dir)
	if err != nil {
		return nil, err
	}
	files := tree{}
	for name, f := range manual {
		if strings.HasPrefix(name, "man/") {
			name, f = name+".gz", plain(compress(f.content))
		}
		files["share/"+name] = f
	}
	for pattern, into := range map[string]string{
		"LICENSE": "share/doc/holdfast", "NOTICE": "share/doc/holdfast", "CHANGELOG.md": "share/doc/holdfast", "docs/*.md": "share/doc/holdfast",
		"docs/alerts.yaml": "share/holdfast", "docs/dashboard.json": "share/holdfast",
		"docs/guides/*.md": "share/doc/holdfast/guides", "docs/reference/*.md": "share/doc/holdfast/reference",
		"docs/internals/*.md": "share/doc/holdfast/internals",
	} {
		found, err := sourceFiles(r.source, pattern)
		if err != nil {
			return nil, err
		}
		for name, f := range found {
			files[path.Join(into, path.Base(name))] = f
		}
	}
	return files, nil
}
