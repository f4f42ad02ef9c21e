package pgrecompute

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// This file gives each view its own pace: a part of the share (rule Q73), and a target lag (rule Q130).

// A run is a computation that has succeeded. The zero value stands for none.
type run struct {
	began time.Time
	// `busy` is as in the outcome.
	busy time.Duration
}

// pay divides the share of the time since the last payment evenly among the views that have a debt.
func (s *schedule) pay(now time.Time) {
	credit := time.Duration(float64(max(now.Sub(s.paidAt), 0)) * s.share)
	s.paidAt = now
	debtors := slices.DeleteFunc(slices.Clone(s.views), func(v *view) bool { return v.debt == 0 })
	slices.SortFunc(debtors, func(a, b *view) int { return cmp.Compare(a.debt, b.debt) })
	for i, v := range debtors {
		paid := min(v.debt, credit/time.Duration(len(debtors)-i))
		v.debt -= paid
		credit -= paid
	}
}

// `next` returns when the view should be computed. A target lag puts off only what follows a complete result.
func (v *view) next() time.Time {
	paced := v.last.began.Add(v.lag - v.last.busy)
	if v.lag == 0 || v.position == 0 || !v.owed.IsZero() || paced.Before(v.due) {
		return v.due
	}
	return paced
}

// urgency relates a view's wait to the length of its run, so a fast view passes a queue of slow ones, and those still get their turn.
func (v *view) urgency(now time.Time) float64 {
	return float64(now.Sub(v.next())) / float64(max(v.last.busy, pollWait))
}

// stored returns what a checkpoint keeps of a view. It starts with the position.
func (s Status) stored() string {
	if s.Position == "" || s.last.began.IsZero() {
		return s.Position
	}
	return fmt.Sprint(s.Position, " ", s.last.began.UnixMilli(), " ", s.last.busy.Milliseconds())
}

// restore takes a result of [Status.stored] for each view, and charges the views for their last runs again.
func (s *schedule) restore(stored []string, now time.Time) {
	var ran []*view
	for i, v := range s.views {
		var position string
		var began, busy int64
		_, err := fmt.Sscan(stored[i], &position, &began, &busy)
		v.position, _ = pglogrepl.ParseLSN(position) // 0 stands for an incomplete result
		if err != nil {
			continue
		}
		v.last = run{time.UnixMilli(min(began, now.UnixMilli())), time.Duration(busy) * time.Millisecond}
		if v.Declaration != nil { // until the database has named its lag
			v.lag = unknownLag
		}
		ran = append(ran, v)
	}
	slices.SortFunc(ran, func(a, b *view) int { return a.last.began.Compare(b.last.began) })
	for _, v := range ran {
		s.pay(v.last.began)
		v.debt = v.last.busy
	}
}

// unknownLag exceeds any target lag.
const unknownLag = 100 * 365 * 24 * time.Hour

// needsLags reports whether a declared view would be due without its target lag.
func (s *schedule) needsLags(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.views, func(v *view) bool { return v.Declaration != nil && !now.Before(v.due) })
}

// setLags takes the target lags by the ids of the views' declarations.
func (s *schedule) setLags(lags map[string]time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.views {
		v.lag = lags[v.Declaration.GetId()]
	}
}

// readLags asks the database for the target lags. They are no part of the plan, so changing one rebuilds nothing.
func (w *worker) readLags(ctx context.Context) {
	if time.Since(w.lagsReadAt) < leastPause || !w.schedule.needsLags(time.Now()) {
		return
	}
	w.lagsReadAt = time.Now()
	if w.connect(ctx) != nil { // the source reports a database that is away
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	lags, err := pgdeclare.Lags(ctx, w.pg)
	if err != nil {
		w.disconnect()
		return
	}
	w.schedule.setLags(lags)
}
