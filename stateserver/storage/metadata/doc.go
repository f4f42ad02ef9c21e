// Package metadata implements the manifest _metadata, which identifies a checkpoint or savepoint and lists all of that snapshot's
// files. ../DESIGN.md specifies the format.
package metadata

import (
	"path"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `base` returns the directory that the paths in a manifest are relative to. For a checkpoint, whose manifest is in chk-N, that is
// the job's directory. For a savepoint it is the manifest's directory.
func base(dir string, kind holdfastv1.SnapshotKind) string {
	if kind == holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT {
		return dir
	}
	if d := path.Dir(dir); d != "." {
		return d
	}
	return ""
}
