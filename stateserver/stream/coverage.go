package stream

import (
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// `coverage` tracks how current the source of a table is for which a join waits (rule T12). After each completed checkpoint, the source is
// asked to report when it has processed all that its splits have by then. session.mu guards this struct.
type coverage struct {
	// Both `asked` and `answered` are ids of checkpoints. They begin with the newest one that is older than the attempt.
	asked, answered uint64
	// `covered` is the newest completed checkpoint that was answered, or 0.
	covered uint64
}

// newCoverage returns nil unless a join waits for the source.
func newCoverage(f facts) *coverage {
	if !f.time.Awaited {
		return nil
	}
	before := max(f.assign.RestoredCheckpointId, f.assign.LatestCompletedId)
	return &coverage{asked: before, answered: before}
}

func (c *coverage) answer(checkpoint uint64) {
	if checkpoint <= c.answered || checkpoint > c.asked {
		return
	}
	c.answered, c.covered = checkpoint, checkpoint
}

// `question` returns the value of Watermark.time_at_end_ms, or watermark.None.
func (c *coverage) question() int64 {
	if c.asked == c.answered {
		return watermark.None
	}
	return int64(c.asked)
}

// `mark` returns m with the source's coverage.
func (c *coverage) mark(m watermark.Mark) watermark.Mark {
	if c != nil && m.Time != watermark.End {
		m.Uncovered = c.covered + 1
	}
	return m
}

// askCoverage asks a source for which a join waits to cover a checkpoint.
func (t *heldTime) askCoverage(checkpoint uint64) {
	if t.coverage == nil || checkpoint <= t.coverage.asked {
		return
	}
	t.coverage.asked = checkpoint
	if t.source.Splits() == 0 { // the client opens no reader that it could ask
		t.coverage.answer(checkpoint)
	}
	t.tell()
}
