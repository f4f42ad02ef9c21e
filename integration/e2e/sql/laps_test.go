//go:build full

package sql

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
)

// A turn has this many laps, of which the first warms the job up.
const laps = 5

// A sample has the bytes that the broker has sent, and the processor time that their reader has used.
type sample struct {
	sent int64
	used time.Duration
}

func (l *backlog) sample(t testing.TB, r racer) sample {
	used, err := machine.ProcessorTime(r.pids()...)
	require.NoError(t, err)
	return sample{l.sent(t), used - machine.CompilerTime(r.pids()...)}
}

// awaitSent waits until the broker has sent a number of bytes since its start.
func (l *backlog) awaitSent(t testing.TB, bytes int64) {
	deadline := time.Now().Add(harness.Patience())
	for ticks := time.Tick(10 * time.Millisecond); l.sent(t) < bytes; {
		if now := <-ticks; now.After(deadline) {
			t.Fatalf("the job has yet to fetch %d bytes of its lap after %s", bytes-l.sent(t), harness.Patience())
		}
	}
}

// finish takes a job's last checkpoint. It first waits until the job is idle, so that one checkpoint is usually enough.
func (l *backlog) finish(t testing.TB, r racer) (c recordCounts) {
	const watch = 300 * time.Millisecond // longer than the interval of Flink's watermarks
	harness.Until(t, "the end of the backlog", func() error {
		if processorTime(t, r.pids(), func() { <-time.After(watch) }) > watch/2 {
			return errors.New("the job is busy")
		}
		if c = r.checkpoint(t); c.read != l.records {
			return fmt.Errorf("the job has read %d records, want %d", c.read, l.records)
		}
		return nil
	})
	return c
}

// warmUp runs a query for two laps. A new JVM reaches its steady rate after about 1.5 million events.
func (l *backlog) warmUp(t testing.TB, r racer, q sqlsuite.Query) {
	before := l.sent(t)
	r.start(t, q)
	defer r.stop(t)
	l.awaitSent(t, before+2*l.bytes/laps)
}

// measure runs a query on the backlog. It reports the events per core-second of each lap, and of all laps after the first.
func (l *backlog) measure(b *testing.B, r racer, q sqlsuite.Query) {
	var ends [1 + laps]sample
	ends[0] = l.sample(b, r)
	r.start(b, q)
	defer r.stop(b)
	for lap := int64(1); lap <= laps; lap++ {
		l.awaitSent(b, ends[0].sent+lap*l.bytes/laps)
		ends[lap] = l.sample(b, r)
	}
	counts := l.finish(b, r)
	ends[laps] = l.sample(b, r)
	fetched := float64(ends[laps].sent - ends[0].sent)
	rate := func(from, to sample) float64 {
		return float64(l.events) * float64(to.sent-from.sent) / fetched / (to.used - from.used).Seconds()
	}
	for lap := 1; lap <= laps; lap++ {
		b.ReportMetric(rate(ends[lap-1], ends[lap]), fmt.Sprint("lap-", lap))
	}
	b.ReportMetric(rate(ends[1], ends[laps]), "events/core-s")
	b.ReportMetric(float64(l.events), "events")
	b.ReportMetric(fetched/float64(l.bytes), "fetched/stored")
	b.ReportMetric(raceInterval.Seconds(), "s/checkpoint")
	if !q.Changes {
		b.ReportMetric(float64(counts.written), "rows")
	}
}
