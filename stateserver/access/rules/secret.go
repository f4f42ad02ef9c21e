package rules

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func checkSecret(pattern string) error {
	kind, name, _ := strings.Cut(pattern, ":")
	if pattern != Any && (kind != "env" && kind != "file" || name == "" || filepath.IsAbs(name)) || CheckName(pattern) != nil {
		return fmt.Errorf("the secret name %.64q is invalid: write env:VARIABLE or file:NAME, with NAME relative to sink.secrets.directory and * for any characters", pattern)
	}
	return nil
}

// MayUse reports whether a job may use a secret, which is written env:NAME or file:NAME. A file name that points outside its
// directory matches only a grant of all files, because symbolic links determine which file such a name refers to.
func MayUse(grants []*holdfastv1.SecretGrant, job, secret string) bool {
	_, name, _ := strings.Cut(secret, ":")
	steps := slices.Contains(strings.Split(name, "/"), "..")
	return slices.ContainsFunc(grants, func(s *holdfastv1.SecretGrant) bool {
		return Match(s.Jobs, job) && Match(s.Secret, secret) && (!steps || s.Secret == Any || s.Secret == "file:*")
	})
}
