package backup

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// lookEvery is how often a node checks whether it is the leader and a backup is due.
	lookEvery = 200 * time.Millisecond
	// firstRetry is the first pause after a failure. It doubles with each further failure, up to lastRetry or the interval.
	firstRetry, lastRetry = time.Second, 5 * time.Minute
)

// Jobs is the part of the job service that takes savepoints.
type Jobs interface {
	TriggerSavepoint(context.Context, *holdfastv1.TriggerSavepointRequest) (*holdfastv1.TriggerSavepointResponse, error)
	GetOperation(context.Context, *holdfastv1.GetOperationRequest) (*holdfastv1.GetOperationResponse, error)
}

// Config holds the settings and dependencies of a Schedule.
type Config struct {
	Settings config.Backup
	// Storages opens the backup directory. It is nil if the node has no checkpoint storage.
	Storages *storage.Registry
	// CheckShared returns an error if other nodes would not find a file that this node has just written below a directory.
	CheckShared func(ctx context.Context, url, name string) error
	Jobs        Jobs
	// Leads reports whether this node is the leader and has applied all previously committed entries.
	Leads  func() bool
	Logger *slog.Logger
}

// Schedule writes backups while its node is the leader. It is safe for concurrent use.
type Schedule struct {
	cfg  Config
	node *link.Node

	mu sync.Mutex
	// `status` describes backups during this node's current term as leader. It is zero on followers.
	status status
}

type status struct {
	newest, next time.Time
	// `began` is the start time of the current backup, or zero if none is being written.
	began   time.Time
	problem string
}

// New creates the backup schedule of a node. Call Run to start it.
func New(node *link.Node, cfg Config) *Schedule { return &Schedule{cfg: cfg, node: node} }

// The function `after` returns the first scheduled time that is later than t.
func after(s config.Backup, t time.Time) time.Time {
	since := t.Sub(time.Unix(0, 0).Add(s.Offset%s.Interval-s.Interval)) % s.Interval
	return t.Add(s.Interval - since)
}

// Run writes backups whenever this node is the leader. It returns when ctx ends.
func (s *Schedule) Run(ctx context.Context) {
	if s.cfg.Settings.Directory == "" {
		return
	}
	for until(ctx, s.cfg.Leads) {
		leading, stop := context.WithCancel(ctx)
		s.node.Go(func() {
			defer stop()
			until(leading, func() bool { return !s.cfg.Leads() })
		})
		s.lead(leading)
		s.update(func(st *status) { *st = status{} })
	}
}

// The function `until` waits for a condition. It returns false if ctx ends first.
func until(ctx context.Context, done func() bool) bool {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for ctx.Err() == nil && !done() {
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// `lead` writes backups on schedule until ctx ends.
func (s *Schedule) lead(ctx context.Context) {
	retry := firstRetry
	for until(ctx, func() bool { return !s.node.Now().Before(s.now().next) }) {
		problem, err := s.step(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			retry = min(retry, lastRetry, s.cfg.Settings.Interval)
			problem = fmt.Sprintf("no backup can be written into %s, trying again: %s", s.cfg.Settings.Directory, err)
			s.update(func(st *status) { st.next = s.node.Now().Add(retry) })
			retry *= 2
		default:
			retry = firstRetry
		}
		if problem != "" && problem != s.now().problem {
			s.cfg.Logger.Warn("the schedule of backups is not met", "problem", problem)
		}
		s.update(func(st *status) { st.began, st.problem = time.Time{}, problem })
	}
}

// step writes a backup if one is due, and schedules the next. The result `problem` describes the savepoints that a completed backup
// lacks.
func (s *Schedule) step(ctx context.Context) (problem string, err error) {
	dir, err := s.open(ctx)
	if err != nil {
		return "", err
	}
	defer dir.Close()
	all, err := dir.list(ctx)
	if err != nil {
		return "", err
	}
	began := s.node.Now()
	if have := complete(all); len(have) > 0 {
		newest := have[0].began
		s.update(func(st *status) { st.newest, st.next = newest, after(s.cfg.Settings, newest) })
		// A backup dated in the future came from a wrong clock, and must not stall the schedule.
		if next := s.now().next; began.Before(next) && next.Sub(began) <= 2*s.cfg.Settings.Interval {
			return have[0].lacks(), nil
		}
	}
	s.update(func(st *status) { st.began = began })
	b, err := s.write(ctx, dir, began)
	if err != nil {
		return "", err
	}
	ended := s.node.Now()
	s.update(func(st *status) { st.newest, st.next = began, after(s.cfg.Settings, ended) })
	s.cfg.Logger.Info("a backup is written", "path", dir.url(b.name), "bytes", b.Bytes, "savepoints", len(b.Savepoints), "seconds", ended.Sub(began).Seconds())
	problems := []string{b.lacks(), s.tooLong(ended.Sub(began))}
	if err := s.prune(ctx, dir, b, all); err != nil {
		problems = append(problems, "old backups cannot be deleted: "+err.Error())
	}
	return sentences(problems...), nil
}

// tooLong returns a warning if a backup took longer than the interval, or "".
func (s *Schedule) tooLong(took time.Duration) string {
	if took <= s.cfg.Settings.Interval {
		return ""
	}
	return fmt.Sprintf("a backup takes %s, longer than backup.interval of %s, so some are left out; raise backup.interval",
		took.Round(time.Millisecond), flinkunits.FormatDuration(s.cfg.Settings.Interval))
}

func sentences(all ...string) string {
	var some []string
	for _, s := range all {
		if s != "" {
			some = append(some, s)
		}
	}
	return strings.Join(some, "; ")
}

func (s *Schedule) update(f func(*status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.status)
}

func (s *Schedule) now() status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// `problem` returns why backups are behind schedule. An overdue backup that is still being written counts as a problem.
func (s *Schedule) problem() string {
	st := s.now()
	if st.problem == "" && !st.began.IsZero() {
		return s.tooLong(s.node.Now().Sub(st.began))
	}
	return st.problem
}

// List serves ClusterService.ListBackups. It runs on the leader.
func (s *Schedule) List(ctx context.Context) *holdfastv1.ListBackupsResponse {
	out := &holdfastv1.ListBackupsResponse{Directory: s.cfg.Settings.Directory}
	if out.Directory == "" {
		return out
	}
	out.IntervalMs, out.Problem = uint64(s.cfg.Settings.Interval.Milliseconds()), s.problem()
	out.NextMs = max(s.now().next.UnixMilli(), s.node.Now().UnixMilli())
	ctx, cancel := link.WithReserve(ctx, listTimeout)
	defer cancel()
	var all []*backup
	dir, err := s.open(ctx)
	if err == nil {
		defer dir.Close()
		all, err = dir.list(ctx)
	}
	if err != nil && out.Problem == "" {
		out.Problem = "the backups cannot be listed: " + err.Error()
	}
	room := link.MaxMessageBytes / 2
	for _, b := range complete(all) {
		x := &holdfastv1.Backup{Path: dir.url(b.name + "/" + snapshotFile), TimeMs: b.began.UnixMilli(), Bytes: uint64(b.Bytes)}
		for _, sp := range b.Savepoints {
			x.Savepoints = append(x.Savepoints, &holdfastv1.BackupSavepoint{Job: sp.Job, Path: sp.Path, Error: failure.Cut(sp.Error, failure.MaxShownBytes)})
		}
		room -= proto.Size(x)
		if room < 0 {
			break // the oldest are left out
		}
		out.Backups = append(out.Backups, x)
	}
	return out
}

// listTimeout is the timeout for listing the backup directory. It is shorter than the time for which a node waits for the leader's
// answer.
const listTimeout = 8 * time.Second
