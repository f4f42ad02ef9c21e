// Package keyed holds the replicated keyed state of the memory backend.
//
// A [Store] is a part of a Raft state machine: every node applies the same sequence of calls and holds the same contents. A Store
// reads no clock and no random source, and its results never depend on map iteration order. Bad input is an error and never a
// panic; a call that returns an error has changed nothing.
//
// # Concurrency
//
// A Store has one writer, the goroutine that applies the log. Create, Drop, Apply, Freeze, DropVersion, Restore and Capture may be
// called only by that writer. The other methods only read and may run concurrently with each other, but not with the writer, so the
// caller guards the Store with a sync.RWMutex of its own. A [View] (Capture) and a [Frozen] state are immutable: once obtained,
// they can be read without a lock while the writer continues.
//
// DESIGN.md describes the memory layout, the copy-on-write rules, the snapshot format and the cost of each design decision.
package keyed
