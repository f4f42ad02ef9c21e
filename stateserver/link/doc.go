// Package link connects a node to the others. It forwards commands and leader-only calls to the leader, keeps the connections
// between nodes, and provides the time that goes into the log.
package link
