package slot

import (
	"cmp"
	"time"
)

// leastBatch is the initial size, in bytes, of batches for other subtasks. Batches grow if an answer takes less time than `soon`,
// and shrink if an answer takes more time than `late`. Both times exclude the round trip to the node.
const soon, late, leastBatch = 100 * time.Millisecond, 500 * time.Millisecond, 512

// `pace` limits the size of a batch for other subtasks. Batches stay small until the receivers have proved quick, because an
// aligned cut must wait for every record that is queued before a slow function (rule 14.3).
type pace struct {
	room int // bytes of a batch
	// `since` is the first output_seq that was sent with the current size limit. `full` is the output_seq of the newest full batch.
	since, full uint64
	sentAt      [64]time.Time // by output_seq
	// `way` estimates the round trip to the node. It is the latency of the quickest answer, capped at the constant `late`, and is 0
	// before the first answer.
	way time.Duration
}

// `near` reports whether the node is known to be so near that waiting for it costs little.
func (p *pace) near() bool { return p.way > 0 && p.way < 5*time.Millisecond }

func (p *pace) sent(seq uint64, full bool) {
	p.sentAt[seq%uint64(len(p.sentAt))] = time.Now()
	if full {
		p.full = seq
	}
}

// `answered` adjusts the size limit once all batches up to the output_seq `through` have been answered. `sent` is the newest batch
// that was sent.
func (p *pace) answered(through, sent uint64) {
	if through < p.since || sent-through >= uint64(len(p.sentAt)) {
		return
	}
	took := time.Since(p.sentAt[through%uint64(len(p.sentAt))])
	p.way = min(cmp.Or(p.way, late), max(took, 1))
	took -= p.way
	switch {
	case took > late && p.room > leastBatch:
		p.room /= 2
	case took < soon && p.room < edgeBytes && p.full >= p.since:
		p.room *= 2
	default:
		return
	}
	p.since = sent + 1
}
