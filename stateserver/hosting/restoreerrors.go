package hosting

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// RestorePatience is how long a node retries a restore that the storage refuses. The cause may go away, for example when a
	// mount appears, a role is renewed or a clock is corrected. After that time the job is suspended, so that the user notices.
	RestorePatience = 5 * time.Minute
	// disposablePatience takes its place if a file is missing, and the job can be rebuilt without its state.
	disposablePatience = 10 * time.Second
	// elsewhereAfter is how long the storage may refuse a restore before this node asks other nodes whether those nodes can see the
	// snapshot.
	elsewhereAfter = 3 * time.Second
	// askWait is the timeout for asking one other node whether it can see the snapshot.
	askWait = time.Second
)

// patience returns how long a restore is retried that the storage refuses with an error.
func (sub *subject) patience(err error) time.Duration {
	if errors.Is(err, storage.ErrNotFound) && sub.isDisposable != nil && sub.isDisposable(sub.spec) {
		return disposablePatience
	}
	return RestorePatience
}

// Elsewhere is the error for an attempt that this node cannot start but another node can.
type Elsewhere struct {
	// Address is the client address of that node.
	Address string
	Err     error
}

// Error implements error.
func (e Elsewhere) Error() string {
	return fmt.Sprintf("this node cannot read the snapshot, but the node at %s can: %s", e.Address, e.Err)
}

// Unwrap returns the reason why this node cannot start the attempt.
func (e Elsewhere) Unwrap() error { return e.Err }

// seenBy returns the address of a voter that can see the files from which an attempt starts, so that the attempt can move there. It
// returns "" if there is no such voter. It also returns "" if the job's restarts are limited, because moving uses up a restart.
func (m *States) seenBy(ctx context.Context, sub *subject) (address string) {
	if !restartsForEver(sub.spec) {
		return ""
	}
	url, mark := firstFile(sub)
	if mark == "" {
		return ""
	}
	for _, member := range m.node.Members() {
		if member.ID == m.node.ID() || !member.Voter || ctx.Err() != nil {
			continue
		}
		client, err := m.node.Peer(member.ID)
		if err != nil {
			continue
		}
		asked, cancel := context.WithTimeout(ctx, askWait)
		r, err := client.CheckDirectory(asked, &internalv1.CheckDirectoryRequest{Url: url, Mark: mark})
		cancel()
		if err != nil || r.Problem != "" {
			continue
		}
		m.node.Read(func(view *coordinator.View, _ *keyed.Store) { address = view.NodeOf(member.ID).GetClientAddress() })
		if address != "" {
			return address
		}
	}
	return ""
}

func restartsForEver(spec *holdfastv1.JobSpec) bool {
	e := spec.GetRestartStrategy().GetExponentialDelay()
	return e != nil && e.AttemptsBeforeResetBackoff == 0
}

// firstFile returns the name of one of the snapshot's files, and the URL of the directory that contains that file.
func firstFile(sub *subject) (url, name string) {
	job, directory, parts := sub.view.DirectoryID, sub.spec.Checkpoint.GetDirectory(), append(slices.Concat(sub.restore.Handles, sub.restore.OperatorState), sub.restore.InFlight)
	switch {
	case sub.origin != nil:
		job, directory = sub.origin.DirectoryID, sub.origin.Spec.Checkpoint.GetDirectory()
		for _, a := range sub.origin.Checkpoint.Acks {
			parts = append(parts, a.Handles...)
		}
	case sub.restore.From != nil:
		return sub.restore.From.From.GetPath(), storage.MetadataName
	}
	for _, h := range parts {
		if h.GetFile() != "" {
			return directory, job + "/" + h.File
		}
	}
	return "", ""
}
