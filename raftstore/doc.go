// Package raftstore is the replicated log of Holdfast: it turns a set of
// processes into one Raft group and feeds the committed commands to a
// [StateMachine].
//
// A [Node] owns everything about consensus (the log, elections, snapshots, membership, the peer port, the data directory). Only the
// state machine interprets commands, and the state machine knows nothing about Raft.
//
// DESIGN.md describes the formats byte by byte, the path of a proposal, and the design decisions with their costs.
package raftstore
