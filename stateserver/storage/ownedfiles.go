package storage

import (
	"context"
	"crypto/rand"
	"path"
	"regexp"
	"strings"
)

// DeleteOwn deletes the files below dir for which `own` reports true, and returns how many it deleted. If there are no other files,
// it also removes unfinished files and the directories. Otherwise it keeps the other files and returns the names of those files.
// Names are relative to s.
func DeleteOwn(ctx context.Context, s Storage, dir string, own func(name string) bool) (deleted int, others []string, err error) {
	all, err := ListAll(ctx, s, dir)
	if err != nil {
		return 0, nil, err
	}
	var names []string
	for _, f := range all {
		if CheckName(f.Name) == nil && own(f.Name) {
			names = append(names, f.Name)
		} else {
			others = append(others, f.Name)
		}
	}
	if len(others) == 0 {
		return len(names), nil, s.DeleteAll(ctx, dir)
	}
	for _, name := range names {
		if err := s.Delete(ctx, name); err != nil {
			return deleted, others, err
		}
		deleted++
	}
	return deleted, others, nil
}

var unfinishedName = regexp.MustCompile(`^\.tmp-[A-Z2-7]{12}-.`)

// UnfinishedPath returns a new temporary path for writing a file that will be committed as dest. The path is in the same directory
// as dest, so that a rename commits the file. Listings hide the path.
func UnfinishedPath(dest string) string {
	return path.Join(path.Dir(dest), ".tmp-"+rand.Text()[:12]+"-"+path.Base(dest))
}

// IsUnfinished reports whether the last element of a path was made by [UnfinishedPath].
func IsUnfinished(element string) bool { return unfinishedName.MatchString(element) }

// IsHidden reports whether a path names a hidden file or directory that Holdfast did not create.
func IsHidden(element string) bool { return strings.HasPrefix(element, ".") && !IsUnfinished(element) }
