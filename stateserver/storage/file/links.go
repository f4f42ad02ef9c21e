package file

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

var errLinkLeaves = fmt.Errorf("%w: a symbolic link leads out of the allowed root, or to a name that begins with a dot", fs.ErrPermission)

// withoutLinks resolves the symbolic links in the existing part of `name`, and returns the result relative to the root. os.Root
// would refuse every absolute link, and would follow a relative one into a private directory. Kubernetes links the files of a
// volume through directories that begin with two dots.
func withoutLinks(realRoot, name string) (string, error) {
	target, err := filepath.EvalSymlinks(filepath.Join(realRoot, name))
	if err != nil && name != "." { // using the name will report the error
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
