package hosting

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// AnswerBytes bounds the values that one read of keys returns.
const AnswerBytes = 2 << 20

// ErrAnswerTooLarge means that the values of the requested keys exceed AnswerBytes.
var ErrAnswerTooLarge = fmt.Errorf("the answer would take more than %d bytes; ask for fewer keys, and read a larger list or map "+
	"by entry, by page or with `holdfast state scan`", AnswerBytes)

// noRows returns the response for an empty state.
func noRows(r *internalv1.ReadStateRequest) *internalv1.ReadStateResponse {
	out := &internalv1.ReadStateResponse{Done: true}
	for range r.Keys {
		out.Rows = append(out.Rows, &internalv1.StateRow{})
	}
	return out
}

// readStore answers a request from a store that can seek. A co-partitioned subtask may have a key in any of its key groups.
func readStore(st byentry.Store, entries *byentry.State, space *keyedstate.SpaceConfig, r *internalv1.ReadStateRequest, nowMs int64) (*internalv1.ReadStateResponse, error) {
	if p := r.Page; p != nil {
		page, next, done, err := st.Scan(r.StateId, keyedstate.Cursor{KeyGroup: p.KeyGroup, AfterKey: p.AfterKey != nil, Key: p.AfterKey}, int(p.Limit), int(p.MaxBytes))
		return pageRows(page, next, done), err
	}
	l := lookup{entries: entries, r: r, nowMs: nowMs, out: noRows(r)}
	in := l.values
	if r.MapKey != nil {
		in = l.mapEntries
	}
	if !space.CoPartitioned {
		return l.out, in(keyedstate.ByHash)
	}
	for g := space.Start; g < space.End; g++ {
		if err := in(int64(g)); err != nil {
			return nil, err
		}
	}
	return l.out, nil
}

func pageRows(page keyedstate.Page, next keyedstate.Cursor, done bool) *internalv1.ReadStateResponse {
	out := &internalv1.ReadStateResponse{NextKeyGroup: next.KeyGroup, Done: done}
	if next.AfterKey {
		out.NextAfterKey = append([]byte{}, next.Key...)
	}
	keys, values := page.Keys, page.Values
	for i, g := range page.KeyGroups {
		k, v := page.KeyLengths[i], page.ValueLengths[i]
		out.Rows = append(out.Rows, &internalv1.StateRow{KeyGroup: g, Key: keys[:k:k], Value: values[:v:v], Found: true})
		keys, values = keys[k:], values[v:]
	}
	return out
}

// `lookup` builds the response to a request for specific keys.
type lookup struct {
	entries *byentry.State
	r       *internalv1.ReadStateRequest
	nowMs   int64
	out     *internalv1.ReadStateResponse
	bytes   int
}

func (l *lookup) values(group int64) (err error) {
	var lengths []uint32
	var packed []byte
	for _, k := range l.r.Keys {
		lengths, packed = append(lengths, uint32(len(k))), append(packed, k...)
	}
	vals := keyedstate.Values{NowMs: l.nowMs, MaxBytes: AnswerBytes}
	if err := l.entries.Get(l.r.StateId, group, lengths, packed, &vals, l.nowMs); err != nil {
		return err
	}
	if len(vals.Found) < len(lengths) {
		return ErrAnswerTooLarge
	}
	rest := vals.Values
	for i := 0; i < len(lengths) && err == nil; i++ {
		n := vals.ValueLengths[i]
		switch vals.Found[i] {
		case 1:
			err = l.set(i, rest[:n:n])
		case byentry.Divided:
			err = l.divided(i, group)
		}
		rest = rest[n:]
	}
	return err
}

func (l *lookup) divided(i int, group int64) error {
	value, err := l.entries.Whole(l.r.StateId, group, l.r.Keys[i], AnswerBytes, l.nowMs)
	if errors.Is(err, byentry.ErrTooLong) {
		return fmt.Errorf("key %s: %w", keyedstate.ShowKey(l.r.Keys[i]), ErrAnswerTooLarge)
	}
	if len(value) == 0 {
		return err
	}
	return l.set(i, value)
}

func (l *lookup) mapEntries(group int64) error {
	for i, key := range l.r.Keys {
		value, found, err := l.entries.Entry(l.r.StateId, group, key, l.r.MapKey, l.nowMs)
		if found {
			err = l.set(i, append([]byte{}, value...)) // a copy, so that the rest of the map can be freed
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *lookup) set(i int, value []byte) error {
	l.out.Rows[i].Found, l.out.Rows[i].Value = true, value
	l.bytes += len(value)
	if l.bytes > AnswerBytes {
		return ErrAnswerTooLarge
	}
	return nil
}
