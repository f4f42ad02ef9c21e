package sqljob

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector/program"
)

const (
	// A job has slots on at least leastNodes nodes, and on one more for each widenEvery in which it has not run.
	leastNodes, widenEvery = 3, 3 * time.Second
	// unreadLimit is how long a bare SELECT runs without a reader. leftLimit applies once its reader has left this node.
	unreadLimit, leftLimit = time.Minute, 3 * time.Second
	// The jobs are looked at after each change, but at least lookPause apart.
	lookPause = 20 * time.Millisecond
)

// worker is this node's part in one generation of a job (rule Q12). It opens ordinary slots, so SQL needs no process of its own.
type worker struct {
	// `stop` is nil until the node has opened slots.
	stop context.CancelFunc
	// ranAt and readAt are the last times at which the job had slots, and had a reader for its rows.
	ranAt, readAt time.Time
}

// workers keeps slots open for the SQL jobs of the cluster.
type workers struct {
	Config
	node    Node
	byID    map[string]*worker
	running sync.WaitGroup
}

// Run opens slots for SQL jobs, and supervises them while the node leads, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var supervising sync.WaitGroup
	defer supervising.Wait()
	supervising.Go(func() { s.superviseAll(ctx) })
	w := &workers{Config: s.cfg, node: s.cfg.Node(), byID: map[string]*worker{}}
	defer w.running.Wait()
	changes, stop := w.node.Link().Watch("")
	defer stop()
	for backoff.Sleep(ctx, lookPause) == nil {
		w.node.Link().Read(func(view *coordinator.View, _ *keyed.Store) { w.look(ctx, view) })
		select {
		case <-changes:
		case <-time.After(widenEvery):
		case <-ctx.Done():
		}
	}
}

func (w *workers) look(ctx context.Context, view *coordinator.View) {
	for id, own := range w.byID {
		if j := view.JobRecord(id); j != nil && !coordinator.Ended(j.Status) {
			continue
		}
		if own.stop != nil {
			own.stop()
		}
		delete(w.byID, id)
	}
	for _, j := range view.JobRecords() {
		if traits.HasSQL(j.Spec) && !coordinator.Ended(j.Status) {
			w.lookAt(ctx, view, j)
		}
	}
}

func (w *workers) lookAt(ctx context.Context, view *coordinator.View, j *internalv1.Job) {
	now := time.Now()
	own := w.byID[j.JobId]
	if own == nil {
		own = &worker{ranAt: now, readAt: now}
		w.byID[j.JobId] = own
	}
	if coordinator.AnyRuns(j) || j.Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
		own.ranAt = now
	}
	if own.stop == nil && !w.NoWorkers && w.rank(view, j.Spec.Name) < nodesFor(j.Spec)+int(now.Sub(own.ranAt)/widenEvery) {
		s := &slots{node: w.node, log: w.Logger.With("job", j.Spec.Name), jobID: j.JobId, spec: proto.CloneOf(j.Spec), count: slotsFor(view, j)}
		ctx, stop := context.WithCancel(ctx)
		own.stop = stop
		w.running.Go(func() { s.run(ctx) })
	}
	if traits.IsSQL(j.Spec) {
		w.watchReader(ctx, own, j)
	}
}

// watchReader cancels a bare SELECT whose command is gone. A reader draws the job's sink to its node, so the sink's node knows that.
func (w *workers) watchReader(ctx context.Context, own *worker, j *internalv1.Job) {
	delivery, _ := w.node.Connectors().Sinks["program"].(*program.Sink)
	output := lists.Find(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return traits.OfSink(o.GetSink()).GetInProgram() })
	isHere := func(k *internalv1.Sink) bool {
		return k.OperatorUid == output.GetUid() && k.NodeId == w.node.Link().ID()
	}
	limit := unreadLimit
	if delivery == nil || !slices.ContainsFunc(j.Sinks, isHere) {
		own.readAt = time.Now()
	} else if at := delivery.ConnectedAt(j.Spec.Name, output.GetUid()); !at.Before(own.readAt) {
		own.readAt = at
		limit = leftLimit
	}
	if time.Since(own.readAt) > limit {
		own.readAt = time.Now()
		unread := &holdfastv1.JobSummary{Name: j.Spec.Name}
		w.running.Go(func() {
			w.Logger.Info("cancelling a SELECT whose rows nobody takes", "job", unread.Name, "err", w.node.Planned().Abandon(ctx, unread))
		})
	}
}

// slotsFor returns how many slots a job needs, without the ones that its program offers.
func slotsFor(view *coordinator.View, j *internalv1.Job) int {
	count := view.StreamsOf(j.JobId)
	heads := coordinator.ChainHeads(j.Spec.Operators)
	for _, o := range j.Spec.Operators {
		if o.Sql == nil && heads[o.Uid] == o.Uid {
			count -= int(o.Parallelism)
		}
	}
	return count
}

func nodesFor(spec *holdfastv1.JobSpec) int {
	count := leastNodes
	for _, o := range spec.Operators {
		count = max(count, int(o.Parallelism))
	}
	return count
}

// rank returns how many nodes precede this one for a job. All generations of a job thus prefer the nodes that have its state.
func (w *workers) rank(view *coordinator.View, name string) (rank int) {
	own := xxhash.Sum64String(name + w.node.Link().ID())
	for _, n := range view.NodeRecords() {
		if xxhash.Sum64String(name+n.NodeId) < own {
			rank++
		}
	}
	return rank
}
