package raftstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
)

// Class says what an error means for the command that was proposed.
type Class int

const (
	// Unknown means that the command may have been applied, or may still be. Send the command again with the same id. Unknown is
	// the zero value because it is the only safe guess.
	Unknown Class = iota
	// NotApplied means that the command did not enter the log, and never will unless it is sent again.
	NotApplied
	// Final means that the command was applied, and its result is the answer.
	Final
)

// String returns the name of the class as used in the documentation.
func (c Class) String() string {
	switch c {
	case NotApplied:
		return "not applied"
	case Final:
		return "final"
	default:
		return "unknown"
	}
}

// These are the errors of a proposal. Match them with errors.Is, and call [Outcome] to get the class. Only ErrShutdown can have two
// different classes.
var (
	// ErrNotLeader means that this node is not the leader. The command was not applied. See [Node.Leader].
	ErrNotLeader = errors.New("raftstore: node is not the leader")
	// ErrCommandTooLarge means that the payload exceeds [MaxRarePayload]. The command was not applied.
	ErrCommandTooLarge = errors.New("raftstore: command is too large")
	// ErrInvalidCommand means that the command type is zero. The command was not applied.
	ErrInvalidCommand = errors.New("raftstore: command type must not be zero")
	// ErrOverloaded means that too many proposals are undecided. The command was not applied.
	ErrOverloaded = errors.New("raftstore: too many undecided proposals")
	// ErrShutdown means that the node is closing. If the proposal was still in the node's own queue, it was not applied. Otherwise
	// the outcome is unknown.
	ErrShutdown = errors.New("raftstore: node is shut down")
	// ErrLeadershipLost means that leadership ended before the entry was known to be committed. The outcome is unknown.
	ErrLeadershipLost = errors.New("raftstore: leadership lost while committing")
	// ErrTimeout means that the context ended first, so the outcome is unknown.
	ErrTimeout = errors.New("raftstore: timed out waiting for the outcome")
	// ErrAborted means that Raft abandoned the entry for a reason that no other error covers. The outcome is unknown.
	ErrAborted = errors.New("raftstore: proposal aborted")
	// ErrHalted means that the node stopped applying entries because continuing was not safe. The outcome is unknown. The reason
	// was passed to Config.Exit.
	ErrHalted = errors.New("raftstore: node is halted")
)

// Errors of a data directory and of joining a cluster.
var (
	// ErrDataDirLocked: another process uses the data directory.
	ErrDataDirLocked = errors.New("raftstore: data directory is in use by another process")
	// ErrDataDirFormat: the directory was written by a newer version, or is not
	// a data directory at all.
	ErrDataDirFormat = errors.New("raftstore: data directory format is not supported")
	// ErrDataDirCorrupt: the directory cannot be used as it is.
	ErrDataDirCorrupt = errors.New("raftstore: data directory is damaged")
	// ErrWrongCluster: the peer, data directory or snapshot belongs to another
	// cluster.
	ErrWrongCluster = errors.New("raftstore: belongs to another cluster")
	// ErrWrongNode: a node other than the expected one answers at an address. A wiped node at an old address counts as a new
	// member.
	ErrWrongNode = errors.New("raftstore: another node answers at this address")
	// ErrInitialClusterMismatch: two nodes were started with different lists of
	// initial members.
	ErrInitialClusterMismatch = errors.New("raftstore: initial member lists disagree")
	// ErrNotMember: the cluster exists already and this node is not part of it.
	ErrNotMember = errors.New("raftstore: node is not a member of the cluster")
	// ErrClusterVersion: this node, or one that is to be added, does not support
	// the version that the cluster has committed.
	ErrClusterVersion = coordinator.ErrClusterVersion
	// ErrRemoved: the node was removed from its cluster and cannot come back with
	// this data directory.
	ErrRemoved = errors.New("raftstore: node was removed from the cluster")
	// ErrReplaced: a recovery has replaced the node's cluster, so the node cannot come back with this data directory.
	ErrReplaced = errors.New("raftstore: the cluster was replaced")
	// ErrHasMajority: the cluster needs no recovery.
	ErrHasMajority = errors.New("raftstore: the cluster has a majority")
	// ErrPeerUnreachable: nothing answers at a peer address, or the program that answers is not a Holdfast node.
	ErrPeerUnreachable = errors.New("raftstore: no node answers at this peer address")
	// ErrDirNotEmpty: the directory is not empty, but a snapshot can be restored only into a new directory.
	ErrDirNotEmpty = errors.New("raftstore: data directory is not empty")
	// ErrRole: a voter cannot become an agent, nor an agent a voter.
	ErrRole = errors.New("raftstore: an agent is never a voter")
	// ErrNameTaken: a running member already uses the name, the address or the id of a new agent.
	ErrNameTaken = errors.New("raftstore: another member has this name, address or id")
	// ErrUnknownMember: no member has this id.
	ErrUnknownMember = errors.New("raftstore: no such member")
	// ErrBadSnapshot: a snapshot is damaged, cut short or of an unknown format.
	ErrBadSnapshot = errors.New("raftstore: snapshot is damaged")
	// ErrBadCommand: an entry of the log has no valid envelope.
	ErrBadCommand = errors.New("raftstore: log entry is damaged")
	// ErrHandshake: a peer connection began with an invalid handshake.
	ErrHandshake = errors.New("raftstore: bad handshake")
	// ErrWrongCertificate: a node presents a certificate that is not its own.
	ErrWrongCertificate = errors.New("raftstore: wrong certificate")
)

// newMember is the advice that errors give for a data directory that can no longer be used.
const newMember = "if other members have the data, remove this one, empty the directory and add it as a new member; otherwise restore a copy of the directory"

// `damaged` wraps `found` in ErrDataDirCorrupt, and adds advice on how to recover.
func damaged(found error) error {
	return fmt.Errorf("%w: %w: %s", ErrDataDirCorrupt, found, newMember)
}

// `classified` attaches a class to an error whose sentinel does not determine the class.
type classified struct {
	class Class
	err   error
}

func (c *classified) Error() string { return c.err.Error() }
func (c *classified) Unwrap() error { return c.err }

// withClass wraps err so that Outcome reports the given class.
func withClass(class Class, err error) error { return &classified{class: class, err: err} }

// Outcome reports what err, as returned by [Future.Wait] or [Node.Barrier],
// means for the command. A nil error is final. An error that this package does
// not know is Unknown.
func Outcome(err error) Class {
	if err == nil {
		return Final
	}
	var c *classified
	if errors.As(err, &c) {
		return c.class
	}
	for _, s := range []error{ErrNotLeader, ErrCommandTooLarge, ErrInvalidCommand, ErrOverloaded} {
		if errors.Is(err, s) {
			return NotApplied
		}
	}
	return Unknown
}

// timeoutError returns an error that says what was being awaited when ctx ended. The error matches both ErrTimeout and the
// context's error.
func timeoutError(ctx context.Context, awaited string) error {
	return fmt.Errorf("%w: %s: %w", ErrTimeout, awaited, context.Cause(ctx))
}
