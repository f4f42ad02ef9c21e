package exchange

import (
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// An input has a fixed cost for the client, such as a round trip for state or a call of a batch function. Inputs are therefore made
// as large as the waiting frames allow. The size of the flow-control window (W in rule X5) depends on the client's throughput, not
// on how long records wait.

// maxPassed is the maximum number of queued frames that `gather` may skip while it collects the frames of one edge into an input.
const maxPassed = 256

// hasRoom reports whether the client can take another input. While the client is busy with an input, small frames accumulate. The
// caller holds mu.
func (q *queue) hasRoom() bool {
	return q.handInputs == 0 ||
		q.handInputs < q.limits.maxInHand && q.handBytes < q.limits.inHandBytes && q.came-q.left-q.handBytes >= q.limits.gatherBytes
}

// `give` builds an input from the first frame in `line`, and from later frames of the same edge that may be merged with the first.
// The caller holds mu.
func (q *queue) give() *holdfastv1.Input {
	edge := q.line.at(0).f.edge
	batches, cost := q.gather(edge)
	q.sent++
	q.handInputs++
	q.handBytes += cost
	m := &holdfastv1.Input{FencingToken: q.epoch, InputSeq: q.sent, EdgeId: edge, Batch: merge(batches)}
	q.hand.push(given{seq: q.sent, since: time.Now(), cost: cost, edge: edge, batch: m.Batch})
	q.time.gave(q.sent, q.edges[edge])
	if q.edges[edge].Partitioning == holdfastv1.Partitioning_PARTITIONING_HASH {
		q.keys.look(m.Batch)
	}
	for _, b := range batches {
		if b != m.Batch { // it was copied
			q.loans.end(b)
		}
	}
	clear(batches)
	q.inputBatches = batches
	return m
}

// `gather` removes the acknowledged frames of an edge from `line`. These frames may overtake frames of other edges. They may also
// overtake a watermark that would make none of the gathered records late. They never overtake a barrier or an end marker (rule X6).
// The caller holds mu.
func (q *queue) gather(edge uint32) (batches []*holdfastv1.OutputBatch, cost int) {
	batches, passed := q.inputBatches[:0], q.passedOver[:0]
	seen := 0
	for ; seen < q.open && len(passed) < maxPassed; seen++ {
		e := q.line.at(seen)
		if e.f.kind == mark || e.f.kind == records && e.f.edge != edge {
			if e.f.kind == mark {
				e.in.passedTime = e.f.mark.Time
			}
			passed = append(passed, *e)
			continue
		}
		if e.f.kind != records || cost > 0 && cost+e.f.cost > q.limits.mergeBytes || isLate(e.f.batch, e.in.passedTime) {
			break
		}
		cost += e.f.cost
		batches = append(batches, e.f.batch)
	}
	for range seen - len(passed) {
		q.pop()
	}
	for i, e := range passed {
		*q.line.at(i), e.in.passedTime = e, watermark.None
	}
	clear(passed)
	q.passedOver = passed
	return batches, cost
}

// isLate reports whether a batch has a record at or before the given watermark.
func isLate(b *holdfastv1.OutputBatch, time int64) bool {
	return time != watermark.None && (len(b.TimestampsMs) == 0 || slices.Min(b.TimestampsMs) <= time)
}

// pace measures the client's throughput since the flow-control window W (rule X5) was last set.
type pace struct {
	bytes int
	busy  time.Duration
	// lastDone is the time at which the client finished its newest input.
	lastDone time.Time
	// The field `quickest` is the shortest processing time of an input since the flow-control window W was last at its minimum.
	quickest time.Duration
}

// These constants extend limits.horizon for a slow client, which would otherwise get its records one by one. Such a client takes
// seconds for each input however small the input is, as with asynchronous calls. The horizon grows to fixedShare times the duration
// of the quickest input, up to longestHorizon.
const fixedShare, longestHorizon = 3, 30 * time.Second

// `follow` records a processed input, and sets the flow-control window W to the amount that the client processes in limits.horizon.
// An aligned checkpoint has to wait until that amount is processed. The caller holds mu.
func (q *queue) follow(g *given) {
	if q.limits.firstBytes == 0 {
		return
	}
	p, now := &q.pace, time.Now()
	p.bytes += g.cost
	took := min(now.Sub(g.since), now.Sub(p.lastDone))
	p.busy, p.lastDone = p.busy+took, now
	if took < p.quickest || q.window <= q.limits.firstBytes {
		p.quickest = took
	}
	if p.bytes < q.window && p.busy < q.limits.horizon/2 {
		return
	}
	most := q.window
	if q.short {
		most = min(2*q.window, q.limits.queueBytes)
	}
	if q.port.x.cfg.Memory.Tight() {
		most = q.window / 2 // senders slow down
	}
	horizon := max(q.limits.horizon, min(fixedShare*p.quickest, longestHorizon))
	fits := float64(p.bytes) * float64(horizon) / float64(max(p.busy, 1))
	if horizon > q.limits.horizon && took <= horizon {
		fits = max(fits, float64(q.window)) // the input may just have been a small one
	}
	q.window, q.short = max(int(min(fits, float64(most))), q.limits.firstBytes), false
	p.bytes, p.busy = 0, 0
}
