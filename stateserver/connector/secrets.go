package connector

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/settings"
)

// secretPrefix is the prefix of the environment variables that a job may refer to.
const secretPrefix = "HOLDFAST_SECRET_"

// maxSecretBytes is the maximum size of a secret file that a property refers to.
const maxSecretBytes = 64 << 10

// Secrets resolves references to secrets in properties. A job's submitter chooses both the references and the servers that receive
// the secrets' values, so only secrets that the node's owner has set aside for jobs are resolved.
type Secrets struct {
	Directory string // the directory of secret files, or "" if there is none
}

// Resolve replaces the references to secrets in properties. Errors never contain a value.
func (r Secrets) Resolve(given map[string]string) (map[string]string, error) {
	return settings.ResolveSecrets(given, r.value)
}

func (r Secrets) value(kind, name string) (string, error) {
	if kind == "env" {
		if err := checkVariable(name); err != nil {
			return "", err
		}
		v, ok := os.LookupEnv(name)
		if !ok {
			return "", fmt.Errorf("the variable %s is not set on this node", name)
		}
		return v, nil
	}
	return r.file(name)
}

func checkVariable(name string) error {
	if !strings.HasPrefix(name, secretPrefix) {
		return fmt.Errorf("the variable %.100q may not be used; only variables whose names start with %s are allowed", name, secretPrefix)
	}
	return nil
}

// `file` reads a file under the secrets directory. Symbolic links must not lead out of that directory.
func (r Secrets) file(name string) (string, error) {
	if r.Directory == "" {
		return "", errors.New("this node allows no secret files: sink.secrets.directory is not set")
	}
	if filepath.IsAbs(name) {
		below, err := filepath.Rel(r.Directory, name)
		if err != nil {
			return "", fmt.Errorf("the file %.100q is not below sink.secrets.directory", name)
		}
		name = below
	}
	root, err := os.OpenRoot(r.Directory)
	if err != nil {
		return "", fmt.Errorf("sink.secrets.directory cannot be opened: %w", err)
	}
	defer root.Close()
	f, err := root.Open(name)
	if err != nil {
		return "", fmt.Errorf("read a file in sink.secrets.directory: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSecretBytes+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("read a file in sink.secrets.directory: %w", err)
	case len(b) > maxSecretBytes:
		return "", fmt.Errorf("the file %.100q has more than %d bytes", name, maxSecretBytes)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(b), "\n"), "\r"), nil
}

// Named lists the secrets that properties refer to, each as env:NAME or file:NAME, with NAME relative to the secrets directory.
func (r Secrets) Named(properties map[string]string) (secrets []string) {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		for _, m := range settings.SecretReference.FindAllStringSubmatch(properties[name], -1) {
			if below, err := filepath.Rel(r.Directory, m[2]); m[1] == "file" && filepath.IsAbs(m[2]) && err == nil {
				m[2] = below
			}
			secrets = append(secrets, m[1]+":"+m[2])
		}
	}
	return secrets
}

// CheckVariables returns an error for each variable that properties refer to, but that no job may read.
func CheckVariables(properties map[string]string) (problems []error) {
	for _, secret := range (Secrets{}).Named(properties) {
		if name, ok := strings.CutPrefix(secret, "env:"); ok {
			if err := checkVariable(name); err != nil {
				problems = append(problems, err)
			}
		}
	}
	return problems
}

// IsReference reports whether a value consists of one reference to a secret.
func IsReference(value string) bool {
	return value != "" && settings.SecretReference.FindString(value) == value
}

// Fingerprint returns a hash that distinguishes sets of properties without retaining the secrets in those properties.
func Fingerprint(props map[string]string) string {
	h := sha256.New()
	for _, k := range slices.Sorted(maps.Keys(props)) {
		for _, s := range []string{k, props[k]} {
			sum := sha256.Sum256([]byte(s))
			h.Write(sum[:])
		}
	}
	return string(h.Sum(nil))
}
