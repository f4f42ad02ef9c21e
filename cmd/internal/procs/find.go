package procs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Find returns the path of a program. It uses the environment variable named by `env` if that variable is set, and otherwise looks
// in this executable's directory and then in PATH.
func Find(name, env string) (string, error) {
	if path := os.Getenv(env); path != "" {
		if _, err := exec.LookPath(path); err != nil {
			return "", fmt.Errorf("%s=%s: %w", env, path, err)
		}
		return filepath.Abs(path)
	}
	if self, err := os.Executable(); err == nil {
		path := filepath.Join(filepath.Dir(self), name)
		if _, err := exec.LookPath(path); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		remedy := env + " can name it"
		if name == "holdfastd" {
			remedy = "`make build` in a clone of Holdfast builds it, and " + remedy
		}
		return "", fmt.Errorf("%s is neither beside this program nor in PATH; %s", name, remedy)
	}
	return filepath.Abs(path)
}
