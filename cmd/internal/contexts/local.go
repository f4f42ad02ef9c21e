package contexts

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/localcluster"
)

// Local is the current local cluster, which commands and programs use unless they are given another cluster.
type Local localcluster.Cluster

// LocalTLS names the files that clients use to connect to a local cluster.
type LocalTLS = localcluster.TLS

// Context returns the local cluster as a context.
func (l *Local) Context() Context {
	if l.TLS == nil {
		return Context{}
	}
	return Context{TLSCA: l.CA, TLSCert: l.Cert, TLSKey: l.Key, TLSServerName: l.ServerName}
}

// LoadLocal returns the current local cluster, or nil if there is none.
func LoadLocal() (*Local, error) {
	path, err := localcluster.Path()
	if err != nil {
		return nil, nil // without a home directory there is no local cluster
	}
	c, err := localcluster.Load(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case errors.Is(err, localcluster.ErrInvalid):
		return nil, exit.Errorf(exit.Usage, "%w; `holdfast cluster start` writes it again", err)
	case err != nil:
		return nil, exit.Errorf(exit.Failure, "the current local cluster cannot be read: %w", err)
	}
	return (*Local)(c), nil
}

// Save makes this cluster the current one on this machine.
func (l *Local) Save() error {
	l.Version = localcluster.Version
	path, err := localcluster.Path()
	if err != nil {
		return err
	}
	raw, err := json.Marshal(l)
	if err == nil {
		err = replace(path, append(raw, '\n'))
	}
	if err != nil {
		return exit.Errorf(exit.Failure, "the current local cluster cannot be written: %w", err)
	}
	return nil
}

// RemoveLocal clears this machine's current cluster.
func RemoveLocal() error {
	path, err := localcluster.Path()
	if err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exit.Errorf(exit.Failure, "the file that names the current local cluster cannot be removed: %w", err)
	}
	return nil
}

// DataDir returns the directory for the commands' data: holdfast in $XDG_DATA_HOME, else in ~/.local/share, or in
// ~/Library/Application Support on macOS.
func DataDir() (string, error) {
	if dir := os.Getenv("XDG_DATA_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "holdfast"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", exit.Errorf(exit.Failure, "there is no directory for data: %w; set XDG_DATA_HOME or HOME", err)
	}
	if runtime.GOOS == "darwin" {
		return filepath.Join(home, "Library", "Application Support", "holdfast"), nil
	}
	return filepath.Join(home, ".local", "share", "holdfast"), nil
}
