package publish

import (
	"io"
	"testing"
)

func TestDecide_Table(t *testing.T) {
	u := func(id, prev uint64) Unit {
		return Unit{ID: id, Prev: prev, Hash: [32]byte{1}, SequenceHash: [32]byte{byte(id)}}
	}
	at := func(n uint64) Found { return Found{Marker: &Marker{N: n}} }
	of := func(x Unit) Found { m := markerOf(x); return Found{Marker: &m} }
	closed := func(n uint64) Found { return Found{Marker: &Marker{N: n, Closed: true}} }
	two, five := uint64(2), uint64(5)
	open := Sequence{Opened: true, Published: 2, Units: []Unit{u(4, 2), u(5, 4)}}
	resolved := open
	resolved.Resolved = &two
	stale := open
	stale.Resolved = &five
	gap := open
	gap.Units = []Unit{u(5, 4)}
	other := u(4, 2)
	other.SequenceHash[1] = 1 // the contents are the same
	border := Sequence{Opened: true, Published: 2, Units: []Unit{u(4, 2)}, Border: 4}
	closes := border
	closes.Close = true
	done := Sequence{Opened: true, Published: 2, PublishedHash: make([]byte, 32), Units: []Unit{u(4, 2)}}
	elsewhere := u(2, 0)
	unknown := Sequence{Opened: true, OpenedUnknown: true, Units: []Unit{u(4, 0)}, Border: 4}
	empty := Sequence{Opened: true, Published: 4, PublishedHash: make([]byte, 32), Border: 4, Close: true}
	for _, c := range []struct {
		name      string
		s         Sequence
		f         Found
		confirmed bool
		want      deed
		n         uint64 // of the unit or the marker
	}{
		{"next unit", open, at(2), false, publishUnits, 4},
		{"committed, not recorded", open, of(u(4, 2)), false, recordPublished, 4},
		{"committed the newest", open, of(u(5, 4)), false, recordPublished, 5},
		{"another hash", open, of(other), false, confirm, 0},
		{"another hash, confirmed", open, of(other), true, ask, 0},
		{"published of another sequence", done, of(elsewhere), true, ask, 0},
		{"published, its hash is not known", done, at(2), true, publishUnits, 4},
		{"at the border, of another sequence", border, of(other), true, ask, 0},
		{"all is published, of another sequence", empty, of(u(4, 2)), true, ask, 0},
		{"closed, of another sequence", closes, Found{Marker: &Marker{N: 4, Prev: 2, Hash: other.SequenceHash[:], Closed: true}}, true, ask, 0},
		{"the beginning, and another cluster may know of it", unknown, at(0), true, ask, 0},
		{"none, and another cluster may know of one", unknown, Found{}, true, ask, 0},
		{"a unit, and another cluster knows of it", unknown, of(u(4, 0)), true, recordPublished, 4},
		{"ahead of what is known", open, at(6), false, confirm, 0},
		{"ahead, confirmed", open, at(6), true, ask, 0},
		{"behind, confirmed", open, at(1), true, ask, 0},
		{"a unit is missing", gap, at(2), true, ask, 0},
		{"everything is published", Sequence{Opened: true, Published: 2}, at(2), false, rest, 0},
		{"the beginning is there", Sequence{Units: []Unit{u(1, 0)}}, at(0), false, recordOpened, 0},
		{"the first unit", Sequence{Opened: true, Units: []Unit{u(1, 0)}}, at(0), false, publishUnits, 1},
		{"nothing, not asked", Sequence{}, Found{}, false, confirm, 0},
		{"nothing, never opened", Sequence{Units: []Unit{u(1, 0)}}, Found{}, true, mark, 0},
		{"nothing, all is published", Sequence{Opened: true, Published: 7}, Found{}, true, mark, 7},
		{"nothing, output is open", open, Found{}, true, ask, 0},
		{"nothing, a person has answered", resolved, Found{}, true, mark, 2},
		{"nothing, the answer is another unit", stale, Found{}, true, mark, 5},
		{"the answer is in the marker", resolved, at(2), false, recordPublished, 2},
		{"foreign", open, Found{Doubt: io.EOF}, true, ask, 0},
		{"foreign, answered", resolved, Found{Doubt: io.EOF}, true, mark, 2},
		{"below the border", border, at(2), false, publishUnits, 4},
		{"at the border", border, of(u(4, 2)), false, recordPublished, 4},
		{"above the border", border, at(9), false, recordPublished, 9},
		{"above the border, closes", closes, at(9), false, mark, 9},
		{"at the border, closed", closes, closed(4), false, recordClosed, 0},
		{"a fork finds it closed", border, closed(4), false, recordClosed, 0},
		{"closed below the border", closes, closed(2), true, ask, 0},
		{"no marker of one taken over", border, Found{}, true, ask, 0},
		{"no marker, nothing is left", Sequence{Opened: true, Published: 4, Border: 4, Close: true}, Found{}, true, mark, 4},
		{"closed by a restore", open, closed(2), false, recordClosed, 0},
		{"closed, whatever a person says", resolved, closed(2), true, recordClosed, 0},
	} {
		c.f.MayExpire = true
		d := decide("j/op/0", c.s, c.f, c.confirmed)
		n := d.marker.N
		if d.deed == publishUnits {
			n = d.units[0].ID
		}
		if d.deed != c.want || c.n != 0 && n != c.n {
			t.Errorf("%s: deed %d of %d, want %d of %d", c.name, d.deed, n, c.want, c.n)
		}
		if (d.problem != nil) != (d.deed == ask || d.deed == recordClosed) {
			t.Errorf("%s: the problem is %v", c.name, d.problem)
		}
	}
}

func TestFitting_ConsecutiveUnitsUpToASize(t *testing.T) {
	unit := func(id, prev, size uint64) Unit { return Unit{ID: id, Prev: prev, Size: size} }
	const most = 100
	for _, c := range []struct {
		name  string
		units []Unit
		want  int
	}{
		{"one", []Unit{unit(4, 2, 9)}, 1},
		{"all", []Unit{unit(4, 2, 9), unit(5, 4, most-9), unit(9, 5, 0)}, 3},
		{"too many bytes", []Unit{unit(4, 2, 9), unit(5, 4, most-9), unit(6, 5, 1)}, 2},
		{"a large one first", []Unit{unit(4, 2, 2*most), unit(5, 4, 1)}, 1},
		{"a unit is missing", []Unit{unit(4, 2, 9), unit(6, 5, 9)}, 1},
	} {
		if got := Fitting(c.units, most); got != c.want {
			t.Errorf("%s: %d go together, want %d", c.name, got, c.want)
		}
	}
}
