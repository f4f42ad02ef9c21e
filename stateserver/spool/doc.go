// Package spool keeps on a host's disk what an attempt emits for sinks of the
// guarantee EXACTLY_ONCE, until a checkpoint with it is completed.
//
// The format of its frames is also that of the units which are published. DESIGN.md
// says what is kept for how long, and docs/exactly-once.md what it is for.
package spool
