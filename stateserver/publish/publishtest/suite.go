package publishtest

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
)

// Rig is a Kafka cluster for tests.
type Rig struct {
	Servers string
	// Topic creates a topic with the given number of partitions.
	Topic func(t testing.TB, partitions int32) string
}

var logs atomic.Int64

// Log creates a Log with a new sink ID. It creates one topic for each given partition count.
func (r Rig) Log(t testing.TB, partitions ...int32) *Log {
	t.Helper()
	var topics []string
	for _, n := range partitions {
		topics = append(topics, r.Topic(t, n))
	}
	return NewLog(fmt.Sprintf("%s-%d/op/0", strings.ReplaceAll(topics[0], "/", "-"), logs.Add(1)), topics...)
}

// Run runs the scenarios.
func Run(t *testing.T, r Rig) {
	t.Run("InOrder", r.inOrder)
	t.Run("Backlog", r.backlog)
	t.Run("Fields", r.fields)
	t.Run("Codecs", r.codecs)
	t.Run("Large", r.large)
	t.Run("BatchTooLarge", r.batchTooLarge)
	t.Run("MarkerGone", r.markerGone)
	t.Run("MarkerGoneAndLagging", r.markerGoneAndLagging)
	t.Run("MarkersOfSubtasks", r.markersOfSubtasks)
	t.Run("ForeignMarker", r.foreignMarker)
	t.Run("Unstable", r.unstable)
	t.Run("EpochFirst", r.epochFirst)
	t.Run("Heirs", r.heirs)
	t.Run("Expired", r.expired)
	t.Run("Fight", r.fight)
	t.Run("CrashPoints", func(t *testing.T) {
		for _, p := range ofPublishers() {
			t.Run(string(p), func(t *testing.T) {
				t.Parallel()
				t.Run("Kill", func(t *testing.T) { t.Parallel(); r.crash(t, p, Order{Point: p}, false) })
				t.Run("Zombie", func(t *testing.T) { t.Parallel(); r.crash(t, p, Order{Point: p, Pauses: true}, false) })
				t.Run("DeafZombie", func(t *testing.T) { t.Parallel(); r.crash(t, p, Order{Point: p, Pauses: true}, true) })
			})
		}
	})
}

// inOrder publishes empty units, and units of several batches, to several partitions and topics.
func (r Rig) inOrder(t *testing.T) {
	l := r.Log(t, 3, 1)
	p := Start(t, r.Servers, l, l.Assign(), Order{})
	l.Complete(t, Batch("a", 100, 10), To(Batch("b", 10, 10), 1))
	l.Complete(t)
	l.Complete(t, Batch("c", 1, 10))
	l.AwaitPublished(t, 3)
	l.Complete(t, Batch("d", 5, 0))
	l.AwaitPublished(t, 4)
	CheckOnce(t, r.Servers, l.Values(t, 1, 4), l.Topics...)
	if ended, err := p.Ended(); ended {
		t.Errorf("the publisher has ended: %v", err)
	}
	if n := len(l.Problems()); n > 0 {
		t.Errorf("%d problems were recorded: %v", n, l.Problems())
	}
}

// `backlog` checks that waiting units are published in few transactions. A unit that cannot be published is named in the problem,
// and does not delay earlier units.
func (r Rig) backlog(t *testing.T) {
	l := r.Log(t, 3)
	const units, damaged = 60, 40
	for i := range units {
		l.Complete(t, Batch(fmt.Sprint(i), i%3, 10))
	}
	flip := func(raw []byte) []byte { raw[len(raw)/2] ^= 1; return raw }
	l.Damage(damaged, flip)
	Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, damaged-1)
	await.Until(t, Patience, "the damaged unit to be told", func() bool {
		return strings.Contains(l.State().Problem.GetMessage(), fmt.Sprint("checkpoint ", damaged))
	})
	l.Damage(damaged, flip)
	l.AwaitPublished(t, units)
	CheckOnce(t, r.Servers, l.Values(t, 1, units), l.Topics...)
	if n := len(l.Recorded()); n > units/3 {
		t.Errorf("%d units were published in %d steps: %v", units, n, l.Recorded())
	}
}
