package hosting

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// WholeBytes is the size of the largest list or map that tools can get as one value. Larger ones must be scanned.
const WholeBytes = 2 << 20

// NoStateNow returns the error for a read of state that no node holds at the moment.
func NoStateNow() error {
	return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST,
		"no node has the working state of the subtask now: it waits for its operator, is being restored or has finished; try again, or read from a checkpoint"))
}

// Read reads from a state of this node, between two frames.
func (m *States) Read(ctx context.Context, r *internalv1.ReadStateRequest) (out *internalv1.ReadStateResponse, err error) {
	h := m.find(r.SubtaskId)
	if h == nil {
		return nil, NoStateNow()
	}
	var read error
	if err := h.ask(ctx, func(st backend.State) {
		if r.Page != nil {
			out, read = readPage(st, r)
		} else {
			out, read = h.readKeys(r)
		}
	}); err != nil {
		return nil, NoStateNow()
	}
	if read != nil {
		return nil, failure.InvalidRequest("state", read.Error())
	}
	return out, nil
}

func readPage(st backend.State, r *internalv1.ReadStateRequest) (*internalv1.ReadStateResponse, error) {
	at := keyedstate.Cursor{KeyGroup: r.Page.KeyGroup, AfterKey: r.Page.AfterKey != nil, Key: r.Page.AfterKey}
	page, next, done, err := st.Scan(r.StateId, at, int(r.Page.Limit), int(r.Page.MaxBytes))
	if err != nil {
		return nil, err
	}
	out := &internalv1.ReadStateResponse{NextKeyGroup: next.KeyGroup, Done: done}
	if next.AfterKey {
		out.NextAfterKey = append([]byte{}, next.Key...)
	}
	keys, values := page.Keys, page.Values
	for i, g := range page.KeyGroups {
		k, v := page.KeyLengths[i], page.ValueLengths[i]
		out.Rows = append(out.Rows, &internalv1.StateRow{KeyGroup: g, Key: keys[:k], Value: values[:v], Found: true})
		keys, values = keys[k:], values[v:]
	}
	return out, nil
}

// readKeys looks keys up; where sections name their key group, in all of them.
func (h *State) readKeys(r *internalv1.ReadStateRequest) (*internalv1.ReadStateResponse, error) {
	out := &internalv1.ReadStateResponse{Done: true}
	var lengths []uint32
	var packed []byte
	for _, k := range r.Keys {
		lengths, packed = append(lengths, uint32(len(k))), append(packed, k...)
		out.Rows = append(out.Rows, &internalv1.StateRow{Key: k})
	}
	groups := []int64{keyedstate.ByHash}
	if h.space.CoPartitioned {
		groups = nil
		for g := h.space.Start; g < h.space.End; g++ {
			groups = append(groups, int64(g))
		}
	}
	now := h.m.node.Now().UnixMilli()
	for _, g := range groups {
		vals := keyedstate.Values{NowMs: now}
		if err := h.Entries.Get(r.StateId, g, lengths, packed, &vals, now); err != nil {
			return nil, err
		}
		rest := vals.Values
		for i, found := range vals.Found {
			n := vals.ValueLengths[i]
			switch found {
			case 1:
				out.Rows[i].Found, out.Rows[i].Value = true, rest[:n]
			case byentry.Divided:
				value, err := h.Entries.Whole(r.StateId, g, r.Keys[i], WholeBytes, now)
				if err != nil {
					return nil, fmt.Errorf("%w; use `holdfast state scan` to read it in parts", err)
				}
				out.Rows[i].Found, out.Rows[i].Value = len(value) > 0, value
			}
			rest = rest[n:]
		}
	}
	return out, nil
}
