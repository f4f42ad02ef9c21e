package snapshots

import (
	"crypto/sha256"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
)

// shortJobID is how many characters of a job's id appear in a savepoint's name, as in Flink.
const shortJobID = 6

// savepointDir returns the directory into which the leader of a term writes a savepoint, savepoint-<short job id>-<suffix>. Leaders
// never share a directory. A cluster restored from a backup has its own id and therefore other directories, although that cluster
// starts with the same job and checkpoint and may reach the same term.
func savepointDir(cluster string, snap *coordinator.Snapshot, term uint64) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%d/%d/%d", cluster, snap.JobID, snap.Checkpoint.Id, snap.Checkpoint.TriggeredMs, term))
	return fmt.Sprintf("savepoint-%s-%x", snap.JobID[:min(shortJobID, len(snap.JobID))], sum[:6])
}
