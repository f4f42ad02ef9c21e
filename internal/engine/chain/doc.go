// Package chain holds the graph of a job and runs its operators. A program builds a [Graph] of [Node]s that [Stream]s connect. For each
// attempt of a subtask, a [Builder] turns one chain of that graph into a [Task], which package slot feeds with records and timers.
//
// The package also decides what happens to records that fail ([Guard]). See ../DESIGN.md.
package chain
