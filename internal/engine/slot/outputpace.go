package slot

import (
	"cmp"
	"time"
)

// Answers that come within soon let batches for other subtasks grow, and those after late make them smaller, both beyond the time
// that the way to the node takes. A batch begins with leastBatch bytes.
const soon, late, leastBatch = 100 * time.Millisecond, 500 * time.Millisecond, 512

// pace limits the size of a batch for other subtasks. Batches stay small until the receivers have proved quick, because an aligned cut
// must wait for every record that is queued before a slow function (rule 14.3).
type pace struct {
	room int // bytes of a batch
	// since is the output_seq from which on batches have this room, and full the newest of one that was full.
	since, full uint64
	sentAt      [64]time.Time // by output_seq
	// way is the time of the quickest answer, late at most; 0: there was none yet.
	way time.Duration
}

func (p *pace) sent(seq uint64, full bool) {
	p.sentAt[seq%uint64(len(p.sentAt))] = time.Now()
	if full {
		p.full = seq
	}
}

// answered follows an answer to everything through a batch; sent is the newest one.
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
