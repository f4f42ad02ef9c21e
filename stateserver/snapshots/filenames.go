package snapshots

import (
	"regexp"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Holdfast names its directories after the id of a job or a cluster. Users may still put files there, so a deletion without a
// manifest removes only files whose names match Holdfast's patterns.

const (
	number = `(0|[1-9][0-9]*)`
	// snapshotFile matches the file names of the manifest, state, in-flight records and copied output.
	snapshotFile = `(` + storage.MetadataName + `|` + number + `-` + number + `-[^/]+|` + number + `\.` + coordinator.InFlightFormat + `|` +
		outputDir + `/[0-9a-f]{12}-` + number + `)`
)

var (
	snapshotFiles  = regexp.MustCompile(`^` + snapshotFile + `$`)
	jobFiles       = regexp.MustCompile(`^(chk-` + number + `/` + snapshotFile + `|` + coordinator.SharedDir + `(` + number + `-){3}[^/]+)$`)
	savepointFiles = regexp.MustCompile(`^savepoint-[^/]+-[0-9a-f]{12}/` + snapshotFile + `$`)
)

// IsSnapshotFile reports whether Holdfast writes files of this name into the directory of a checkpoint or savepoint.
func IsSnapshotFile(name string) bool { return snapshotFiles.MatchString(name) }

// IsJobFile reports whether Holdfast writes files of this name below the checkpoint directory of a job.
func IsJobFile(name string) bool { return jobFiles.MatchString(name) }

// IsSavepointFile reports whether Holdfast writes files of this name below a directory for savepoints.
func IsSavepointFile(name string) bool { return savepointFiles.MatchString(name) }
