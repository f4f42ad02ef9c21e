//go:build full

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// publishRig returns a broker as the suite of publishers takes it.
func (b *broker) publishRig() publishtest.Rig {
	return publishtest.Rig{Servers: b.address, Topic: func(t testing.TB, partitions int32) string {
		t.Helper()
		return b.topic(partitions)
	}}
}

// TestPublish_Suite lets publishers die and stand still at every point of a transaction of
// the real Kafka (E7 to E13, E15).
func TestPublish_Suite(t *testing.T) {
	publishtest.Run(t, sharedBroker(t).publishRig())
}

// TestPublish_BrokerKill kills the only broker while a unit is on its way, and while a
// commit is (E11). Units are published when it is back, each once.
func TestPublish_BrokerKill(t *testing.T) {
	b := ownBroker(t)
	b.start()
	r := b.publishRig()
	l := r.Log(t, 3)
	sink := l.Assign()
	p := publishtest.Start(t, r.Servers, l, sink, publishtest.Order{})
	l.Complete(t, publishtest.Batch("before", 100, 100))
	l.AwaitPublished(t, 1)
	for i, point := range []crashpoint.Point{crashpoint.Producing, crashpoint.CommitSent} {
		p.Stop()
		p = publishtest.Start(t, r.Servers, l, sink, publishtest.Order{Point: point, Pauses: true})
		n := uint64(2 + 2*i)
		l.Complete(t, publishtest.Batch(string(point), 1000, 100))
		p.Reached()
		b.kill()
		l.Complete(t, publishtest.Batch(string(point)+"+", 10, 100))
		p.Release()
		l.AwaitProblem(t, "cannot publish to ")
		b.start()
		l.AwaitPublished(t, n+1)
		await.Until(t, publishtest.Patience, "the end of the problem, since the broker is back", func() bool { return l.State().Problem == nil })
	}
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 5), l.Topics...)
}

// TestPublish_RecordIsRefused: the brokers say which record of a batch they do not take, and by which setting. A person gives it
// up, and sends what follows to another topic: each record is there once.
func TestPublish_RecordIsRefused(t *testing.T) {
	r := sharedBroker(t).publishRig()
	l := r.Log(t, 1)
	first, second := l.Topics[0], r.Topic(t, 1)
	b := publishtest.Batch("a", 6, 10)
	b.TimestampsMs[3] = time.Now().Add(24 * time.Hour).UnixMilli()
	l.Complete(t, b)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitProblem(t, "does not take record 4 of the output of checkpoint 1, for partition 0: its timestamp is ")
	l.AwaitProblem(t, "raise the topic's message.timestamp.after.max.ms, which is 3600000")
	l.Discard(1, 4)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{Point: crashpoint.CommitAnswered}).Reached()
	l.Topics = []string{second}
	l.Change(func(s *publish.Sequence) { s.MarkerTopics = []string{first} })
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.Complete(t, publishtest.Batch("b", 5, 10))
	l.AwaitPublished(t, 2)
	values := slices.DeleteFunc(l.Values(t, 1, 2), func(v string) bool { return strings.HasPrefix(v, "a/3") })
	publishtest.CheckOnce(t, r.Servers, values, first, second)
}
