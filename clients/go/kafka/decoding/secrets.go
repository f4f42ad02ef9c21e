package decoding

import (
	"fmt"
	"os"
	"strings"

	"github.com/holdfast-io/holdfast/internal/settings"
)

// localSecrets resolves secret references from the program's own environment variables and files.
func localSecrets(properties map[string]string) (map[string]string, error) {
	return settings.ResolveSecrets(properties, func(kind, name string) (string, error) {
		if kind == "file" {
			content, err := os.ReadFile(name)
			return strings.TrimRight(string(content), "\r\n"), err
		}
		value, set := os.LookupEnv(name)
		if !set {
			return "", fmt.Errorf("the variable %s is not set", name)
		}
		return value, nil
	})
}
