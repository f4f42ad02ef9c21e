package runner

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// leaveAfter is how long a session continues after the node has told one of its slots to move to another node. The delay lets the
// program's other slots finish the same checkpoint.
const leaveAfter = 500 * time.Millisecond

// `link` connects the engine to the node for one session. It implements job.Embedder. When a Go program would switch to another
// node, the link ends the session, so that the program in the simple mode switches too.
type link struct{ *session }

// Dial implements job.Embedder. The node checks each call against the permissions of the program.
func (l link) Dial(address string) (*grpc.ClientConn, error) {
	if address == job.ThisNode {
		address = ""
	}
	return l.cfg.Node().DialFor(l.ctx, address, job.DialOptions()...)
}

// Submitted implements job.Embedder. It records the outcome in the ticket, and sends the ticket to the program before any call.
func (l link) Submitted(err error) {
	l.change(func() { l.admitted = err == nil })
	switch reason, _ := slot.ReasonOf(err); {
	case err == nil:
		l.change(func() { l.ticket.stage = stageAdmitted })
	case reason == holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED:
		l.change(func() { l.ticket.stage = max(l.ticket.stage, stageStandsBy) })
	default:
		l.leaveFor(err)
	}
	l.beat(false)
}

// AttachFailed implements job.Embedder. It ends the session if err means that this node is unavailable. Once a host has accepted a
// slot, AttachFailed does nothing, because the slots then report such problems themselves.
func (l link) AttachFailed(err error) {
	if !l.welcomed.Load() {
		l.leaveFor(err)
	}
}

// Gone implements slot.Embedder.
func (l link) Gone() bool { return l.ctx.Err() != nil }

// Welcomed implements slot.Embedder. Heartbeats pass the addresses on to the program.
func (l link) Welcomed(addresses []string) {
	l.change(func() { l.addresses = addresses })
	l.welcomed.Store(true)
}

// Refused implements slot.Embedder.
func (l link) Refused(address string, err error) {
	if address == job.ThisNode {
		l.leaveFor(err)
	}
}

// SentAway implements slot.Embedder. If this node is draining, SentAway ends the session.
func (l link) SentAway(address, why string) error {
	if address != job.ThisNode {
		return nil
	}
	select {
	case <-time.After(leaveAfter):
	case <-l.ctx.Done():
	}
	err := status.Error(codes.Unavailable, why)
	l.end(err)
	return err
}

// leaveFor ends the session if err means that this node is unavailable or overloaded, so that the program tries another node.
func (x *session) leaveFor(err error) {
	switch reason, _ := slot.ReasonOf(err); {
	case reason == holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED:
	case status.Code(err) == codes.Unavailable, reason == holdfastv1.ErrorReason_ERROR_REASON_OVERLOADED:
		x.end(status.Error(codes.Unavailable, status.Convert(err).Message()))
	}
}
