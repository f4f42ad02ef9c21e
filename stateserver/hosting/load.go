package hosting

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/holdfast-io/holdfast/keyedstate"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// loadBytes is the approximate size of the keys and values in one LoadState.
const loadBytes = raftstore.MaxPayload / 2

// `refused` is an error that wraps a final refusal from the log.
type refused struct{ e *holdfastv1.Error }

// Error implements error.
func (r refused) Error() string { return r.e.Message }

// FillLog loads a snapshot into the log, for a job with the memory backend. The same entries always form the same chunks, and a repeated chunk
// changes nothing, so a load can safely start again.
func (m *States) FillLog(ctx context.Context, log *slog.Logger, subtask, token uint64) error {
	sub, err := m.subjectOf(subtask, token)
	if err != nil {
		return err
	}
	log = log.With("subtask", subtask, "checkpoint", sub.restore.CheckpointID)
	_, err = retryRestore(ctx, log, sub, time.Now(), func() (struct{}, error) { return struct{}{}, m.tryFillLog(ctx, sub) })
	return err
}

func (m *States) tryFillLog(ctx context.Context, sub *subject) error {
	l := &loader{m: m, ctx: ctx, sub: sub}
	err := m.readSnapshot(ctx, sub, nil, func(es backend.Entries) error {
		for es.Next() {
			if err := l.add(es.Entry()); err != nil {
				return err
			}
		}
		return es.Err()
	})
	if err != nil {
		return err
	}
	return l.send(true)
}

// loader distributes entries over LoadState commands.
type loader struct {
	m        *States
	ctx      context.Context
	sub      *subject
	chunk    uint64
	sections []*holdfastv1.FlushSection
	bytes    int
}

func (l *loader) add(e backend.Entry) error {
	size := len(e.Key) + len(e.Value) + link.OpOverheadBytes
	if size > raftstore.MaxPayload-link.CommandOverheadBytes {
		return fmt.Errorf("%w: state %d has a value of %d bytes, too large for the memory backend", backend.ErrDamaged, e.StateID, len(e.Value))
	}
	if i, err := l.sub.space.StateIndex(e.StateID); err == nil && l.sub.space.States[i].Kind == keyedstate.KindValue && keyedstate.IsRow(e.Key) {
		return fmt.Errorf("%w: state %d has a value of more than 128 KiB, too large for the memory backend", backend.ErrDamaged, e.StateID)
	}
	if l.bytes > 0 && l.bytes+size > loadBytes {
		if err := l.send(false); err != nil {
			return err
		}
	}
	l.bytes += size
	s := l.section(e)
	s.Ops = append(s.Ops, keyedstate.OpPut)
	s.KeyLengths, s.Keys = append(s.KeyLengths, uint32(len(e.Key))), append(s.Keys, e.Key...)
	s.ValueLengths, s.Values = append(s.ValueLengths, uint32(len(e.Value))), append(s.Values, e.Value...)
	return nil
}

// section returns the section that an entry goes into: the last one, or a new one.
func (l *loader) section(e backend.Entry) *holdfastv1.FlushSection {
	byPartition := l.sub.space.CoPartitioned
	if n := len(l.sections); n > 0 {
		if s := l.sections[n-1]; s.StateId == e.StateID && (!byPartition || s.GetKeyGroup() == e.KeyGroup) {
			return s
		}
	}
	s := &holdfastv1.FlushSection{StateId: e.StateID}
	if byPartition {
		group := e.KeyGroup
		s.KeyGroup = &group
	}
	l.sections = append(l.sections, s)
	return s
}

// send proposes a chunk and waits for the result.
func (l *loader) send(last bool) error {
	l.chunk++
	_, index, e := l.m.node.Do(l.ctx, &internalv1.Command{Command: &internalv1.Command_LoadState{LoadState: &internalv1.LoadState{
		SubtaskId: l.sub.view.ID, FencingToken: l.sub.view.Token, Chunk: l.chunk, Sections: l.sections, Last: last,
	}}})
	l.sections, l.bytes = nil, 0
	if e != nil {
		return refused{e}
	}
	// The client reads from this node, which must therefore have applied the whole load.
	return l.m.node.WaitApplied(l.ctx, index)
}
