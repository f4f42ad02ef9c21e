package connector

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// ParseRoots reads connector.allowed-roots. The parameter `private` lists the paths and URLs of the node's own files, which jobs
// must not reach. A root may not be inside a private path. A root may contain a private path only below a directory whose name
// begins with a dot.
func ParseRoots(urls, private []string) (storage.Roots, error) {
	roots, err := storage.ParseDataRoots(urls)
	if err != nil {
		return roots, fmt.Errorf("connector.allowed-roots: %w", err)
	}
	for _, url := range urls {
		for _, own := range private {
			if own != "" && overlaps(realLocation(url), realLocation(own)) {
				return roots, fmt.Errorf("connector.allowed-roots: %s overlaps %s, which holds the node's data, secrets or checkpoints; choose another directory", url, own)
			}
		}
	}
	return roots, nil
}

func overlaps(root, own storage.Location) bool {
	_, inside := root.Below(own)
	rel, contains := own.Below(root)
	return inside || contains && !dotted(rel)
}

// realLocation returns the location of a URL or a local path, with symbolic links resolved.
func realLocation(name string) storage.Location {
	l, err := storage.ParseDataLocation(name)
	if err != nil {
		l = storage.Location{Scheme: "file", Path: name}
	}
	if abs, err := filepath.Abs(cmp.Or(l.Path, "/")); l.Scheme == "file" && err == nil {
		l.Path = strings.TrimSuffix(realPath(abs), "/")
	}
	return l
}

// realPath resolves the links in the part of an absolute path that exists.
func realPath(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil || path == "/" {
		return resolved
	}
	return filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))
}
