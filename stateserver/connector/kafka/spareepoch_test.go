package kafka_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// E8: the epoch is taken and the marker read before there is a unit, so that the unit is
// published also while neither can be done.
func TestAhead_UnitWaitsForNeither(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	p := publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	for id := 1; id <= 3; id++ {
		awaitAhead(t, p, id)
		var refuses atomic.Bool
		refuses.Store(true)
		for _, key := range []kmsg.Key{kmsg.InitProducerID, kmsg.OffsetFetch} {
			c.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
				if !refuses.Load() {
					return nil, nil, false
				}
				c.KeepControl()
				return nil, errors.New("the connection is gone"), true
			})
		}
		l.Complete(t, publishtest.Batch(fmt.Sprint(id), 20, 20))
		l.AwaitPublished(t, uint64(id))
		refuses.Store(false)
	}
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 3), l.Topics...)
}

// awaitAhead waits until a marker is read ahead of the n-th unit: one is read for the
// beginning, too.
func awaitAhead(t *testing.T, p *publishtest.Publisher, n int) {
	t.Helper()
	await.Until(t, publishtest.Patience, "a marker that is read ahead", func() bool { return p.Met(crashpoint.MarkerRead) > n })
}

// E8, E11: another publisher has taken a newer epoch, and has published, while one holds
// what it has prepared. It finds out with its first request.
func TestAhead_IsFenced(t *testing.T) {
	r, _ := fake(t)
	l := r.Log(t, 1)
	first := l.Assign()
	// It sees the second unit, and has done nothing yet.
	a := publishtest.Start(t, r.Servers, l, first, publishtest.Order{Point: crashpoint.UnitCompleted, Nth: 2, Pauses: true})
	awaitAhead(t, a, 1)
	l.Complete(t, publishtest.Batch("a", 20, 20))
	awaitAhead(t, a, 2)
	l.Complete(t, publishtest.Batch("b", 20, 20))
	a.Reached()
	first.Deafen(true)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitPublished(t, 2)
	a.Release()
	l.Complete(t, publishtest.Batch("c", 20, 20))
	l.AwaitPublished(t, 3)
	first.Deafen(false)
	if err := a.Wait(); err != nil {
		t.Errorf("the zombie ended with %v", err)
	}
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 3), l.Topics...)
}

// E7: the marker does not wait for the answers of the records, and the commit waits for
// both.
func TestAhead_MarkerBesideRecords(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	p := publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	awaitAhead(t, p, 1)
	marked, answered := make(chan struct{}), atomic.Bool{}
	c.ControlKey(int16(kmsg.TxnOffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
		close(marked)
		return nil, nil, false
	})
	c.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.SleepControl(func() {
			select {
			case <-marked:
			case <-time.After(publishtest.Patience):
				t.Error("the marker waits for the records")
			}
		})
		answered.Store(true)
		return nil, nil, false
	})
	c.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
		if !answered.Load() {
			t.Error("the commit is sent before the records are answered")
		}
		return nil, nil, false
	})
	l.Complete(t, publishtest.Batch("a", 20, 20))
	l.AwaitPublished(t, 1)
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}
