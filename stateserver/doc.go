// Package stateserver assembles one node of a cluster from the subpackages. The node serves workers, users and other nodes, and
// performs the leader's duties while it is the leader.
//
// A node that hosts subtasks acts on its own copy of the replicated state. It reads assignments, barriers and outcomes from that
// copy; the leader never sends these directly. To record something, the node proposes a command and retries until it gets an
// answer. See DESIGN.md.
package stateserver
