package settings

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// SecretReference matches a reference to a secret. Its groups are the kind, env or file, and the name.
var SecretReference = regexp.MustCompile(`\$\{(env|file):([^}]*)\}`)

// ResolveSecrets returns the properties with each reference to a secret replaced by the secret's value.
func ResolveSecrets(given map[string]string, value func(kind, name string) (string, error)) (map[string]string, error) {
	out := make(map[string]string, len(given))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		var failed error
		out[name] = SecretReference.ReplaceAllStringFunc(given[name], func(ref string) string {
			m := SecretReference.FindStringSubmatch(ref)
			v, err := value(m[1], m[2])
			if err != nil {
				failed = fmt.Errorf("property %s: %w", name, err)
			}
			return v
		})
		if failed != nil {
			return nil, failed
		}
	}
	return out, nil
}
