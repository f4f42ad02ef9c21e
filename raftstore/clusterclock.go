package raftstore

import (
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// clusterClock is this node's estimate of the cluster's clock (coordinator/DESIGN.md, "Timers"). It continues the newest reading in the
// log with the node's monotonic clock, so a new leader goes on from where the old one was. It is safe for concurrent use.
type clusterClock struct {
	mu sync.Mutex
	// The clock showed readingMs at the moment `at`, which is zero before the first reading.
	readingMs int64
	at        time.Time
}

// clockLead is how far the estimate may be ahead of a reading that is being applied. A reading is always as old as its commit took, and a
// leader that went back to each of its own would lose that time again and again.
const clockLead = 5 * time.Second

// observe adjusts the estimate to a reading from the log, unless that is 0.
func (c *clusterClock) observe(readingMs int64) {
	if readingMs == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	lead := c.readingMs + time.Since(c.at).Milliseconds() - readingMs
	if c.at.IsZero() || lead < 0 || lead > clockLead.Milliseconds() {
		c.readingMs, c.at = readingMs, time.Now()
	}
}

// nowMs returns the estimate. The first leader starts the clock at its wall clock, which suits the times that earlier versions have stored.
func (c *clusterClock) nowMs() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at.IsZero() {
		c.at = time.Now()
		c.readingMs = c.at.UnixMilli()
	}
	return c.readingMs + time.Since(c.at).Milliseconds()
}

var (
	commandFields = (&internalv1.Command{}).ProtoReflect().Descriptor().Fields()
	clockField    = commandFields.ByName("clock_ms").Number()
	flushField    = commandFields.ByName("flush").Number()
)

// `stamped` returns a marshalled command with a reading of the clock. Flushes and large commands are returned as they are, because no rule
// measures their time, and they would have to be copied.
func (c *clusterClock) stamped(command []byte) []byte {
	if first, _, _ := protowire.ConsumeTag(command); first == flushField || len(command) > MaxPayload/2 {
		return command
	}
	command = protowire.AppendTag(slices.Clip(command), clockField, protowire.VarintType)
	return protowire.AppendVarint(command, uint64(c.nowMs()))
}
