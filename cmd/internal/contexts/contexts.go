// Package contexts stores the user's named clusters in a file in the user's configuration directory.
package contexts

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// Context describes one cluster. It holds the names of credential files, never the credentials themselves.
type Context struct {
	// Address is a comma-separated list of the nodes' client addresses.
	Address       string `yaml:"address" json:"address"`
	TLSCA         string `yaml:"tls-ca,omitempty" json:"tls_ca,omitempty"`
	TLSCert       string `yaml:"tls-cert,omitempty" json:"tls_cert,omitempty"`
	TLSKey        string `yaml:"tls-key,omitempty" json:"tls_key,omitempty"`
	TLSServerName string `yaml:"tls-server-name,omitempty" json:"tls_server_name,omitempty"`
	TokenFile     string `yaml:"token-file,omitempty" json:"token_file,omitempty"`
}

// File is the content of the contexts file.
type File struct {
	// Current is the name of the default context, or "".
	Current  string             `yaml:"current,omitempty"`
	Contexts map[string]Context `yaml:"contexts"`

	path string
}

var nameRE = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$`)

// Path returns the path of holdfast/contexts.yaml in the user's configuration directory ($XDG_CONFIG_HOME, else ~/.config on
// Linux).
func Path() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", exit.Errorf(exit.Failure, "no directory for the contexts is known: %w; set XDG_CONFIG_HOME or HOME", err)
	}
	return filepath.Join(dir, "holdfast", "contexts.yaml"), nil
}

// Load reads the contexts file. A missing file is treated as empty.
func Load(path string) (*File, error) {
	f := &File{Contexts: map[string]Context{}, path: path}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return nil, exit.Errorf(exit.Failure, "the contexts cannot be read: %w", err)
	}
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(f); err != nil && !errors.Is(err, io.EOF) {
		return nil, f.broken(err.Error())
	}
	if f.Contexts == nil {
		f.Contexts = map[string]Context{}
	}
	for _, name := range f.Names() {
		if err := check(name, f.Contexts[name]); err != nil {
			return nil, f.broken(err.Error())
		}
	}
	if _, ok := f.Contexts[f.Current]; f.Current != "" && !ok {
		return nil, f.broken(fmt.Sprintf("the current context is %q, but no context has that name", f.Current))
	}
	return f, nil
}

func (f *File) broken(why string) error {
	return exit.Errorf(exit.Usage, "%s is not valid: %s; fix or remove it", f.path, why)
}

func check(name string, c Context) error {
	switch {
	case !nameRE.MatchString(name):
		return fmt.Errorf("a context name must have 1 to 64 characters from A-Z a-z 0-9 . _ - and must not start with . or -, got %q", name)
	case c.Address == "":
		return fmt.Errorf("the context %s has no address", name)
	case (c.TLSCert == "") != (c.TLSKey == ""):
		return fmt.Errorf("the context %s has only one of tls-cert and tls-key; set both or neither", name)
	}
	return nil
}

// Names lists the contexts in order.
func (f *File) Names() []string { return slices.Sorted(maps.Keys(f.Contexts)) }

// Get finds a context by name.
func (f *File) Get(name string) (Context, error) {
	c, ok := f.Contexts[name]
	if !ok {
		return Context{}, exit.Errorf(exit.NotFound, "there is no context %q; `holdfast context list` shows the contexts", name)
	}
	return c, nil
}

// Add adds a context, or replaces an existing one if `replace` is set. The first context becomes the current one.
func (f *File) Add(name string, c Context, replace bool) error {
	if err := check(name, c); err != nil {
		return exit.Errorf(exit.Usage, "%w", err)
	}
	if _, there := f.Contexts[name]; there && !replace {
		return exit.Errorf(exit.Refused, "a context named %s already exists; --replace overwrites it", name)
	}
	f.Contexts[name] = c
	if len(f.Contexts) == 1 {
		f.Current = name
	}
	return nil
}

// Use makes a context the current one.
func (f *File) Use(name string) error {
	if _, err := f.Get(name); err != nil {
		return err
	}
	f.Current = name
	return nil
}

// Remove deletes a context. If that context was the current one, no context is current afterwards.
func (f *File) Remove(name string) error {
	if _, err := f.Get(name); err != nil {
		return err
	}
	delete(f.Contexts, name)
	if f.Current == name {
		f.Current = ""
	}
	return nil
}

// Save writes the file atomically, readable only by its owner.
func (f *File) Save() error {
	b, err := yaml.Marshal(f)
	if err != nil {
		return exit.Errorf(exit.Failure, "the contexts cannot be written: %w", err)
	}
	if err := replace(f.path, b); err != nil {
		return exit.Errorf(exit.Failure, "the contexts cannot be written: %w", err)
	}
	return nil
}

func replace(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	// CreateTemp makes files of mode 0600.
	t, err := os.CreateTemp(filepath.Dir(path), ".contexts-*")
	if err != nil {
		return err
	}
	_, err = t.Write(content)
	if err == nil {
		err = t.Sync()
	}
	if e := t.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(t.Name(), path)
	}
	if err != nil {
		_ = os.Remove(t.Name()) // the first error is the one to report
	}
	return err
}
