package stream

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `relocation` asks the client to move its stream to another node. session.mu guards all fields except sentAway.
type relocation struct {
	x *session
	// sentAway is set once the client has been asked to move, for any reason.
	sentAway atomic.Bool
	// sentHome is set once the client has been asked to move to the node that holds the job's state. `drained` is set once the
	// client has been told that this node is stopping.
	sentHome, drained bool
	// standsSince is when the stream was first seen to be a standby that may have to leave.
	standsSince time.Time
}

func (r *relocation) goAway() {
	r.sentAway.Store(true)
	r.x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_GoAway{GoAway: &holdfastv1.GoAway{
		Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_NO_LEADER, "the node is draining; resume on another node"),
	}}})
}

// moveTo asks the client to move to another node, if the client can do so.
func (r *relocation) moveTo(address string) {
	r.sentAway.Store(true)
	r.x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_GoAway{GoAway: &holdfastv1.GoAway{
		Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OVERLOADED, "the node has more streams than others; continue at "+address), Address: address, MayStay: true,
	}}})
}

// sendAway asks the client to move the stream to another node.
func (r *relocation) sendAway(address, why string) {
	r.sentAway.Store(true)
	r.x.log.Info("sending the stream to another node", "address", address, "why", why)
	r.x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_GoAway{GoAway: &holdfastv1.GoAway{
		Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, why), Address: address,
	}}})
}

// leaveIfDraining asks the client to move to another node if this node is draining and the stream's turn has come. It asks only
// once.
func (r *relocation) leaveIfDraining(f facts) {
	when := draining(r.x.s.sessions.draining.Load())
	waits := when == atCheckpoint && f.holds && f.subtask.LeavesAtCheckpoint && !r.x.hold.opening
	if when != never && !waits && !r.drained {
		r.drained = true
		r.goAway()
	}
}

// goHome asks a standby to move to the node that holds the state of a waiting subtask, if the standby cannot get a subtask on this
// node.
func (r *relocation) goHome(f facts) {
	if r.sentHome {
		return
	}
	to := f.home
	if to == "" && len(f.neededAt) > 0 && r.x.s.sessions.rank(r.x) >= f.neededHere && r.hasStood() {
		// No node knows where other streams are going, so a random choice spreads the streams eventually.
		to = f.neededAt[rand.IntN(len(f.neededAt))]
	}
	if to == "" {
		return
	}
	r.sentHome = true
	r.sendAway(to, "the state of the subtask that waits is on another node")
}

// standsFor is how long a stream must have been a standby before it is sent to another node. The wait applies when a region's state
// is spread over several nodes.
const standsFor = 200 * time.Millisecond

// hasStood reports whether the stream has been a standby for long enough to leave, and otherwise schedules another check for that
// time.
func (r *relocation) hasStood() bool {
	if r.standsSince.IsZero() {
		r.standsSince = time.Now()
		time.AfterFunc(standsFor, r.x.poke)
	}
	return time.Since(r.standsSince) >= standsFor
}
