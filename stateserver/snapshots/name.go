package snapshots

import (
	"crypto/sha256"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
)

// shortJobID is how many characters of a job's id appear in a savepoint's name, as in Flink.
const shortJobID = 6

// savepointDir returns the directory into which the leader of the given term writes a savepoint: savepoint-<short job id>-<suffix>.
// No two leaders share a directory. The name also depends on the cluster's id, because a cluster that is restored from a backup
// starts with the same job and checkpoint, and may reach the same term.
func savepointDir(cluster string, snap *coordinator.Snapshot, term uint64) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%d/%d/%d", cluster, snap.JobID, snap.Checkpoint.Id, snap.Checkpoint.TriggeredMs, term))
	return fmt.Sprintf("savepoint-%s-%x", snap.JobID[:min(shortJobID, len(snap.JobID))], sum[:6])
}
