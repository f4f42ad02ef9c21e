package slot

import (
	"slices"
)

// The clock limits how far a live record moves time. In a backlog, the time at which the record was written takes its place (rule T11).

// fastClocks keeps the timestamps of one split from running ahead of the times at which its records were written.
type fastClocks struct {
	// `withheld` is the highest timestamp among the last records, if all of those are ahead of their writing, and otherwise noTime.
	withheld int64
	origin   Origin
	// `samples` has some of the times of writing since the last report, and `seen` counts the records since then.
	samples []int64
	seen    int
	// `usual` is the median of the last samples, or 0.
	usual int64
}

// sampleEvery is prime, so that samples rarely follow a pattern among the producers.
const sampleEvery = 17

func (c *fastClocks) sample(written int64) {
	if c.seen%sampleEvery == 0 && written >= plausibleFromMs {
		c.samples = append(c.samples, written)
	}
	c.seen++
}

// `endSamples` takes the median of the samples, and reports whether there were any.
func (c *fastClocks) endSamples() bool {
	if len(c.samples) == 0 {
		return false
	}
	slices.Sort(c.samples)
	c.usual = c.samples[(len(c.samples)-1)/2]
	c.samples = c.samples[:0]
	c.seen = 0
	return true
}

// `release` counts the withheld timestamp of a split that has been read to its end. Later records are live, so the clock protects them.
func (t *splitTime) release(now int64) {
	if t.atEnd && t.clocks.withheld != noTime {
		if t.clocks.withheld > t.max {
			t.max, t.maxOrigin = t.clocks.withheld, t.clocks.origin
		}
		t.shown = max(t.shown, min(t.clocks.withheld, now))
		t.clocks.withheld = noTime
	}
}

// queryTime returns the time of a split of a SQL job. A producer's clock also sets the time of writing, so a backlog follows the
// majority of its records (rule Q90).
func (t *splitTime) queryTime() int64 {
	if t.atEnd || t.clocks.usual == 0 {
		return t.shown
	}
	return min(t.shown, t.clocks.usual)
}

// `limited` returns the time up to which record i of the current run may move its split, or noTime.
func (s *sourceTimes) limited(i int, split *splitTime) int64 {
	r, c := &s.a.records, &split.clocks
	at, written := r.time(i), r.batch.TimestampMillis(r.from+i)
	if s.a.steps.task != nil {
		c.sample(written)
	}
	if at <= written || written < plausibleFromMs {
		c.withheld = noTime
		return at
	}
	if at > c.withheld {
		c.withheld, c.origin = at, r.Origin(i)
	}
	if at > written+mostAheadMs {
		return noTime
	}
	return written
}
