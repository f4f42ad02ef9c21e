// Package conformance knows the clients that are held to docs/internals/protocol.md or docs/internals/simple-mode.md, and notes what
// each of them passes. DESIGN.md says what a client brings with it.
package conformance

import (
	_ "embed" // for languages.json
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// EnvLanguages names the languages, separated by commas. By default all are tested.
	EnvLanguages = "HOLDFAST_CONFORMANCE"
	// EnvPlantedBug is told to the operators of planted/.
	EnvPlantedBug = "HOLDFAST_PLANTED_BUG"
)

//go:embed languages.json
var languages []byte

// Mode is how a client talks to nodes.
type Mode string

// The modes.
const (
	// Full is docs/internals/protocol.md.
	Full Mode = "full"
	// OnNodes is Full, with sources that run on the nodes.
	OnNodes Mode = "on-nodes"
	// Simple is docs/internals/simple-mode.md.
	Simple Mode = "simple"
)

// Language is a client and its test operator. Its words are relative to the top of the
// repository.
type Language struct {
	Name string `json:"name"`
	Mode Mode   `json:"mode"`
	// Needs are files, and Programs names in PATH, without which there is nothing to start.
	Needs    []string `json:"needs"`
	Programs []string `json:"programs"`
	// Make makes the operator, if it must be made, and Command starts it.
	Make    []string `json:"make"`
	Command []string `json:"command"`
	// Bug is planted in the operator, if there is one.
	Bug string `json:"-"`

	root string
}

// Chosen returns the languages to test, with their operators made: those of some modes, or of all.
func Chosen(modes ...Mode) ([]Language, error) {
	all, err := known()
	if err != nil {
		return nil, err
	}
	names := strings.FieldsFunc(os.Getenv(EnvLanguages), func(r rune) bool { return r == ',' })
	if len(names) == 0 {
		for _, l := range all {
			names = append(names, l.Name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return len(modes) > 0 && slices.ContainsFunc(all, func(l Language) bool { return l.Name == name && !slices.Contains(modes, l.Mode) })
	})
	return Named(names...)
}

// Named are these languages, with their operators made. It is an error if a toolchain is not there.
func Named(names ...string) ([]Language, error) {
	all, err := known()
	if err != nil {
		return nil, err
	}
	var named []Language
	for _, name := range names {
		i := slices.IndexFunc(all, func(l Language) bool { return l.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("languages.json has no language %q", name)
		}
		if err := all[i].missing(); err != nil {
			return nil, err
		}
		if err := all[i].make(); err != nil {
			return nil, err
		}
		named = append(named, all[i])
	}
	return named, nil
}

// known returns the languages of languages.json.
func known() (all []Language, err error) {
	root, err := moduleRoot()
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(languages, &all); err != nil {
		return nil, fmt.Errorf("languages.json: %w", err)
	}
	for i, l := range all {
		if !slices.Contains([]Mode{Full, OnNodes, Simple}, l.Mode) {
			return nil, fmt.Errorf("languages.json: the mode of %s is %q, and must be %s, %s or %s", l.Name, l.Mode, Full, OnNodes, Simple)
		}
		all[i].root = root
	}
	return all, nil
}

// missing tells what of the toolchain is not there.
func (l Language) missing() error {
	for _, name := range l.Needs {
		if _, err := os.Stat(filepath.Join(l.root, name)); err != nil {
			return fmt.Errorf("the test operator of %s needs %s: %w", l.Name, name, err)
		}
	}
	for _, name := range l.Programs {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("the test operator of %s needs %s: %w", l.Name, name, err)
		}
	}
	return nil
}

func (l Language) make() error {
	if len(l.Make) == 0 {
		return nil
	}
	return l.run(exec.Command(l.Make[0], l.Make[1:]...))
}

func (l Language) run(cmd *exec.Cmd) error {
	cmd.Dir = l.root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, out)
	}
	return nil
}

// withBug returns the language with a planted bug. Its operator is started once, since it may
// have to be made first.
func (l Language) withBug(bug string) (Language, error) {
	l.Bug, l.Command = bug, []string{filepath.Join("clients", "conformance", "planted", l.Name)}
	cmd := exec.Command(filepath.Join(l.root, l.Command[0]), "--help")
	cmd.Env = append(os.Environ(), l.Env()...)
	return l, l.run(cmd)
}

// Operator returns how the test operator is started, without its flags.
func (l Language) Operator() (path string, args []string) {
	path = l.Command[0]
	if strings.Contains(path, "/") {
		path = filepath.Join(l.root, path)
	}
	for _, word := range l.Command[1:] {
		if strings.Contains(word, "/") {
			word = filepath.Join(l.root, word)
		}
		args = append(args, word)
	}
	return path, args
}

// Env returns what the operator's environment needs beside what every program has.
func (l Language) Env() []string {
	if l.Bug == "" {
		return nil
	}
	return []string{EnvPlantedBug + "=" + l.Bug}
}

// moduleRoot returns the nearest directory above with a go.mod.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod above the working directory")
		}
		dir = filepath.Dir(dir)
	}
}
