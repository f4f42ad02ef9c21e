package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// savepointsAtOnce limits the concurrent savepoints, so that the exporter has capacity left for checkpoints.
const savepointsAtOnce = 4

// A savepoint that fails is tried again for savepointPatience, but for at most a tenth of the interval. Its job may be restarting, and the
// next backup may be a day away.
const savepointPatience, savepointPause = time.Minute, time.Second

// write writes one backup. If one job's savepoint fails, the savepoints of the other jobs are still written.
func (s *Schedule) write(ctx context.Context, dir directory, began time.Time) (b *backup, err error) {
	b = &backup{name: began.UTC().Format(nameLayout), began: began, complete: true, Savepoints: []savepoint{}}
	if b.Bytes, err = s.writeSnapshot(ctx, dir, b.name+"/"+snapshotFile); err == nil {
		err = s.cfg.CheckShared(ctx, dir.URL(), b.name+"/"+snapshotFile)
	}
	if err != nil {
		_ = dir.removeFiles(ctx, b.name) // at most an empty directory is left, and the storage has just failed anyway
		return nil, err
	}
	jobs := s.jobsOnHosts()
	for _, j := range jobs {
		b.Savepoints = append(b.Savepoints, savepoint{Job: j.Name})
	}
	var group errgroup.Group
	group.SetLimit(savepointsAtOnce)
	for i, j := range jobs {
		group.Go(func() error {
			path, err := s.savepointWithRetries(ctx, j.Name, dir.url(b.name))
			b.Savepoints[i].Path = path
			if err != nil {
				b.Savepoints[i].Error = grpcstatus.Convert(err).Message()
			}
			return ctx.Err()
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return b, dir.put(ctx, b.name+"/"+manifestFile, func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(b)
	})
}

// writeSnapshot copies the replicated state, and verifies the checksums while copying, so that a damaged backup never replaces a
// good one.
func (s *Schedule) writeSnapshot(ctx context.Context, dir directory, name string) (size int64, err error) {
	err = dir.put(ctx, name, func(w io.Writer) error {
		var file io.ReadCloser
		if file, size, err = s.node.OpenSnapshot(ctx); err != nil {
			return err
		}
		defer file.Close()
		copied := &firstError{Writer: w}
		_, err := raftstore.InspectSnapshot(io.TeeReader(file, copied))
		if err == nil {
			_, err = io.Copy(w, file)
		}
		if copied.err != nil {
			return copied.err // report the write error, not the read error that it caused
		}
		return err
	})
	return size, err
}

type firstError struct {
	io.Writer
	err error
}

// Write implements io.Writer.
func (f *firstError) Write(b []byte) (n int, err error) {
	if f.err == nil {
		n, f.err = f.Writer.Write(b)
	}
	return n, f.err
}

// jobsOnHosts returns the live jobs whose state is not in the log, one for each name.
func (s *Schedule) jobsOnHosts() (jobs []*holdfastv1.JobSummary) {
	if !s.cfg.Settings.Savepoints {
		return nil
	}
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, j := range view.Summaries() {
			if id, _ := view.JobID(j.Name); id == j.JobId && !coordinator.Ended(j.Status) && view.SpecOf(id).GetStateBackend().GetName() != coordinator.MemoryBackend {
				jobs = append(jobs, j)
			}
		}
	})
	return jobs
}

// savepointWithRetries takes a savepoint of a job, or returns the error of the last try.
func (s *Schedule) savepointWithRetries(ctx context.Context, job, directory string) (string, error) {
	deadline := time.Now().Add(min(savepointPatience, s.cfg.Settings.Interval/10))
	for {
		path, err := s.savepoint(ctx, job, directory)
		if err == nil || time.Until(deadline) < savepointPause {
			return path, err
		}
		select {
		case <-time.After(savepointPause):
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// `savepoint` takes a savepoint of a job. It waits for at most the job's checkpoint timeout.
func (s *Schedule) savepoint(ctx context.Context, job, directory string) (path string, err error) {
	begun, err := s.cfg.Jobs.TriggerSavepoint(ctx, &holdfastv1.TriggerSavepointRequest{Job: job, Directory: directory})
	if err != nil {
		return "", err
	}
	var o *holdfastv1.GetOperationResponse
	ended := until(ctx, func() bool {
		o, err = s.cfg.Jobs.GetOperation(ctx, &holdfastv1.GetOperationRequest{OperationId: begun.OperationId})
		return err != nil || o.Status != holdfastv1.OperationStatus_OPERATION_STATUS_IN_PROGRESS
	})
	switch {
	case !ended:
		return "", ctx.Err()
	case err != nil:
		return "", err
	case o.GetCheckpoint().GetSavepointPath() == "":
		return "", errors.New(o.GetError().GetMessage())
	}
	return o.Checkpoint.SavepointPath, nil
}

// prune deletes the backups that are no longer wanted now that the newest one is complete.
func (s *Schedule) prune(ctx context.Context, dir directory, newest *backup, others []*backup) error {
	for _, b := range unwanted(newest, others, int(s.cfg.Settings.Retained)) {
		if slices.ContainsFunc(b.Savepoints, s.needed) {
			continue
		}
		if err := dir.remove(ctx, b); err != nil {
			return fmt.Errorf("%s: %w", b.name, err)
		}
	}
	return nil
}

// `needed` reports whether a job has started from the savepoint and still depends on it.
func (s *Schedule) needed(sp savepoint) (yes bool) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		yes = sp.Path != "" && view.SnapshotNeeded(sp.Path, "") != nil
	})
	return yes
}

// `unwanted` returns the older backups that are incomplete or exceed the retention count. The list must be sorted newest first. A
// job's last savepoint is kept as long as newer backups fail to get a savepoint of that job.
func unwanted(newest *backup, others []*backup, retained int) (out []*backup) {
	lacking := map[string]bool{}
	for _, sp := range newest.Savepoints {
		lacking[sp.Job] = sp.Path == ""
	}
	for _, b := range others {
		last := false
		for _, sp := range b.Savepoints {
			if b.complete && sp.Path != "" && lacking[sp.Job] {
				last, lacking[sp.Job] = true, false
			}
		}
		switch {
		case b.began.After(newest.began): // written by another leader, and perhaps unfinished
		case b.complete && (retained > 1 || last):
			retained--
		default:
			out = append(out, b)
		}
	}
	return out
}
