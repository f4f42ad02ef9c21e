// Package state provides the kinds of state that a function can declare: keyed values, lists, maps and accumulators, which live in
// the working copy, and the lists and broadcast maps of a subtask.
package state
