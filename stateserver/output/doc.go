// Package output handles the output of EXACTLY_ONCE sinks. It spools each attempt's output on this host, uploads that output as
// units of a checkpoint, and runs the publishers that commit the units of completed checkpoints. docs/internals/exactly-once.md has the
// rules.
package output
