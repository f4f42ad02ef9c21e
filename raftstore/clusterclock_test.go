package raftstore

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

func TestClusterClock_ContinuesTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c clusterClock
		wants := func(when string, ms int64) {
			t.Helper()
			if got := c.nowMs(); got != ms {
				t.Errorf("%s the clock shows %d, want %d", when, got, ms)
			}
		}
		c.observe(1000)
		time.Sleep(time.Hour)
		wants("after a quiet hour", 3_601_000)
		c.observe(3_600_900)
		wants("after a reading whose commit took a moment", 3_601_000)
		c.observe(3_700_000)
		wants("after a later reading", 3_700_000)
		time.Sleep(time.Hour)
		c.observe(3_700_500)
		wants("under a leader that has restarted, and so has missed the hour", 3_700_500)
	})
}

func TestClusterClock_StampsAllButFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c clusterClock
		c.observe(1000)
		for want, command := range map[int64]*internalv1.Command{
			0:    {Command: &internalv1.Command_Flush{Flush: &internalv1.Flush{Seq: 1}}},
			1000: {Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: 1}}},
		} {
			data, err := proto.Marshal(command)
			require.NoError(t, err)
			got := &internalv1.Command{}
			require.NoError(t, proto.Unmarshal(c.stamped(data), got))
			command.ClockMs = want
			if !proto.Equal(got, command) {
				t.Errorf("the log gets %v, want %v", got, command)
			}
		}
	})
}
