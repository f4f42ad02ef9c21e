// Package rounds runs the chains of a program in the simple mode, whose functions are a network round trip away. Each function,
// window and join has a queue, and a round empties the queues in order. stateserver/runner implements [Instance] with calls to the
// program; that package's DESIGN.md explains rounds.
package rounds
