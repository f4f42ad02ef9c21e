package provisional

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// An edition holds everything in which the rules of release 0.2.0 differ from today's. A job has them if its client or its cluster
// cannot withdraw results.
type edition struct {
	// withdraws is set if results get stamps, and if state is kept for as long as a result may change.
	withdraws bool
	// allowedRevision is the label of a revision with the reason Allowed that no consumer can withdraw.
	allowedRevision *slot.Label
	// revisionEffect tells users what becomes of a revision, and revisionRemedy what to do about a late one.
	revisionEffect, revisionRemedy string
}

var current = edition{
	withdraws:       true,
	allowedRevision: slot.Revised,
	revisionEffect:  "Later windows, joins and upsert tables replace the earlier result. Kafka and printed output get both, unless final() comes before them",
	revisionRemedy:  "If it has passed a keyed function, an asynchronous call or a topic, put final() before that",
}

const upgradeToWithdraw = "Results are retracted once the client and all nodes have release 0.3.0"

var release020 = edition{
	allowedRevision: slot.Plain,
	revisionEffect:  "Sinks and functions after it see both results, and later windows and joins count the revision as late. " + upgradeToWithdraw,
	revisionRemedy:  upgradeToWithdraw,
}

func editionOf(op *chain.Operator) *edition {
	if op.Runtime != nil && !op.Runtime.Withdraws() {
		return &release020
	}
	return &current
}

// flowOf returns what the graph means for an operator. Without withdrawals nothing is provisional, so nothing lags.
func (e *edition) flowOf(op *chain.Operator) *resultflow.Operator {
	if e.withdraws {
		return &op.Node.Flow
	}
	return &resultflow.Operator{}
}

// keepsClosedWindows reports whether windows stay in state until data time has passed them. Release 0.2.0 discards windows with a late
// output by the watermark.
func (e *edition) keepsClosedWindows(lateOutput bool) bool { return e.withdraws || !lateOutput }

// RemembersSessions reports whether a record that belongs to an expired session is late. In strict time it begins a new session, as in
// Flink, and so it does in release 0.2.0.
func (l *Lifetime) RemembersSessions() bool {
	rt := l.op.Runtime
	return rt != nil && editionOf(l.op).withdraws && !l.processing && !rt.StrictTime()
}

// RevisesJoins reports whether a join keeps the values that it has joined, to join them again if a partner changes.
func (r *Results) RevisesJoins() bool { return r.edition.withdraws }

// NoticeBehindWatermark is called when a join accepts a value whose timestamp the watermark has passed. `effect` says what that means
// for a job without withdrawals.
func (r *Results) NoticeBehindWatermark(effect string) {
	const kind = "behind-watermark"
	op := r.op
	if r.edition.withdraws || op.Runtime.Noticed(op.UID, kind) {
		return
	}
	op.Runtime.Notice(op.UID, kind, fmt.Sprintf("%s came after the clock had moved the watermark past it. It is joined, but %s. "+
		"Strict time (pipeline.strict-time) waits for such records", op.Task.Origin(), effect))
}
