package publishtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// `with` repeats an admin request until it succeeds.
func (r Rig) with(t testing.TB, what string, f func(context.Context, *kgo.Client) error) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(r.Servers, ",")...), kgo.MaxVersions(kversion.V3_9_0())) // topics by name
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	await.Until(t, Patience, what, func() bool {
		next := f(ctx, client)
		if ctx.Err() == nil {
			err = next // keep the real error, not the timeout
		}
		return next == nil
	}, func() string { return fmt.Sprint(err) })
}

// deleteMarker deletes a sink's consumer group, as the brokers do when the group's retention expires.
func (r Rig) deleteMarker(t testing.TB, id string) {
	t.Helper()
	r.with(t, "the end of the group "+id, func(ctx context.Context, client *kgo.Client) error {
		req := kmsg.NewPtrDeleteGroupsRequest()
		req.Groups = []string{id}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		return nil
	})
}

// commitOffset commits an offset to a sink's consumer group, as any consumer might.
func (r Rig) commitOffset(t testing.TB, id, topic string, offset int64, metadata string) {
	t.Helper()
	r.with(t, "an offset of the group "+id, func(ctx context.Context, client *kgo.Client) error {
		part := kmsg.NewOffsetCommitRequestTopicPartition()
		part.Offset, part.Metadata = offset, kmsg.StringPtr(metadata)
		top := kmsg.NewOffsetCommitRequestTopic()
		top.Topic, top.Partitions = topic, append(top.Partitions, part)
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.Topics = id, append(req.Topics, top)
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// markerGone deletes the marker after a commit, before the log records that commit (E13). The outcome is then unknown, and the user
// decides.
func (r Rig) markerGone(t *testing.T) {
	for _, c := range []struct {
		name      string
		at        crashpoint.Point
		published bool
	}{{"InTheTopic", crashpoint.CommitAnswered, true}, {"NotInTheTopic", crashpoint.OffsetsSent, false}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := r.Log(t, 2)
			l.Complete(t, Batch("a", 20, 20))
			a := Start(t, r.Servers, l, l.Assign(), Order{Point: c.at})
			a.Reached()
			a.Stop()
			r.deleteMarker(t, l.ID)
			Start(t, r.Servers, l, l.Assign(), Order{})
			await.Until(t, Patience, "a question", func() bool {
				s := l.State()
				return strings.Contains(s.Problem.GetMessage(), "holdfast sink resolve") || s.Published > 0
			})
			if n := l.State().Published; n > 0 {
				CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
				t.Fatalf("E13: %d is published without a person's answer", n)
			}
			l.Complete(t, Batch("b", 20, 20))
			l.Resolve(c.published)
			if c.published { // the answer does not cover a unit that completed after the question
				l.Complete(t, Batch("c", 20, 20))
			}
			p := Start(t, r.Servers, l, l.Assign(), Order{})
			await.Until(t, Patience, "the rest", func() bool { return len(l.State().Units) == 0 && l.State().Resolved == nil })
			p.Stop()
			want := l.Values(t, 1, 2)
			if c.published {
				want = append(l.Values(t, 1, 1), l.Values(t, 3, 3)...)
			}
			CheckOnce(t, r.Servers, want, l.Topics...)
		})
	}
}

// markerGoneAndLagging makes a stale node believe that everything is published. The leader's answer, obtained after the epoch was
// taken, must take precedence (E13).
func (r Rig) markerGoneAndLagging(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 1)
	l.Complete(t, Batch("a", 20, 20))
	first := l.Assign()
	a := Start(t, r.Servers, l, first, Order{Point: crashpoint.CommitAnswered, Nth: 2})
	l.AwaitPublished(t, 1)
	first.Trust() // otherwise the next assignment would end the first publisher
	second := l.Assign()
	second.Lag()
	l.Complete(t, Batch("b", 20, 20))
	a.Reached()
	a.Stop()
	r.deleteMarker(t, l.ID)
	b := Start(t, r.Servers, l, second, Order{})
	await.Until(t, Patience, "a question", func() bool { return asks(l) || b.Met(crashpoint.CommitSent) > 0 })
	second.CatchUp()
	l.Change(func(*publish.Sequence) {})
	await.Until(t, Patience, "a question", func() bool { return asks(l) || l.State().Published > 1 })
	if n := l.State().Published; n > 1 {
		CheckOnce(t, r.Servers, l.Values(t, 1, 2), l.Topics...)
		t.Fatalf("E13: %d is published without a person's answer", n)
	}
	CheckOnce(t, r.Servers, l.Values(t, 1, 2), l.Topics...)
}

func asks(l *Log) bool {
	return strings.Contains(l.State().Problem.GetMessage(), "holdfast sink resolve")
}

// markersOfSubtasks checks that two subtasks of one operator have separate markers.
func (r Rig) markersOfSubtasks(t *testing.T) {
	t.Parallel()
	a := r.Log(t, 2)
	b := NewLog(strings.TrimSuffix(a.ID, "0")+"1", a.Topics...)
	for round := range uint64(3) {
		for _, l := range []*Log{a, b} { // alternate, so that each publisher reads its marker after the other's commit
			l.Complete(t, Batch(fmt.Sprint(l.ID, round), 10, 10))
			p := Start(t, r.Servers, l, l.Assign(), Order{})
			await.Until(t, Patience, "its publisher", func() bool { return l.State().Published > round || asks(l) })
			p.Stop()
			if asks(l) {
				t.Fatalf("one marker for two sinks: %v", l.Problems())
			}
		}
	}
	checkOnce(t, r.Servers, [][]string{a.Values(t, 1, 3), b.Values(t, 1, 3)}, a.Topics...)
}

// foreignMarker makes another client commit offsets to the sink's consumer group. The publisher must not guess what those offsets
// mean (E10).
func (r Rig) foreignMarker(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 1)
	l.Complete(t, Batch("a", 20, 20))
	a := Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, 1)
	a.Stop()
	r.commitOffset(t, l.ID, l.Topics[0], 0, "")
	l.Complete(t, Batch("b", 20, 20))
	b := Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitProblem(t, "holdfast sink resolve")
	b.Stop()
	l.Resolve(false)
	Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, 2)
	CheckOnce(t, r.Servers, l.Values(t, 1, 2), l.Topics...)
}

// `unstable` pauses a zombie publisher that holds a newer epoch and has written the marker in its open transaction. The brokers
// would keep that transaction open for 15 minutes (E9).
func (r Rig) unstable(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 1)
	opener := Start(t, r.Servers, l, l.Assign(), Order{Point: crashpoint.OpenedRecorded})
	opener.Reached()
	zombie := l.Assign()
	l.Complete(t, Batch("a", 20, 20))
	zombie.Deafen(true)
	a := Start(t, r.Servers, l, l.Assign(), Order{Point: crashpoint.ProducerInitialized, Pauses: true})
	a.Reached()
	z := Start(t, r.Servers, l, zombie, Order{Point: crashpoint.OffsetsSent, Pauses: true}, "transaction.timeout.ms", "900000")
	z.Reached()
	began := time.Now()
	a.Release()
	l.AwaitPublished(t, 1)
	t.Logf("E9: published %s after the zombie stood still", time.Since(began).Round(time.Millisecond))
	z.Release()
	CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}

// epochFirst pauses a zombie publisher after it has read the marker, while another publisher commits. epochFirst checks that a
// publisher takes its epoch before reading the marker; otherwise the zombie would publish the same units again (E8).
func (r Rig) epochFirst(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 1)
	opener := Start(t, r.Servers, l, l.Assign(), Order{Point: crashpoint.OpenedRecorded})
	opener.Reached()
	l.Complete(t, Batch("a", 20, 20))
	zombie := Start(t, r.Servers, l, l.Assign(), Order{Point: crashpoint.MarkerRead, Pauses: true})
	zombie.Reached()
	Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, 1)
	zombie.Release()
	if err := zombie.Wait(); err != nil {
		t.Errorf("the zombie ended with %v", err)
	}
	CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}

// `heirs` lets a restored job take over the sinks while a fork of the job publishes the same units. A second restored job then
// finds that the sinks are already closed at the Border that both restored jobs share.
func (r Rig) heirs(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 2)
	for _, name := range []string{"a", "b"} {
		l.Complete(t, Batch(name, 20, 20))
	}
	opener := Start(t, r.Servers, l, l.Assign(), Order{Point: crashpoint.OpenedRecorded})
	opener.Reached()
	fork, heir, second := l.Heir(false), l.Heir(true), l.Heir(true)
	forked := Start(t, r.Servers, fork, fork.Assign(), Order{})
	Start(t, r.Servers, l, l.Assign(), Order{})
	if err := forked.Wait(); err != nil || !fork.Finished() {
		t.Errorf("the fork ended with %v, finished: %v", err, fork.Finished())
	}
	l.AwaitPublished(t, 2)
	for _, h := range []*Log{heir, second} {
		p := Start(t, r.Servers, h, h.Assign(), Order{})
		if err := p.Wait(); err != nil || !h.Finished() {
			t.Errorf("the heir ended with %v, finished: %v", err, h.Finished())
		}
	}
	l.Complete(t, Batch("c", 20, 20))
	l.AwaitProblem(t, "closed")
	l.End()
	p := Start(t, r.Servers, l, l.Assign(), Order{})
	if err := p.Wait(); err != nil || !l.Finished() {
		t.Errorf("the sink of the job that is over ended with %v, finished: %v", err, l.Finished())
	}
	CheckOnce(t, r.Servers, l.Values(t, 1, 2), l.Topics...)
}
