package pgrecompute

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// The names of sessions tell the sources of a database how many of them divide the share.
const busyName, idleName = "holdfast recompute", "holdfast recompute (idle)"

// worker computes one view at a time, as its schedule says.
type worker struct {
	Config
	schedule *schedule
	results  []*result
	// `pg` is nil while the worker is not connected.
	pg *pgconn.PgConn
	// `checked` is the watcher's position at the last check of the catalog.
	checked   pglogrepl.LSN
	checkedAt time.Time
	// lagsReadAt is when the target lags were last asked for.
	lagsReadAt time.Time

	pages chan page
	// `records` has the differences for the next page, which have `size` bytes. `sent` is the text of the last status.
	records [][]byte
	size    int
	sent    string
	// sentStatuses takes the place of `sent` in a separate source.
	sentStatuses []Status
}

// run returns when ctx ends, or with an error that must stop the job.
func (w *worker) run(ctx context.Context) error {
	defer w.disconnect()
	w.results = lists.Map(w.schedule.views, func(v *view) *result { return newResult(w.Plan, v.relation, budget.NewBuffer(ctx)) })
	for {
		w.checkCatalog(ctx)
		if err := w.send(ctx, w.schedule.status(time.Now())); err != nil {
			return err
		}
		w.readLags(ctx)
		var err error
		if v := w.schedule.begin(time.Now()); v != nil {
			err = w.recompute(ctx, w.results[v.index])
		} else {
			err = w.rest(ctx)
		}
		if err != nil {
			return err
		}
	}
}

func (w *worker) rest(ctx context.Context) error {
	if w.pg != nil && w.pg.ParameterStatus("application_name") == busyName && !w.schedule.isBusy(time.Now()) {
		if _, err := ask(ctx, w.pg, "SELECT set_config('application_name', $1, false)", idleName); err != nil {
			w.disconnect()
		}
	}
	if !w.schedule.hasWork(time.Now()) && time.Since(w.checkedAt) > lateAfter {
		return backoff.Sleep(ctx, leastPause)
	}
	return backoff.Sleep(ctx, pollWait)
}

func (w *worker) connect(ctx context.Context) (err error) {
	if w.pg == nil {
		w.pg, err = w.Connect(ctx)
	}
	return err
}

func (w *worker) disconnect() {
	if w.pg != nil {
		pgquery.HangUp(w.pg)
		w.pg = nil
	}
}

// recompute tells the schedule of any error after which the job continues.
func (w *worker) recompute(ctx context.Context, r *result) error {
	c := &computation{worker: w, result: r}
	err := c.run(ctx)
	switch {
	case errors.Is(err, source.ErrNeedsRepair) || errors.As(err, new(*budget.Excess)):
		if w.Hold != nil {
			c.outdated = w.Hold(err).Encode()
		}
		if c.outdated == "" {
			return err
		}
	case err != nil:
		c.failure, c.obstacle = explain(err, r.relation.Name)
	}
	if err != nil {
		w.disconnect()
		w.records = nil
		w.size = 0
	}
	w.schedule.end(c.outcome, time.Now())
	return ctx.Err()
}

func explain(err error, view string) (failure, obstacle string) {
	if r, ok := errors.AsType[*refusal.Error](err); ok {
		return r.Message, ""
	}
	if e, ok := queryError(err); ok {
		return fmt.Sprintf("%.500s", e.Message), ""
	}
	cause, _ := postgres.CauseOf(err)
	if errors.Is(err, errYielded) || pgquery.HasCode(err, pgquery.LockNotAvailable) {
		cause = errYielded.Error()
	}
	return "", fmt.Sprintf("%s cannot be recomputed now: %s", view, cause)
}

// send ends the page with a status. It does not repeat a status without records.
func (w *worker) send(ctx context.Context, status tuple.Record) error {
	if w.Plan.Separate {
		return w.sendStatuses(ctx)
	}
	status.Text = strings.ToValidUTF8(status.Text, "?")
	if len(w.records) == 0 && status.Text == w.sent {
		return nil
	}
	p := page{records: append(w.records, status.Append(nil))}
	if status.Op == tuple.Open {
		p.position = status.Text
	}
	w.sent = status.Text
	return w.sendPage(ctx, p)
}

func (w *worker) sendPage(ctx context.Context, p page) error {
	w.records = nil
	w.size = 0
	select {
	case w.pages <- p:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
