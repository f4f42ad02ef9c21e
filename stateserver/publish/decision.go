package publish

import (
	"bytes"
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// found is what the group of a sink has committed.
type found struct {
	marker  *marker // nil: nothing
	foreign error   // something that is no marker of the sink
}

// deed is what is to be done next.
type deed int

const (
	// rest: everything that may be published is.
	rest deed = iota
	// confirm: the sequence has to be asked for again, with what the leader has applied.
	confirm
	// ask: a person decides.
	ask
	// publish units, under the marker, in one transaction.
	publishUnits
	// mark writes the marker alone.
	mark
	// recordOpened, recordPublished and recordClosed propose what was found.
	recordOpened
	recordPublished
	recordClosed
)

type decision struct {
	deed    deed
	units   []Unit
	marker  marker
	problem *holdfastv1.Error
}

// decide says what follows from the marker and from what the log knows. Confirmed: the
// leader was asked behind the epoch under which the marker was read. It never guesses
// (E10, E13).
func decide(id string, s Sequence, f found, confirmed bool) decision {
	d, why := judge(s, f, confirmed)
	if d.deed == recordClosed {
		d.problem = closedElsewhere(id, why)
	}
	if d.deed != ask {
		return d
	}
	if !confirmed {
		return decision{deed: confirm}
	}
	if r, ok := answered(s, f); ok {
		return decision{deed: mark, marker: r}
	}
	if d.problem = uncertain(id, s, why); f.marker != nil && f.marker.closed {
		d.problem = closedElsewhere(id, why)
	}
	return d
}

func judge(s Sequence, f found, confirmed bool) (decision, string) {
	switch {
	case f.foreign != nil:
		return decision{deed: ask}, "the marker's offset does not belong to this sink: " + f.foreign.Error()
	case f.marker == nil:
		return lost(s, confirmed)
	case f.marker.closed:
		return closed(s, *f.marker)
	case anotherSequence(s, *f.marker):
		return decision{deed: ask}, fmt.Sprintf("the marker says %d after %d, but its hash does not match this sink's output up to that unit", f.marker.n, f.marker.prev)
	case f.marker.n == 0 && s.OpenedUnknown && s.Published == 0:
		return decision{deed: ask}, "its marker is still the initial one, so it is not known whether a job of another cluster has published this output since"
	case s.Border > 0 && f.marker.n >= s.Border:
		return finished(s, *f.marker), ""
	}
	return follow(s, *f.marker)
}

// anotherSequence reports whether a marker is of other units than those that are known up to it,
// although their ids may be the same: the cluster was made anew from a backup (E10).
func anotherSequence(s Sequence, m marker) bool {
	if m.hash == nil {
		return false
	}
	if u, ok := s.unit(m.n); ok {
		return m.prev != u.Prev || !bytes.Equal(m.hash, u.SequenceHash[:])
	}
	known := s.PublishedHash
	return m.n == s.Published && known != nil && !bytes.Equal(m.hash, known)
}

// follow goes on behind a marker (E10).
func follow(s Sequence, m marker) (decision, string) {
	if m.n != s.Published {
		if _, ok := s.unit(m.n); !ok {
			return decision{deed: ask}, fmt.Sprintf("the marker says %d, but the sink has no such unit", m.n)
		}
		return decision{deed: recordPublished, marker: m}, ""
	}
	switch {
	case !s.Opened:
		return decision{deed: recordOpened}, ""
	case s.Resolved != nil: // the answer is in the marker, and is not to count again
		return decision{deed: recordPublished, marker: m}, ""
	case len(s.Units) > 0 && s.Units[0].Prev != m.n:
		return decision{deed: ask}, fmt.Sprintf("the marker says %d, but the unit after it is missing: the next one follows %d", m.n, s.Units[0].Prev)
	case len(s.Units) > 0:
		return decision{deed: publishUnits, units: together(s.Units), marker: m}, ""
	case s.Border > 0:
		return decision{deed: ask}, fmt.Sprintf("the marker says %d, but there is no unit up to the border %d", m.n, s.Border)
	}
	return decision{deed: rest}, ""
}

// togetherBytes is how much may be in one transaction with other units.
const togetherBytes = 4 << 20

// together returns the first units, and as many more as go into the same transaction: a publisher
// that is behind catches up, since nearly all that a small unit costs is its transaction (E7).
func together(units []Unit) []Unit {
	n, size := 1, units[0].Size
	for n < len(units) && units[n].Prev == units[n-1].ID && size+units[n].Size <= togetherBytes {
		size += units[n].Size
		n++
	}
	return units[:n]
}

// finished ends a sink that was taken over and whose marker is at its border or above.
func finished(s Sequence, m marker) decision {
	if s.Close {
		return decision{deed: mark, marker: marker{n: m.n, prev: m.prev, hash: m.hash, closed: true}}
	}
	return decision{deed: recordPublished, marker: m}
}

// closed is for who reads a marker that closes the sink (E15). Of a job that goes on the
// log refuses to hear of it.
func closed(s Sequence, m marker) (decision, string) {
	why := fmt.Sprintf("a restore of another job has closed the sink at %d, and what came later is abandoned", m.n)
	if s.Border > m.n || s.Border > 0 && anotherSequence(s, m) {
		return decision{deed: ask}, why
	}
	return decision{deed: recordClosed}, why
}

// lost returns the case without any marker (E13). It is judged by what the leader knows after the
// epoch was taken: what was committed before is in that, and not in what this node happens to
// have applied.
func lost(s Sequence, confirmed bool) (decision, string) {
	if !confirmed {
		return decision{deed: confirm}, ""
	}
	switch {
	case beginsAnew(s):
		return decision{deed: mark}, ""
	case s.Border > 0 && s.Published >= s.Border:
		return finished(s, marker{n: s.Published, hash: s.PublishedHash}), ""
	case s.Border == 0 && len(s.Units) == 0:
		return decision{deed: mark, marker: marker{n: s.Published, hash: s.PublishedHash}}, ""
	case s.Border > 0:
		return decision{deed: ask}, fmt.Sprintf("it has no marker, so nobody can know whether its job published the remaining output up to checkpoint %d", s.Border)
	}
	return decision{deed: ask}, fmt.Sprintf("its marker is gone (the offset of the group expired or was deleted), so nobody can know whether the output of checkpoint %d is in the topics", s.Units[0].ID)
}

// answered returns the marker that a person has asked for. A closed sink stays closed.
func answered(s Sequence, f found) (marker, bool) {
	if s.Resolved == nil || f.marker != nil && f.marker.closed {
		return marker{}, false
	}
	if u, ok := s.unit(*s.Resolved); ok {
		return markerOf(u), true
	}
	return marker{n: s.Published, hash: s.PublishedHash}, *s.Resolved == s.Published
}

// beginsAnew reports whether a sink without a marker never had one (E13). One that was taken over
// is opened, too, where nobody can know.
func beginsAnew(s Sequence) bool { return !s.Opened && s.Published == 0 }
