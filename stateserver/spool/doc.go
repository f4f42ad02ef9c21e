// Package spool keeps an attempt's output for EXACTLY_ONCE sinks on the host's disk, until a checkpoint that covers that output has
// completed.
//
// Published units use the same frame format. DESIGN.md describes what is kept for how long, and docs/internals/exactly-once.md explains the
// purpose.
package spool
