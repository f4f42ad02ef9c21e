package kafka_test

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// E16: a publisher has committed to the first topic, and died before it could say so. Whoever publishes to another topic of the same
// brokers finds its marker, and goes on behind it; so does the one after that, when the topic changes back.
func TestRedirect_FindsTheMarker(t *testing.T) {
	r, _ := fake(t)
	l := r.Log(t, 1)
	first, second := l.Topics[0], r.Topic(t, 1)
	l.Complete(t, publishtest.Batch("a", 5, 10))
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{Point: crashpoint.CommitAnswered}).Reached()
	to := func(topic, before string) {
		l.Topics = []string{topic}
		l.Change(func(s *publish.Sequence) { s.MarkerTopics = []string{before} })
		publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	}
	to(second, first)
	l.Complete(t, publishtest.Batch("b", 5, 10))
	l.AwaitPublished(t, 2)
	to(first, second)
	l.Complete(t, publishtest.Batch("c", 5, 10))
	l.AwaitPublished(t, 3)
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 3), first, second)
	if n := len(l.Problems()); n > 0 {
		t.Errorf("%d problems were recorded: %v", n, l.Problems())
	}
}
