package raftstore

import "io"

// Entry is one committed command as the state machine sees it. The envelope
// is already checked and stripped.
type Entry struct {
	// Index is the entry's position in the Raft log. Indexes increase but may have gaps, because Raft's internal entries are not
	// passed on.
	Index uint64
	// Term is the Raft term in which the entry was proposed.
	Term uint64
	// Type identifies the kind of command in Payload. Zero is never used.
	Type uint32
	// Payload is the command, at most [MaxRarePayload] bytes. The payload must not be changed, and must be copied if it is needed
	// after ApplyBatch returns.
	Payload []byte
}

// StateMachine is what the log is applied to. ApplyBatch, Snapshot and Restore are called from one goroutine at a time; only
// [View.Write] runs concurrently with these methods.
type StateMachine interface {
	// ApplyBatch applies entries in order and returns one result for each,
	// which [Future.Wait] hands to the proposer on the leader.
	//
	// # Consistency
	//
	// It must be deterministic: the same entries give the same state and the same results on every node. It must not depend on a
	// clock, randomness, map iteration order or I/O.
	//
	// # Errors
	//
	// A command that cannot be carried out must produce a result, never a panic. An error return halts the node, and is meant for
	// an unknown command type or a broken invariant, where continuing would make this copy differ from the others.
	ApplyBatch(entries []Entry) ([]any, error)

	// Snapshot captures an immutable view of the state.
	//
	// # Consistency
	//
	// The view holds what was applied when Snapshot was called, no matter how long the view lives. Snapshot takes O(key groups)
	// time, since nothing is applied meanwhile; the bytes are written later by [View.Write].
	//
	// # Errors
	//
	// If Snapshot returns an error, this snapshot is skipped. The log is kept, and Raft tries again later.
	Snapshot() (View, error)

	// Restore replaces the state with the one in r, which holds the output of an earlier [View.Write].
	//
	// # Consistency
	//
	// Restore builds the new state separately, and switches to the new state only after r has returned io.EOF. The reader r returns
	// a different error if the stream is cut short or damaged.
	//
	// # Errors
	//
	// On any error the old state stays as it was.
	Restore(r io.Reader) error
}

// Versioned is a state machine that knows the committed cluster version. The node stores the highest version on disk, and reports
// that version to peers.
type Versioned interface {
	// ClusterVersion returns the version as of the entries applied so far. The version never decreases.
	ClusterVersion() uint32
}

// View is an immutable view of the state, taken by [StateMachine.Snapshot].
type View interface {
	// Write streams the view. It runs concurrently with ApplyBatch. The bytes are the state machine's own format; the node adds a
	// header and checksums. An error abandons the snapshot.
	Write(w io.Writer) error
	// Release is called exactly once, whether or not Write was called.
	Release()
}
