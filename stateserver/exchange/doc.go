// Package exchange moves records between the subtasks of a job. docs/internals/exchange.md has the rules, and DESIGN.md explains how a node
// implements them.
package exchange
