package jobfiles

import (
	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
)

// partBytes limits the size of the handles in one command, leaving room for positions and the rest of an ack.
const partBytes = raftstore.MaxPayload / 2

// handleOverheadBytes is an upper bound on the tag and length that a handle takes in its list.
const handleOverheadBytes = 8

// SplitHandles divides handles into lists that each fit into one log command. It returns at least one list. Inline bytes that do
// not fit continue in the next list.
func SplitHandles(handles []*holdfastv1.StateHandle) [][]*holdfastv1.StateHandle {
	parts := [][]*holdfastv1.StateHandle{nil}
	room := partBytes
	turn := func() {
		parts = append(parts, nil)
		room = partBytes
	}
	add := func(h *holdfastv1.StateHandle) {
		parts[len(parts)-1] = append(parts[len(parts)-1], h)
		room -= proto.Size(h) + handleOverheadBytes
	}
	for _, h := range handles {
		bare := &holdfastv1.StateHandle{File: h.File, Size: h.Size, Sha256: h.Sha256, Format: h.Format, Name: h.Name, Shared: h.Shared, Divided: h.Divided}
		if proto.Size(bare)+2*handleOverheadBytes > room {
			turn()
		}
		inline := h.Inline
		for {
			piece := proto.CloneOf(bare)
			n := min(len(inline), max(room-proto.Size(bare)-2*handleOverheadBytes, 0))
			piece.Inline, inline = inline[:n], inline[n:]
			add(piece)
			if len(inline) == 0 {
				break
			}
			turn()
		}
	}
	return parts
}
