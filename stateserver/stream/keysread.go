package stream

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// keysRead is a read of some keys of one state. If partLengths is not empty, it reads one entry of each map or, if `pages` is set,
// one page.
type keysRead struct {
	state   uint32
	group   int64
	lengths []uint32
	keys    []byte

	partLengths []uint32
	parts       []byte
	pages       bool
}

func readOf(sec *holdfastv1.KeySection) keysRead {
	r := keysRead{
		state: sec.StateId, group: keyedstate.ByHash, lengths: sec.KeyLengths, keys: sec.Keys,
		partLengths: sec.PartLengths, parts: sec.Parts, pages: sec.Pages,
	}
	if sec.KeyGroup != nil {
		r.group = int64(*sec.KeyGroup)
	}
	return r
}

// skip leaves out the first n keys.
func (r *keysRead) skip(n int) {
	r.keys, r.lengths = r.keys[sum(r.lengths[:n]):], r.lengths[n:]
	if len(r.partLengths) > 0 {
		r.parts, r.partLengths = r.parts[sum(r.partLengths[:n]):], r.partLengths[n:]
	}
}

// pageBytes is the approximate size of a page of a list or map. Pages are large because an unordered table is scanned for each one.
const pageBytes = 2 << 20

// `from` reads from st as many values as fit into vals. If `divided` is false, the client does not support lists and maps that are
// stored by entry, and gets each list or map as a whole value instead.
func (r keysRead) from(st *byentry.State, vals *keyedstate.Values, divided bool) error {
	if len(r.partLengths) > 0 {
		return r.partsFrom(st, vals)
	}
	if err := st.Get(r.state, r.group, r.lengths, r.keys, vals, vals.NowMs); err != nil || divided {
		return err
	}
	return r.whole(st, vals)
}

func (r keysRead) partsFrom(st *byentry.State, vals *keyedstate.Values) error {
	refs := make([]byentry.EntryRef, len(r.lengths))
	for i := range refs {
		refs[i] = byentry.EntryRef{Key: r.keys[:r.lengths[0]], Which: r.parts[:r.partLengths[0]]}
		r.skip(1)
	}
	if !r.pages {
		return st.Entries(r.state, r.group, refs, vals)
	}
	for _, page := range refs {
		if len(page.Which) == 0 {
			page.Which = nil
		}
		value, next, err := st.Page(r.state, r.group, page.Key, page.Which, pageBytes, vals.NowMs)
		if err != nil || !vals.Add(byentry.PageValue(value, next), true, 0) {
			return err
		}
	}
	return nil
}

// `whole` replaces the placeholder of each divided list or map with the whole list or map.
func (r keysRead) whole(st *byentry.State, vals *keyedstate.Values) error {
	found, lengths, values := vals.Found, vals.ValueLengths, vals.Values
	out := keyedstate.Values{MaxBytes: vals.MaxBytes, NowMs: vals.NowMs}
	any, keys := false, r.keys
	for i, f := range found {
		key, value := keys[:r.lengths[i]], values[:lengths[i]]
		keys, values = keys[len(key):], values[len(value):]
		if f == byentry.Divided {
			any = true
			var err error
			if value, err = st.Whole(r.state, r.group, key, wholeBytes, vals.NowMs); err != nil {
				return err
			}
			if len(value) == 0 {
				f = 0
			}
		}
		if !out.Add(value, f != 0, 0) {
			break
		}
	}
	if any {
		*vals = out
	}
	return nil
}

// wholeBytes is the size of the largest list or map that can be sent whole. The limit applies to clients that cannot read lists and
// maps by entry.
const wholeBytes = 3 << 20

// `divides` reports whether this client supports large lists and maps that are stored by entry.
func (x *session) divides() bool {
	return x.hello.GetAcceptsDivided()
}

func badGet(g *holdfastv1.Get, err error) *holdfastv1.Error {
	if errors.Is(err, byentry.ErrTooLong) {
		return failure.TooLarge(fmt.Sprintf("Get %d: %s; build the program with this release of the client, which reads it by entry", g.RequestId, err))
	}
	return failure.Violation("5.2", fmt.Sprintf("Get %d: %s", g.RequestId, err))
}
