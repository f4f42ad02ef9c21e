// Package coordinator decides what happens to jobs: which process runs which subtask, which checkpoint completes, and when a job or
// subtask restarts.
//
// The coordinator has two halves. [Machine] is the replicated half: a deterministic state machine that every node feeds with the
// same log. Package driver is the leader's half: it watches the machine and the soft state that hosts report, and proposes
// commands. Neither half depends on Raft, gRPC or a clock. The time is passed in as an argument. See DESIGN.md.
package coordinator
