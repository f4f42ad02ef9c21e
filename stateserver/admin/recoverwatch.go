package admin

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// This file watches the directories of jobs before a recovery. A node that is cut off cannot tell a partition from a lost majority, but a
// majority that works keeps writing checkpoints.

const (
	// searchLimit is how long one look at a job's directory may take, and lookPause is the time between two looks.
	searchLimit, lookPause = 20 * time.Second, time.Second
	// gapSlack allows for an election, a failover and a slow machine.
	gapSlack = 5 * time.Second
	// mostWatch limits the wait for a job's next checkpoint. The limit is mostWatchBehind if others have checkpointed without this node.
	mostWatch, mostWatchBehind = 15 * time.Second, 2 * time.Minute
)

// longestGap returns how long a working cluster may take from one checkpoint of a job to the next, or 0 if none is due.
func longestGap(j *internalv1.Job) time.Duration {
	if !coordinator.Assignable(j.Status) || !coordinator.CheckpointsEnabled(j) {
		return 0
	}
	var tookMs int64
	for _, c := range j.History {
		if c.Id == j.LatestCompleted {
			tookMs = max(c.EndedMs-c.TriggeredMs, 0)
		}
	}
	config := j.Spec.GetCheckpoint()
	return time.Duration(int64(max(config.GetIntervalMs(), config.GetMinPauseMs()))+2*tookMs)*time.Millisecond + gapSlack
}

// watchTime returns how long to wait for the next checkpoint, given the age of the newest one. `behind` says that this node lacks that one.
func watchTime(gap, age time.Duration, behind bool) time.Duration {
	due, least, most := gap-max(age, 0), time.Duration(0), mostWatch
	if behind {
		least, most = gapSlack, mostWatchBehind // the clock of the storage may be wrong
	}
	if due > most {
		return least
	}
	return max(due, least)
}

// watchCheckpoints looks for checkpoints that this node lacks, and notes the result in `job`. It fails if another one appears meanwhile.
func (c *clusterService) watchCheckpoints(ctx context.Context, d coordinator.JobDirectory, job *holdfastv1.RecoveredJob, gap time.Duration) error {
	first, err := c.newestManifest(ctx, d)
	if err != nil {
		job.StorageError = strings.ToValidUTF8(err.Error(), "?")
		return nil
	}
	behind, at := first.id > job.CheckpointId, time.UnixMilli(job.CheckpointMs)
	if behind {
		job.NewerCheckpoint, at = first.url, first.written
	}
	for end := time.Now().Add(watchTime(gap, time.Since(at), behind)); time.Now().Before(end) && backoff.Sleep(ctx, lookPause) == nil; {
		if next, err := c.newestManifest(ctx, d); err == nil && next.id > max(first.id, job.CheckpointId) {
			return failure.Status(refuse(holdfastv1.ErrorReason_ERROR_REASON_QUORUM_AT_RISK, c.s.node.ID(), fmt.Sprintf(
				"nothing was recovered: a majority still works, because job %q has just written the checkpoint %s; "+
					"repair the network between %s and the other nodes, or stop those nodes first", job.Name, next.url, c.s.node.Name())))
		}
	}
	return nil
}

// A `manifest` stands for a complete checkpoint in a job's directory.
type manifest struct {
	id      uint64
	url     string
	written time.Time
}

// newestManifest returns the newest complete checkpoint in a job's directory. Its id is 0 if there is none.
func (c *clusterService) newestManifest(ctx context.Context, d coordinator.JobDirectory) (newest manifest, _ error) {
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	dir, err := c.s.cfg.Storages.Open(ctx, storage.JoinURL(d.Directory, d.DirectoryID))
	if err != nil {
		return newest, err
	}
	defer dir.Close()
	for file, err := range dir.List(ctx, "") {
		if err != nil {
			return newest, err
		}
		name, isManifest := strings.CutSuffix(file.Name, "/"+storage.MetadataName)
		id, err := strconv.ParseUint(strings.TrimPrefix(name, "chk-"), 10, 64)
		if isManifest && err == nil && id > newest.id {
			newest = manifest{id, storage.JoinURL(dir.URL(), name), file.Modified}
		}
	}
	return newest, nil
}
