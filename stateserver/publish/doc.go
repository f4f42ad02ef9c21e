// Package publish commits the output of completed checkpoints to a [Target], exactly once. It follows the rules of docs/exactly-once.md, and
// knows neither the log, which it sees as a [Sink], nor any particular target.
package publish
