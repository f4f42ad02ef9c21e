package filesystem

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// A snapshot is a chain of files: a full file, followed by files of changes that each build on the previous ones. These constants
// limit the length of a chain: once it has enough small files, those files are merged into one.
const (
	maxSmall  = 16
	maxMerged = 32
)

// `part` is one file of a chain. It holds the changes of the generations (from, to]. For the full file, `from` has no meaning.
type part struct {
	handle   *holdfastv1.StateHandle
	from, to uint32
	merged   bool
}

// `chain` is a snapshot that has been written or restored.
type chain struct {
	parts []part
	// `logged` is the value of era.logged at the chain's cut.
	logged int64
	// tombs is the value that era.tombs had when the chain's full file was cut.
	tombs int64
}

// `to` returns the last generation that the chain covers.
func (c *chain) to() uint32 { return c.parts[len(c.parts)-1].to }

// The method `full` returns the generation of the chain's full file.
func (c *chain) full() uint32 { return c.parts[0].to }

// deltaBytes returns the size of all files but the full one.
func (c *chain) deltaBytes() (n int64) {
	for _, p := range c.parts[1:] {
		n += int64(p.handle.Size)
	}
	return n
}

// `small` returns the index of the first file that a merge would replace.
func (c *chain) small() int {
	i := len(c.parts)
	for i > 1 && !c.parts[i-1].merged {
		i--
	}
	return i
}

func (c *chain) handles() []*holdfastv1.StateHandle {
	out := make([]*holdfastv1.StateHandle, len(c.parts))
	for i, p := range c.parts {
		out[i] = p.handle
	}
	return out
}

// chains remembers the snapshots that may become a base.
type chains struct {
	written  map[uint64]*chain // by checkpoint
	restored *chain
}

// `base` returns the chain of a completed checkpoint, or nil if the chain is unknown here. It forgets all other chains, which are
// older or were aborted.
func (c *chains) base(b *backend.Base) *chain {
	if b == nil {
		return nil
	}
	found := c.written[b.ID]
	if found == nil {
		found = c.restored
	} else {
		c.restored = nil
	}
	for id := range c.written {
		if id != b.ID {
			delete(c.written, id)
		}
	}
	if found == nil || !slices.EqualFunc(found.handles(), b.Handles, samePart) {
		return nil
	}
	return found
}

func samePart(a, b *holdfastv1.StateHandle) bool {
	return a.File == b.File && a.Name == b.Name && a.Size == b.Size && bytes.Equal(a.Sha256, b.Sha256) && bytes.Equal(a.Inline, b.Inline)
}

// add remembers a snapshot that was written.
func (c *chains) add(checkpoint uint64, ch *chain) {
	if c.written == nil {
		c.written = map[uint64]*chain{}
	}
	c.written[checkpoint] = ch
}

// `shared` returns a copy of the part for a later snapshot to reuse. If the part is a file, the copy's handle is marked as shared.
func (p part) shared() part {
	p.handle = proto.CloneOf(p.handle)
	p.handle.Shared = p.handle.File != "" // inline parts are repeated in each ack
	return p
}
