package stateserver

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	"github.com/holdfast-io/holdfast/internal/diskspace"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
)

const (
	// diskEvery is how often the files of jobs are measured when no writer asks for a measurement, and diskPause is the least time
	// between two measurements.
	diskEvery, diskPause = 5 * time.Second, 50 * time.Millisecond
	// diskWarnEvery is how often the warning is repeated for the same job.
	diskWarnEvery = time.Minute
	// leaveWithin is how long a job that other programs' files have crowded out may take to leave the node, before it is suspended.
	leaveWithin = 15 * time.Second
)

// diskWatch keeps the files of jobs from taking the space that the Raft log needs.
type diskWatch struct {
	guard *diskspace.Guard
	// `backends` and `copies` are nil if the node has no backends.
	backends *backend.Set
	copies   *filestore.Store
	// `usage` is the newest measurement, or nil before the first one.
	usage atomic.Pointer[diskspace.Usage]
	// `crowded` is the last job that other programs' files have crowded out, or nil.
	crowded atomic.Pointer[crowdedJob]

	warned   string // the job that the last warning named
	warnedAt time.Time
}

// crowdedJob is a job that did not fit when the files of all jobs took `bytes`.
type crowdedJob struct {
	id    string
	bytes int64
	at    time.Time
}

// newDiskGuard returns the guard of the state directory, or nil if there is none.
func (s *Server) newDiskGuard() *diskspace.Guard {
	if s.cfg.StateDir == "" {
		return nil
	}
	return diskspace.New(diskspace.Config{
		Dir: s.cfg.StateDir, Limit: s.cfg.StateDiskBytes, Stopped: s.ctx.Done(),
		JobOf: func(subtask uint64) (job string) {
			s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
				v, _ := view.Subtask(subtask)
				job = v.JobID
			})
			return job
		},
		Runs: s.jobRuns,
		Evict: func(bytes int64) {
			if s.disk.backends != nil {
				s.disk.copies.Evict(bytes)
				s.disk.backends.Evict()
			}
		},
	})
}

// openBackends opens the file store and the state backends of the node, if the node has any backends.
func (s *Server) openBackends() (err error) {
	cfg, d := s.cfg, &s.disk
	if cfg.Backends == nil {
		return nil
	}
	// No backend can have the name of this directory.
	d.copies, err = filestore.Open(filestore.Config{
		Dir: filepath.Join(cfg.StateDir, "_copies"), Spare: d.guard.Spare, Patience: hosting.RestorePatience, NoLinks: cfg.NoHardLinks, Logger: s.log,
	})
	if err != nil {
		return err
	}
	d.backends, err = backend.NewSet(cfg.Backends, backend.Env{
		Dir: cfg.StateDir, CacheBytes: cfg.StateCacheBytes, Option: cfg.StateOption, Logger: s.log, Room: d.guard.TakeTemporary, Store: d.copies,
	})
	return err
}

func (s *Server) jobRuns(job string) (runs bool) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { runs = view.Runs(job) })
	return runs
}

// watchDisk measures the disk space that the files of jobs use. It warns when the usage nears the allowance, and suspends the job
// that does not fit. It runs until ctx ends.
func (s *Server) watchDisk(ctx context.Context) {
	if s.disk.guard == nil {
		return
	}
	for failed := false; ctx.Err() == nil; {
		began := time.Now()
		u, err := s.disk.guard.Measure()
		pause := max(diskPause, 4*time.Since(began))
		if u.Largest != "" && !s.jobRuns(u.Largest) {
			pause = max(pause, time.Second) // a suspended job without checkpoints may wait for room for days
		}
		if err == nil {
			s.disk.usage.Store(&u)
			s.warnOfDisk(u)
			s.suspendForDisk(ctx, u)
		} else if !failed {
			s.log.Warn("the disk space of jobs cannot be measured", "err", err)
		}
		failed = err != nil
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		select {
		case <-s.disk.guard.Due:
		case <-time.After(diskEvery):
		case <-ctx.Done():
		}
	}
}

func (s *Server) warnOfDisk(u diskspace.Usage) {
	w := &s.disk
	if u.Largest == "" || u.Largest == w.warned && time.Since(w.warnedAt) < diskWarnEvery {
		return
	}
	w.warned, w.warnedAt = u.Largest, time.Now()
	s.log.Warn("the disk space for jobs on this node is nearly used up; when it is, the job with the largest files is suspended",
		"job", u.Largest, "job_name", s.jobName(u.Largest), "job_bytes", u.ByJob[u.Largest], "used_bytes", u.Used, "allowed_bytes", u.Allowance)
}

// suspendForDisk suspends the job that the measurement u identifies. If that fails, the next measurement identifies the job again.
func (s *Server) suspendForDisk(ctx context.Context, u diskspace.Usage) {
	if u.Suspend == "" || s.mayLeaveDisk(u) {
		return
	}
	name := s.jobName(u.Suspend)
	limit, remedy := "the rest of the disk is kept for the Raft log", "free space on that disk or enlarge it"
	if u.Limited {
		limit, remedy = "state.disk.max-size", "raise that limit"
	}
	why := coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, fmt.Sprintf(
		"job %q does not fit on the disk of node %s: it has %d MiB there, and all jobs together may have %d MiB (%s). Nothing is lost: %s, "+
			"or spread the job over more nodes; then run `holdfast resume %s`", name, s.node.Name(), u.ByJob[u.Suspend]>>20, u.Allowance>>20, limit, remedy, name),
		"node", s.node.ID(), "bytes", fmt.Sprint(u.ByJob[u.Suspend]), "limit", fmt.Sprint(u.Allowance))
	var c *internalv1.Command
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		c = driver.Suspension(view, u.Suspend, why, s.node.Now().UnixMilli())
	})
	if c != nil && s.proposeSuspension(ctx, c) {
		s.log.Warn("a job does not fit on the disk of this node and is suspended",
			"job", u.Suspend, "job_name", name, "job_bytes", u.ByJob[u.Suspend], "allowed_bytes", u.Allowance)
	}
}

// mayLeaveDisk reports whether a job that does not fit should wait for another node instead of being suspended. That is the case for a
// while if other programs have taken most of the disk. The probes of the disk fail meanwhile.
func (s *Server) mayLeaveDisk(u diskspace.Usage) bool {
	if !u.Crowded || len(s.node.Members()) == 1 || !s.movesSafely(u.Suspend, false) {
		return false
	}
	job := s.disk.crowded.Load()
	if job == nil || job.id != u.Suspend || time.Since(job.at) > 2*leaveWithin {
		job = &crowdedJob{id: u.Suspend, bytes: max(u.Used, u.Allowance), at: time.Now()}
		s.disk.crowded.Store(job)
	}
	return time.Since(job.at) < leaveWithin
}

// testDisk returns an error unless jobs can write to the state directory.
func (s *Server) testDisk() error {
	if s.disk.guard == nil {
		return nil
	}
	if err := s.disk.guard.Test(); err != nil {
		return err
	}
	job, u := s.disk.crowded.Load(), s.disk.usage.Load()
	if job != nil && u.Crowded && u.Allowance < job.bytes+job.bytes/4 && s.jobRuns(job.id) {
		return fmt.Errorf("other files leave %s for jobs, which is too little for job %q", humanize.IBytes(uint64(u.Allowance)), s.jobName(job.id))
	}
	return nil
}

// diskCollectors returns the metrics of the disk.
func (s *Server) diskCollectors() []prometheus.Collector {
	gauge := func(name, help string, value func(*diskspace.Usage) int64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "holdfast_stateserver_" + name, Help: help}, func() float64 {
			if u := s.disk.usage.Load(); u != nil {
				return float64(value(u))
			}
			return 0
		})
	}
	copies := func() (u filestore.Usage) {
		if s.disk.copies != nil {
			u = s.disk.copies.Usage()
		}
		return u
	}
	return []prometheus.Collector{
		gauge("state_local_bytes", "Size of the checkpoint files of which this node has a copy.", func(*diskspace.Usage) int64 { return copies().Local }),
		gauge("state_remote_bytes", "Size of the tables that subtasks on this node read from other nodes or from the checkpoint storage.", func(*diskspace.Usage) int64 { return copies().Missing }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "holdfast_stateserver_state_remote_reads_total", Help: "Reads of tables that went to another node or to the checkpoint storage.",
		}, func() float64 { return float64(copies().RemoteReads) }),
		gauge("state_standby_missing_bytes", "Size of the files that this node has yet to download for its spare copies.", func(*diskspace.Usage) int64 { return copies().MissingStandby }),
		gauge("disk_used_bytes", "Size of the files that jobs have in the state directory of this node.", func(u *diskspace.Usage) int64 { return u.Used }),
		gauge("disk_allowed_bytes", "Size that the files of jobs may have on this node before the largest job is suspended.", func(u *diskspace.Usage) int64 { return u.Allowance }),
	}
}
