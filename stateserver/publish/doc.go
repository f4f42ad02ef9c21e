// Package publish commits the output of completed checkpoints to a [Target], exactly once. It follows the rules of
// docs/internals/exactly-once.md. It sees the log only through the [Sink] interface, and depends on no particular target.
package publish
