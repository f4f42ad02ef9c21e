package workingcopy

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A list or map that has outgrown one value is divided (docs/internals/protocol.md, 5.13). The host then reports that the value is divided
// instead of sending the value. The entry holds the pending operations and, for a map, the cells that were read or changed.

// Part is a part of a divided list or map that the next Get asks for.
type Part struct {
	entry Entry
	part  []byte
	page  bool
	value []byte
	found bool
	// `whole` is set if the part belongs to a value that the part's entry is waiting for. `pieces` holds the earlier pieces of that
	// value.
	whole  bool
	pieces []byte
}

// `collect` assembles a value whose pieces arrive page by page.
func (p *Part) collect() error {
	if !p.whole {
		return nil
	}
	piece, next, err := p.Page()
	if err != nil {
		return err
	}
	p.pieces = append(p.pieces, piece...)
	if next == nil {
		return p.entry.load(p.pieces, 1)
	}
	s := p.entry.table.store
	s.parts = append(s.parts, &Part{entry: p.entry, part: next, page: true, whole: true, pieces: p.pieces})
	return nil
}

// WantCell requests the value of a key in a divided map, unless MapKnows is true for that key. Once the answer arrives, call Learn
// to store the value.
func (e Entry) WantCell(key string) *Part { return e.wantPart([]byte(key), false) }

// WantPage asks for the page of a divided list or map that starts at the given position, or for the first page if the position is
// nil.
func (e Entry) WantPage(next []byte) *Part { return e.wantPart(next, true) }

func (e Entry) wantPart(part []byte, page bool) *Part {
	p := &Part{entry: e, part: part, page: page}
	e.table.store.parts = append(e.table.store.parts, p)
	return p
}

// Page returns the content of a page and the start of the next page. `next` is nil after the last page.
func (p *Part) Page() (part, next []byte, err error) {
	if len(p.value) < 4 {
		return nil, nil, fmt.Errorf("%w: a page of %d bytes is too short for its header", ErrMalformed, len(p.value))
	}
	n, rest := int(binary.LittleEndian.Uint32(p.value)), p.value[4:]
	if n > len(rest) {
		return nil, nil, fmt.Errorf("%w: a page has fewer bytes than its length fields declare", ErrMalformed)
	}
	if n > 0 {
		next = rest[:n]
	}
	return rest[n:], next, nil
}

// Divided reports whether the entry's list or map is read in parts.
func (e Entry) Divided() bool {
	d := e.detail()
	return d != nil && d.divided
}

// `divide` records that the host stores the entry's value in parts. Local changes made in the meantime still have to be flushed.
func (e Entry) divide(changes []*change) {
	d := e.detail()
	e.loading, d.divided = false, true
	d.noCells()
	if e.table.rules.State.Kind == statevalue.Map {
		now := e.table.ttl().NowMs
		for _, c := range changes {
			for entry := range c.cells.all() {
				e.setCell(entry.at(now))
			}
		}
	}
	e.settle()
}

// Learn keeps the answer to WantCell in the entry.
func (p *Part) Learn() error {
	e, key := p.entry, string(p.part)
	if e.detail().cells.get(key) != nil {
		return nil
	}
	if !p.found {
		e.setCell(absentCell(key))
		e.settle()
		return nil
	}
	en, _, err := statevalue.NextEntry(p.value, e.table.rules.State.TTLMs > 0)
	if err != nil || string(en.Key) != key {
		return fmt.Errorf("%w: the answer has a different map entry than the one that was requested", ErrMalformed)
	}
	e.setCell(newCell(key, en.Value, en.TimeMs))
	e.settle()
	return nil
}

// Appended calls f with the elements that were appended to a divided list and that the host may not have yet.
func (e Entry) Appended(f func(element []byte) error) error {
	changes := []*change{&e.detail().pending}
	if e.aside != 0 {
		changes = []*change{e.table.asides.at(e.aside).change, &e.detail().pending}
	}
	for _, c := range changes {
		for list := c.operand; len(list) > 0; {
			el, rest, err := statevalue.NextElement(list, false)
			if err != nil {
				return err
			}
			if err := f(el.Value); err != nil {
				return err
			}
			list = rest
		}
	}
	return nil
}

// partSection identifies the section of a Get for the parts of one table, key group and kind.
type partSection struct {
	sectionKey
	page bool
}

// addParts adds the wanted parts that can be requested now.
func (r *Request) addParts() {
	s := r.store
	index := map[partSection]int{}
	rest := s.parts[:0]
	for _, p := range s.parts {
		if s.inFlight(p.entry.line) {
			rest = append(rest, p)
			continue
		}
		k := partSection{sectionKey{p.entry.table.id, p.entry.group}, p.page}
		i, ok := index[k]
		if !ok {
			i = r.section(k.sectionKey)
			r.sections[i].Pages = k.page
			index[k] = i
		}
		sec, key := r.sections[i], p.entry.KeyBytes()
		sec.KeyLengths, sec.Keys = append(sec.KeyLengths, uint32(len(key))), append(sec.Keys, key...)
		sec.PartLengths, sec.Parts = append(sec.PartLengths, uint32(len(p.part))), append(sec.Parts, p.part...)
		r.parts[i] = append(r.parts[i], p)
	}
	clear(s.parts[len(rest):])
	s.parts = rest
}

// `section` adds a section to the request.
func (r *Request) section(k sectionKey) int {
	sec := &holdfastv1.KeySection{StateId: k.id}
	if r.store.coPartitioned {
		sec.KeyGroup = new(k.group)
	}
	r.sections = append(r.sections, sec)
	r.entries = append(r.entries, nil)
	r.parts = append(r.parts, nil)
	return len(r.sections) - 1
}

// Cells returns a copy of the known entries of a divided map. The value is nil for a key that the map is known to lack.
func (e Entry) Cells() map[string][]byte {
	d, ttl := e.detail(), e.table.ttl()
	out := make(map[string][]byte, d.cells.len())
	for c := range d.cells.all() {
		key := string(c.key())
		out[key] = c.value()
		if c.absent || ttl.Expired(c.timeMs) && !e.table.rules.ReturnExpired {
			out[key] = nil
		}
	}
	return out
}

// KnownThrough returns the key up to which a divided map has all its cells here, or nil.
func (e Entry) KnownThrough() []byte { return e.detail().value }

// LearnNext adds the entries of a divided map without a TTL that follow those up to KnownThrough. They must include this process's
// changes.
func (e Entry) LearnNext(entries []statevalue.Entry) {
	d := e.detail()
	for _, en := range entries {
		e.setCell(newCell(string(en.Key), en.Value, 0))
		d.value = append(d.value[:0], en.Key...)
	}
	e.settle()
}
