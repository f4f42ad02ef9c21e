package kafka

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// Nobody knows where a partition ends whose broker hangs. Of the others it is known, also while nothing is read.
func TestReader_RecentEnds(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, kfake.NumBrokers(2))
	for p := range int32(2) {
		require.NoError(t, b.cluster.MoveTopicPartition(testTopic, p, p))
	}
	var hangs atomic.Bool
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets} {
		b.cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			if hangs.Load() && b.cluster.CurrentNode() == 1 {
				b.cluster.SleepControl(func() { <-t.Context().Done() })
			}
			return nil, nil, false
		})
	}
	b.produce(1, "a")
	r := open(t, b.source(nil), at(0, 0), at(1, 0))
	read(t, r, 1)
	ends := func() string { return fmt.Sprint(r.(source.EndWatcher).RecentEnds(nil, time.Time{})) }
	expect := func(want string) {
		t.Helper()
		await.Until(t, patience, "the ends "+want, func() bool { return ends() == want }, ends)
	}
	expect("[0 1]")
	if got := fmt.Sprint(r.(source.EndWatcher).RecentEnds(nil, time.Now().Add(time.Hour))); got != "[-1 -1]" {
		t.Errorf("the ends of an hour from now are %s", got)
	}
	hangs.Store(true)
	b.produce(0, "b", "c")
	expect("[2 -1]")
	require.NoError(t, b.cluster.MoveTopicPartition(testTopic, 1, 0))
	expect("[2 1]")
}
