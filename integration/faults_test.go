//go:build full

package integration

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// wrongClocks are hours apart, jump with each start and each time they are read.
func wrongClocks() func(harness.Node, *daemon.Config) {
	var starts, reads atomic.Int64
	return func(_ harness.Node, cfg *daemon.Config) {
		skew := time.Duration(starts.Add(1)*7919%48-24) * time.Hour
		cfg.Clock = func() time.Time { return time.Now().Add(skew + time.Duration(reads.Add(1)%2)*3*time.Hour) }
	}
}

func TestClockJumps_NobodyNotices(t *testing.T) {
	scenario.ClockJumps(t, harness.InProcess(t, harness.Options{Tune: wrongClocks()}))
}

func TestClockAhead_SuspendsNoJobEarly(t *testing.T) {
	var ahead atomic.Int64
	tune := func(_ harness.Node, cfg *daemon.Config) {
		skew := time.Duration(ahead.Load())
		cfg.Clock = func() time.Time { return time.Now().Add(skew) }
	}
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: tune})
	scenario.ClockAhead(t, c, func() { ahead.Store(int64(time.Hour)) })
}

func TestHungDisk_AnotherOneLeads(t *testing.T) {
	const node = 1
	var disk sync.RWMutex
	c := harness.InProcess(t, harness.Options{Tune: func(n harness.Node, cfg *daemon.Config) {
		cfg.Raft.LogStoreDeadline = 500 * time.Millisecond
		cfg.Raft.StoreHook = func(op string) {
			if n.Index == node && op == "StoreLogs" {
				disk.RLock()
				defer disk.RUnlock()
			}
		}
	}})
	scenario.HungDisk(t, c, node, disk.Lock, disk.Unlock)
}
