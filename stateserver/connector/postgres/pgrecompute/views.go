package pgrecompute

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Status describes the emitted rows of one relation, as [tuple.Progress] does.
type Status struct {
	Hold, Position string
	last           run
}

// Views recomputes the views of a separate source, which watches their tables on its own slot. It is not safe for concurrent use.
type Views struct {
	worker *worker
	// `rest` is what remains of the current page. `statuses` describes the views before that page, and is nil before the first.
	rest      page
	statuses  []Status
	positions map[string]string
	// `stop` is nil until the worker runs.
	stop    context.CancelFunc
	running sync.WaitGroup
	failure chan error
}

// NewViews continues from the result of [Views.Positions]. It does no I/O.
func NewViews(cfg Config, positions map[string]string) *Views {
	watched, relations := catalog.Watched(cfg.Plan), cfg.Plan.Relations
	s := &schedule{interval: cfg.Interval, share: cfg.Share, changed: make([]bool, len(relations)+len(watched))}
	var stored []string
	for i, r := range relations {
		if r.Recomputation == nil {
			continue
		}
		q := proto.CloneOf(r.Recomputation.Queries[0])
		for n, input := range q.Inputs {
			isInput := func(other *planv1.Relation) bool { return proto.Equal(other, r.Recomputation.Watched[input]) }
			q.Inputs[n] = uint32(len(relations) + slices.IndexFunc(watched, isInput))
		}
		s.views = append(s.views, &view{Query: q, index: len(s.views), relation: i, name: r.Name, due: time.Now(), stale: true})
		stored = append(stored, positions[r.Id])
	}
	s.restore(stored, time.Now())
	return &Views{worker: &worker{Config: cfg, schedule: s, pages: make(chan page, 1)}, positions: positions, failure: make(chan error, 1)}
}

// Start starts the worker, unless it runs or has no views.
func (v *Views) Start(ctx context.Context) {
	if v.stop == nil && len(v.worker.schedule.views) > 0 {
		ctx, v.stop = context.WithCancel(context.WithoutCancel(ctx))
		v.running.Go(func() { v.failure <- v.worker.run(ctx) })
	}
}

// Close ends the worker.
func (v *Views) Close() {
	if v.stop != nil {
		v.stop()
	}
	v.running.Wait()
}

// Note takes a change of a watched table, or says how far those tables have been watched.
func (v *Views) Note(r *tuple.Record) { v.worker.schedule.note(r, time.Now()) }

// Take returns up to `most` of the records that are ready.
func (v *Views) Take(most int) (records [][]byte, _ error) {
	if len(v.rest.records) == 0 {
		select {
		case v.rest = <-v.worker.pages:
		case err := <-v.failure:
			return nil, err
		default:
			return nil, nil
		}
	}
	records = v.rest.records[:min(len(v.rest.records), max(most, 0))]
	v.rest.records = v.rest.records[len(records):]
	if len(v.rest.records) == 0 {
		v.statuses = v.rest.statuses
	}
	v.positions = map[string]string{}
	for i, status := range v.statuses {
		if next := v.rest.statuses[i]; next.Position != "" && next.last == status.last { // the rest of the page has no rows of this view
			v.positions[v.worker.Plan.Relations[v.worker.schedule.views[i].relation].Id] = status.stored()
		}
	}
	return records, nil
}

// IsSettled reports whether Describe accounts for all records that have been taken.
func (v *Views) IsSettled() bool {
	return len(v.rest.records) == 0 && len(v.statuses) == len(v.worker.schedule.views)
}

// IsBusy reports whether further records may soon be ready.
func (v *Views) IsBusy() bool {
	return len(v.worker.pages) > 0 || v.worker.schedule.hasWork(time.Now())
}

// Positions returns the positions and the times of the results that have been taken whole, by the ids of their relations.
func (v *Views) Positions() map[string]string { return v.positions }

// Describe sets the statuses of the views' relations. `unwatched` returns the hold of a view at a position, if changes of its input may
// have been missed.
func (v *Views) Describe(all []Status, unwatched func(input int, position string) string) {
	for i, status := range v.statuses {
		view := v.worker.schedule.views[i]
		for _, input := range view.Inputs {
			status.Hold = cmp.Or(unwatched(int(input), status.Position), status.Hold)
		}
		all[view.relation] = status
	}
}

// statuses returns the status of each view. A page ends during a computation only if it has a part of its differences.
func (s *schedule) statuses() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lists.Map(s.views, func(v *view) Status {
		switch {
		case v.outdated != "":
			return Status{Hold: v.outdated}
		case v.failure != "":
			return Status{Hold: cause.Of(cause.FailingQuery, v.failure).Encode()}
		case v.position == 0 || v == s.running:
			return Status{Hold: cmp.Or(s.obstacle, s.hold, "the database is computing "+v.name)}
		}
		return Status{Position: v.position.String(), last: v.last}
	})
}

// sendStatuses is like `send` for a separate source.
func (w *worker) sendStatuses(ctx context.Context) error {
	statuses := w.schedule.statuses()
	if len(w.records) == 0 && slices.Equal(statuses, w.sentStatuses) {
		return nil
	}
	w.sentStatuses = statuses
	return w.sendPage(ctx, page{records: w.records, statuses: statuses})
}
