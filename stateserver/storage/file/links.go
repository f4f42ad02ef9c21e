package file

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

var errLinkLeaves = fmt.Errorf("%w: a symbolic link leads out of the allowed root, or to a name that begins with a dot", fs.ErrPermission)

// withoutLinks resolves the symbolic links in the existing part of `name`, and returns the result relative to the root. It refuses
// a link that leaves the root or leads into a hidden directory. Directories that begin with two dots are allowed, because
// Kubernetes links the files of a volume through such directories. os.Root cannot do this job: it refuses every absolute link, and
// follows relative links into hidden directories.
func withoutLinks(realRoot, name string) (string, error) {
	target, err := filepath.EvalSymlinks(filepath.Join(realRoot, name))
	if err != nil && name != "." { // an unresolvable name is kept; opening it later reports the error
		dir, err := withoutLinks(realRoot, filepath.Dir(name))
		return filepath.Join(dir, filepath.Base(name)), err
	}
	if err != nil {
		return "", err
	}
	rel, err := filepath.Rel(realRoot, target)
	if err != nil || !filepath.IsLocal(rel) {
		return "", errLinkLeaves
	}
	for element := range strings.SplitSeq(rel, "/") {
		if rel != "." && strings.HasPrefix(element, ".") && !strings.HasPrefix(element, "..") {
			return "", errLinkLeaves
		}
	}
	return rel, nil
}
