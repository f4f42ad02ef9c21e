package slot

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A `frame` is an unacknowledged Flush, CheckpointReady or Finished message. A frame is kept so that the message can be sent again
// under a new token (rule 7.2).
type frame struct {
	seq     uint64
	message *holdfastv1.OperatorMessage
	// `bytes` is the frame's size in the window.
	bytes int
}

// uplink sends the messages of an attempt to its host, and keeps each frame until the host has acknowledged that frame.
type uplink struct {
	slot *Slot
	// `token` and `gen` come from Assign or the newest Resume. Frames carry the token, and are sent only on stream `gen`.
	token, gen uint64
	lastSeq    uint64
	// `frames` holds the frames in flight, in the order of seq, and `bytes` is their total size.
	frames []frame
	bytes  int
}

func (l *uplink) send(m *holdfastv1.OperatorMessage) bool { return l.slot.session.send(l.gen, m) }

// `push` sends f with the next seq. A broken stream is not an error, because a resume resends the frames in flight.
func (l *uplink) push(f frame) {
	l.lastSeq = f.seq
	l.frames = append(l.frames, f)
	l.bytes += f.bytes
	l.sendFrame(f)
}

func (l *uplink) sendFrame(f frame) bool {
	switch m := f.message.GetMessage().(type) {
	case *holdfastv1.OperatorMessage_Flush:
		m.Flush.FencingToken = l.token
	case *holdfastv1.OperatorMessage_CheckpointReady:
		m.CheckpointReady.FencingToken = l.token
	case *holdfastv1.OperatorMessage_Finished:
		m.Finished.FencingToken = l.token
	}
	return l.send(f.message)
}

// hasRoom reports whether another frame of this size may be in flight (rule 5.4).
func (l *uplink) hasRoom(size int) bool {
	limits := &l.slot.limits
	return len(l.frames) == 0 || len(l.frames) < limits.inFlight && l.bytes+size <= limits.inFlightBytes
}

// `acknowledge` discards the frames up to and including seq `through`.
func (l *uplink) acknowledge(through uint64) error {
	if through > l.lastSeq {
		return internalFailure(fmt.Errorf("the state host acknowledged seq %d, but the last one sent was %d", through, l.lastSeq))
	}
	for len(l.frames) > 0 && l.frames[0].seq <= through {
		l.bytes -= l.frames[0].bytes
		l.frames[0], l.frames = frame{}, l.frames[1:]
	}
	return nil
}

// `acked` returns the highest seq that is acknowledged.
func (l *uplink) acked() uint64 {
	if len(l.frames) > 0 {
		return l.frames[0].seq - 1
	}
	return l.lastSeq
}
