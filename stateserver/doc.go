// Package stateserver assembles one node of a cluster from the packages below it. The node serves workers, users and other nodes,
// and performs the leader's duties while it is the leader.
//
// A host acts on the replicated state of its own node. It reads assignments, barriers and outcomes there; the leader never sends
// them. To record something, it proposes a command until it gets an answer. See DESIGN.md.
package stateserver
