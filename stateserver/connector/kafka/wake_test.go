package kafka_test

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// A coordinator of Kafka 4 that missed what was replicated while it loaded reads no stable offsets
// until something is written to its partition, as the end of a transaction with the group is.
func TestWake_CoordinatorThatSleeps(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	l.Complete(t, publishtest.Batch("a", 20, 20))
	var added, awake atomic.Bool
	c.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if awake.Load() {
			return nil, nil, false
		}
		c.KeepControl()
		resp := req.(*kmsg.OffsetFetchRequest).ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.ErrorCode = kerr.NotCoordinator.Code
		return resp, nil, true
	})
	c.ControlKey(int16(kmsg.AddOffsetsToTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
		added.Store(true)
		return nil, nil, false
	})
	c.ControlKey(int16(kmsg.InitProducerID), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		awake.Store(added.Load())
		return nil, nil, false
	})
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitPublished(t, 1)
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}
