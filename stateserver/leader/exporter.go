package leader

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

// While this node leads, the exporter carries out the log's decisions about files. It writes the manifests of checkpoints and
// savepoints, and deletes files that are no longer needed. It keeps no state: a new leader reads the remaining work from the log.
// Every task is safe to repeat.

const (
	// exportTick is how often the exporter looks for work. The interval grows up to exportTickMax if scanning all jobs is slow. An
	// exporter without tasks waits for a job to change, for at most exportTickMax.
	exportTick, exportTickMax = 50 * time.Millisecond, 500 * time.Millisecond
	// maxExportTasks limits the concurrent tasks for each storage server, so that an unresponsive server does not delay the others.
	maxExportTasks = 8
	// exportRetryFirst and exportRetryMax are the initial and the maximum pause before a failed task is retried.
	exportRetryFirst = 500 * time.Millisecond
	exportRetryMax   = time.Minute
)

// Node is the part of a node that the exporter depends on.
type Node interface {
	ClusterID() string
	// Read calls fn with the state that this node has applied so far.
	Read(fn func(view *coordinator.View, k *keyed.Store))
	Do(ctx context.Context, c *internalv1.Command) (*internalv1.CommandResult, uint64, *holdfastv1.Error)
	Now() time.Time
	Go(f func())
}

// Exporter writes savepoints and checkpoint metadata, and deletes files that are no longer needed. It runs on every node, but works only on
// the leader.
type Exporter struct {
	// Troubled is called with the id of a job whose files take long or fail. It may be nil, and is set before Run.
	Troubled func(job string)

	node        Node
	leads       *Leadership
	directories *jobfiles.Directories
	source      func(*coordinator.Snapshot) snapshots.Source
	topics      DeleteTopicsFunc
	log         *slog.Logger
	metrics     *exportMetrics
	// `patience` is how long a savepoint export is retried while the storage does not respond.
	patience time.Duration

	// These fields are valid only while this node's current leadership lasts.
	tasks map[taskKey]*exportTask
	term  uint64
	// underWay holds the running tasks. `waiting` holds the tasks that are queued because their storage server is at its task
	// limit.
	underWay map[taskKey]*exportTask
	waiting  []waitingTask
	// `inherited` holds the savepoints that earlier leaders may have begun.
	inherited map[taskKey]bool

	done chan taskKey
}

// taskKey identifies a task.
type taskKey struct {
	kind       taskKind
	job        string
	checkpoint uint64
}

func exportKey(e coordinator.Export) taskKey {
	if e.Savepoint {
		return taskKey{exportSavepoint, e.JobID, e.CheckpointID}
	}
	return taskKey{exportMetadata, e.JobID, e.CheckpointID}
}

type taskKind string

// The kinds of tasks, with the names that the metrics use.
const (
	exportMetadata  taskKind = "checkpoint"
	exportSavepoint taskKind = "savepoint"
	deleteFiles     taskKind = "deletion"
	collectOrphans  taskKind = "orphans"
	deleteTopics    taskKind = "topics"
)

// exportTask is a task that is retried until the log no longer lists it.
type exportTask struct {
	cancel  context.CancelFunc // cancels the running try; nil if there is none
	server  string             // that it works on
	listed  bool
	next    time.Time // no try before
	pauses  *backoff.Backoff
	message string // the last failure that was logged
	// `empty` is since when the job's directory counts as empty. Only deletions use this field.
	empty time.Time
	err   error // of the try that is done
	again time.Duration
}

// waitingTask is a queued task. It starts when a running task for the same storage server ends.
type waitingTask struct {
	key taskKey
	try func(context.Context, *exportTask) error
}

func newPauses() *backoff.Backoff {
	return backoff.New(exportRetryFirst, exportRetryMax)
}

// DeleteTopicsFunc deletes the sink's topics that are listed in `created`. If a topic can never be deleted, the result `stays`
// explains why. If `err` is not nil, the deletion is retried.
type DeleteTopicsFunc func(ctx context.Context, jobName string, sink *holdfastv1.SinkSpec, created []*holdfastv1.CreatedTopic) (stays, err error)

// NewExporter creates the exporter of a node. The function `source` reads the state of a completed checkpoint.
func NewExporter(node Node, leads *Leadership, directories *jobfiles.Directories, source func(*coordinator.Snapshot) snapshots.Source, topics DeleteTopicsFunc, log *slog.Logger) *Exporter {
	return &Exporter{
		node: node, leads: leads, directories: directories, source: source, topics: topics, log: log,
		metrics: newExportMetrics(), patience: exportPatience, done: make(chan taskKey),
	}
}

// Collectors returns the metrics of the exporter.
func (x *Exporter) Collectors() []prometheus.Collector { return x.metrics.all() }

// Run carries out export and deletion tasks whenever this node leads. It returns when ctx ends.
func (x *Exporter) Run(ctx context.Context) {
	for {
		// A new term may have begun while the tasks of the previous one were ending.
		for term := x.leads.leadsIn(); term != 0 && ctx.Err() == nil; term = x.leads.leadsIn() {
			x.lead(ctx, term)
		}
		select {
		case <-x.leads.turned:
		case <-ctx.Done():
			return
		}
	}
}

// lead runs the exporter for one term as leader. It returns once no task is running.
func (x *Exporter) lead(ctx context.Context, term uint64) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	x.tasks, x.term, x.inherited = map[taskKey]*exportTask{}, term, map[taskKey]bool{}
	x.underWay, x.waiting = nil, nil
	x.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, e := range view.Exports() {
			x.inherited[exportKey(e)] = true
		}
	})
	defer x.stop(cancel)
	events, unwatch := x.leads.store.Watch("")
	defer unwatch()
	for x.leads.leadsIn() == term && ctx.Err() == nil {
		began := time.Now()
		x.step(ctx)
		x.work(ctx, time.After(min(max(stepShare*time.Since(began), exportTick), exportTickMax)))
		if len(x.tasks) == 0 {
			select {
			case <-events:
			case <-x.leads.turned:
			case <-time.After(exportTickMax):
			case <-ctx.Done():
			}
		}
	}
}

// work handles finished tries and starts waiting tasks, until it is time to look for new work.
func (x *Exporter) work(ctx context.Context, until <-chan time.Time) {
	for {
		select {
		case k := <-x.done:
			x.finished(k)
			x.beginWaiting(ctx, x.tasks[k].server)
		case <-until:
			return
		case <-ctx.Done():
			return
		}
	}
}

// stop cancels the running tries and waits for them to end.
func (x *Exporter) stop(cancel context.CancelFunc) {
	cancel()
	for x.running("") > 0 {
		k := <-x.done
		x.tasks[k].cancel = nil
	}
}

func (x *Exporter) running(server string) (n int) {
	for _, t := range x.underWay {
		if t.cancel != nil && (server == "" || t.server == server) {
			n++
		}
	}
	return n
}

// serverOf returns the scheme, and the host or bucket, of a directory.
func serverOf(directory string) string {
	scheme, rest, _ := strings.Cut(directory, "://")
	authority, _, _ := strings.Cut(rest, "/")
	return scheme + "://" + authority
}

// step starts the tasks that are due, and cancels the tasks that the log no longer lists. The log drops a task when the task is
// done or the task's checkpoint is subsumed.
func (x *Exporter) step(ctx context.Context) {
	var exports []coordinator.Export
	var deletions []coordinator.Deletion
	var topics []coordinator.TopicDeletion
	var dirs []coordinator.JobDirectory
	x.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		exports, deletions, topics, dirs = view.Exports(), view.Deletions(), view.TopicDeletions(), view.JobDirectories()
	})
	x.waiting = nil
	for _, t := range x.tasks {
		t.listed = false
	}
	for _, e := range exports {
		x.offer(ctx, exportKey(e), e.Directory, func(try context.Context, t *exportTask) error { return x.export(try, ctx, t, e) })
	}
	for _, d := range deletions {
		if !x.writes(d.JobID, exports) && !x.awaitsManifest(d, exports) {
			x.offer(ctx, taskKey{deleteFiles, d.JobID, 0}, d.Directory, func(ctx context.Context, t *exportTask) error { return x.delete(ctx, t, d) })
		}
	}
	for _, d := range topics {
		x.offer(ctx, taskKey{deleteTopics, d.JobID, 0}, "kafka://"+d.JobID, func(ctx context.Context, _ *exportTask) error { return x.deleteTopics(ctx, d) })
	}
	for _, d := range dirs {
		x.offer(ctx, taskKey{collectOrphans, d.JobID, 0}, d.Directory, func(ctx context.Context, t *exportTask) error { return x.collect(ctx, t, d) })
	}
	for k, t := range x.tasks {
		switch {
		case t.listed:
		case t.cancel != nil:
			t.cancel()
		default:
			delete(x.tasks, k)
		}
	}
}

// mostOutdated is the number of subsumed checkpoints that may wait for the manifest of a newer one.
const mostOutdated = 16

// awaitsManifest reports whether a deletion should wait until the job's newest checkpoint has its manifest, so that the directory always
// has a checkpoint that can be restored without the log. It does not wait for an export that fails, perhaps for lack of space, or for
// exports that cannot keep up.
func (x *Exporter) awaitsManifest(d coordinator.Deletion, exports []coordinator.Export) bool {
	if t := x.tasks[taskKey{deleteFiles, d.JobID, 0}]; d.All || t != nil && t.cancel != nil {
		return false
	}
	outdated := 0
	for _, f := range d.Files {
		if strings.HasSuffix(f, "/") {
			outdated++
		}
	}
	return outdated <= mostOutdated && slices.ContainsFunc(exports, func(e coordinator.Export) bool {
		return e.JobID == d.JobID && !e.Savepoint && x.tasks[exportKey(e)].message == ""
	})
}

// `writes` reports whether an export that the log no longer lists is still writing the job's files. Those files may be deleted only
// after that export ends.
func (x *Exporter) writes(job string, exports []coordinator.Export) bool {
	for k, t := range x.underWay {
		if k.job != job || k.kind != exportMetadata || t.cancel == nil {
			continue
		}
		listed := false
		for _, e := range exports {
			listed = listed || !e.Savepoint && e.JobID == job && e.CheckpointID == k.checkpoint
		}
		if !listed {
			t.cancel()
			return true
		}
	}
	return false
}

// offer starts a try of the given task if the task may run now.
func (x *Exporter) offer(ctx context.Context, k taskKey, directory string, try func(context.Context, *exportTask) error) {
	t := x.tasks[k]
	if t == nil {
		t = &exportTask{pauses: newPauses(), server: serverOf(directory)}
		x.tasks[k] = t
	}
	t.listed = true
	switch {
	case t.cancel != nil || time.Now().Before(t.next):
	case x.running(t.server) >= maxExportTasks:
		x.waiting = append(x.waiting, waitingTask{k, try})
	default:
		x.begin(ctx, k, try)
	}
}

// beginWaiting starts the first task that is queued for the given storage server. The task runs with the parameters that the log
// listed most recently.
func (x *Exporter) beginWaiting(ctx context.Context, server string) {
	i := slices.IndexFunc(x.waiting, func(w waitingTask) bool { return x.tasks[w.key].server == server })
	if i < 0 {
		return
	}
	w := x.waiting[i]
	x.waiting = slices.Delete(x.waiting, i, i+1)
	x.begin(ctx, w.key, w.try)
}

func (x *Exporter) begin(ctx context.Context, k taskKey, try func(context.Context, *exportTask) error) {
	t := x.tasks[k]
	if x.underWay == nil {
		x.underWay = map[taskKey]*exportTask{}
	}
	x.underWay[k] = t
	ctx, cancel := context.WithCancel(ctx)
	t.cancel, t.again = cancel, 0
	x.node.Go(func() {
		defer cancel()
		slow := time.AfterFunc(slowTask, func() { x.troubled(k.job) })
		t.err = try(ctx, t)
		slow.Stop()
		if ctx.Err() != nil {
			t.err = nil // it was given up
		}
		if t.err != nil {
			x.troubled(k.job)
		}
		x.done <- k
	})
}

// slowTask is how long a task may take before its storage comes under suspicion.
const slowTask = 2 * time.Second

func (x *Exporter) troubled(job string) {
	if x.Troubled != nil {
		x.Troubled(job)
	}
}

// finished handles the end of a try. A failed task is retried after a pause, as long as the log lists the task.
func (x *Exporter) finished(k taskKey) {
	t := x.tasks[k]
	t.cancel = nil
	delete(x.underWay, k)
	if t.err == nil {
		t.pauses.Reset()
		t.message = ""
		t.next = time.Now().Add(t.again)
		return
	}
	x.metrics.failures.WithLabelValues(string(k.kind)).Inc()
	pause := t.pauses.Next()
	t.next = time.Now().Add(pause)
	if m := t.err.Error(); m != t.message {
		t.message = m
		x.log.Warn("the files of a job could not be written or deleted; trying again", "what", k.kind, "job", k.job, "checkpoint", k.checkpoint, "in_seconds", fmt.Sprintf("%.1f", pause.Seconds()), "err", t.err)
	}
}
