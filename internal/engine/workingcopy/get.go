package workingcopy

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ErrMalformed means that an answer does not match its request, which is a bug in the host or in this client.
var ErrMalformed = errors.New("malformed answer")

// Request represents one Get. It holds the keys, and the entries that wait for the values of those keys.
type Request struct {
	store    *Store
	sections []*holdfastv1.KeySection
	entries  [][]Entry
	parts    [][]*Part // in place of entries
	// `filled` counts, for each section, the keys that were answered.
	filled []int
	done   bool
}

// NextRequest builds a request for up to maxKeys missing keys, with a total size of at most maxBytes. It returns nil if no key is
// missing, or if none can be asked for yet (see Waiting).
func (s *Store) NextRequest(maxKeys, maxBytes int) *Request {
	if !s.Waiting() {
		return nil
	}
	r := &Request{store: s}
	index := map[sectionKey]int{}
	rest, taken, size := s.wants[:0], 0, 0
	full := false
	for _, e := range s.wants {
		// A key's length takes at most four bytes.
		cost := e.keySize() + 4
		full = full || taken == maxKeys || taken > 0 && size+cost > maxBytes
		if full || s.inFlight(e.line) {
			rest = append(rest, e)
			continue
		}
		r.add(index, e)
		taken++
		size += cost
	}
	clear(s.wants[len(rest):])
	s.wants = rest
	r.addParts()
	r.addListings()
	if len(r.sections) == 0 {
		return nil
	}
	r.filled = make([]int, len(r.sections))
	return r
}

func (r *Request) add(index map[sectionKey]int, e Entry) {
	k := sectionKey{e.table.id, e.group}
	i, ok := index[k]
	if !ok {
		i = r.section(k)
		index[k] = i
	}
	sec := r.sections[i]
	key := e.KeyBytes()
	sec.KeyLengths = append(sec.KeyLengths, uint32(len(key)))
	sec.Keys = append(sec.Keys, key...)
	r.entries[i] = append(r.entries[i], e)
}

// Sections returns the sections to send in the Get.
func (r *Request) Sections() []*holdfastv1.KeySection { return r.sections }

// Done reports whether every key was answered.
func (r *Request) Done() bool { return r.done }

// Restart resets the progress of the answer, because the request is sent again (rule 7.2). Entries that were already filled keep
// their values.
func (r *Request) Restart() { clear(r.filled) }

// Fill copies the values of one Values message into the waiting entries (rule 5.2).
//
// # Errors
//
// Fill returns ErrMalformed if the answer does not fit the request. Entries that were filled before the error keep their values.
func (r *Request) Fill(v *holdfastv1.Values) error {
	for _, sec := range v.GetSections() {
		if err := r.fillSection(sec); err != nil {
			return err
		}
	}
	if !v.GetLast() {
		return nil
	}
	for i, n := range r.filled {
		if asked := len(r.entries[i]) + len(r.parts[i]); n != asked {
			return fmt.Errorf("%w: the last Values message ends section %d after only %d of %d keys",
				ErrMalformed, i, n, asked)
		}
	}
	r.done = true
	return nil
}

func (r *Request) fillSection(sec *holdfastv1.ValueSection) error {
	i := int(sec.GetSection())
	if i >= len(r.sections) || sec.GetStateId() != r.sections[i].GetStateId() {
		return fmt.Errorf("%w: a Values message has section %d of state %d, which was not asked for",
			ErrMalformed, i, sec.GetStateId())
	}
	if r.sections[i].ListFrom != nil {
		return r.store.byID[sec.GetStateId()].wantListed(sec.GetListed())
	}
	waiting := len(r.entries[i]) + len(r.parts[i]) - r.filled[i]
	found, lengths, values := sec.GetFound(), sec.GetValueLengths(), sec.GetValues()
	if len(found) > waiting || len(lengths) != len(found) {
		return fmt.Errorf("%w: Values section %d has %d keys and %d lengths, but %d keys are still unanswered",
			ErrMalformed, i, len(found), len(lengths), waiting)
	}
	for k := range found {
		n := int(lengths[k])
		if n > len(values) {
			return fmt.Errorf("%w: Values section %d has fewer bytes than its length fields declare", ErrMalformed, i)
		}
		if r.parts[i] != nil {
			p := r.parts[i][r.filled[i]+k]
			p.value, p.found = bytes.Clone(values[:n]), found[k] != 0
			if err := p.collect(); err != nil {
				return fmt.Errorf("section %d: %w", i, err)
			}
		} else if err := r.entries[i][r.filled[i]+k].load(values[:n], found[k]); err != nil {
			return fmt.Errorf("section %d: %w", i, err)
		}
		values = values[n:]
	}
	if len(values) > 0 {
		return fmt.Errorf("%w: Values section %d has more bytes than its length fields declare", ErrMalformed, i)
	}
	r.filled[i] += len(found)
	return nil
}

// `load` sets the value of a waiting entry. An entry that was given a value in the meantime keeps that value (rule 5.3).
func (e Entry) load(value []byte, found byte) error {
	if !e.loading {
		return nil
	}
	e.noteAnswer(found != 0)
	if found == dividedAnswer && (e.table.rules == nil || e.table.rules.State.Kind == statevalue.Value) {
		e.table.store.parts = append(e.table.store.parts, &Part{entry: e, page: true, whole: true})
		return nil
	}
	if e.table.rules != nil {
		return e.fill(value, found)
	}
	e.loading = false
	if found != 0 {
		e.store(value, true)
	}
	return nil
}

// inFlight reports whether the entry is in an unacknowledged frame. The host's answers need not include that frame's changes yet
// (rule 5.5).
func (s *Store) inFlight(c *line) bool { return c.seq > s.acked }
