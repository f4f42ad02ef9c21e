package sqltask

import (
	"bytes"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// entryPage, followed by the key of a map entry, names the page that starts there. It is keyedstate.RowEntry, which the engine may not import.
const entryPage byte = 1

// mapState implements relational.Maps.
type mapState struct{ fetcher }

// Get implements relational.Maps.
func (s *mapState) Get(key, field []byte) ([]byte, error) {
	e, err := s.entry(key, field)
	if err != nil {
		return nil, err
	}
	data, _ := e.MapGet(string(field))
	return data, nil
}

// Put implements relational.Maps.
func (s *mapState) Put(key, field, data []byte) {
	switch e, err := s.entry(key, nil); {
	case err != nil:
		s.rt.Fail(err)
	case data == nil:
		e.MapRemove(string(field))
	default:
		e.MapPut(string(field), data)
	}
}

// cell is a field of a map with its data.
type cell = statevalue.Entry

// A scan copies scanCells cells from the working copy at a time. Of the first page of a divided map it keeps startCells, so that the
// next minimum or top of a large group needs no page.
const scanCells, startCells = 8, 1024

// Scan implements relational.Maps.
func (s *mapState) Scan(key []byte, visit func(field, data []byte) (bool, error)) error {
	return s.ScanAfter(key, nil, visit)
}

// ScanAfter implements relational.Maps. It holds no entry while it visits, because a visit may evict the map, which is then divided.
func (s *mapState) ScanAfter(key, after []byte, visit func(field, data []byte) (bool, error)) error {
	var room [scanCells]cell
	var page []byte
	last := after
	for done := false; !done; {
		e, err := s.entry(key, nil)
		if err != nil {
			return err
		}
		cells := knownCells(room[:0], e, last)
		done = !e.Divided() && len(cells) < scanCells
		if e.Divided() && len(cells) == 0 {
			if cells, page, err = s.readPage(e, last, page, after != nil && page == nil); err != nil {
				return err
			}
			done = page == nil
		}
		for _, c := range cells {
			if more, err := visit(c.Key, c.Value); !more || err != nil {
				return err
			}
			last = c.Key
		}
	}
	return nil
}

// knownCells fills `cells` with those after `last`, as far as the working copy is known to have them all.
func knownCells(cells []cell, e workingcopy.Entry, last []byte) []cell {
	divided := e.Divided()
	for at := seekAfter(e, last); at.Valid() && len(cells) < cap(cells); at = at.Next() {
		if divided && bytes.Compare(at.Key(), e.KnownThrough()) > 0 {
			break
		}
		if !at.Absent() {
			cells = append(cells, cell{Key: at.Key(), Value: at.Value()})
		}
	}
	return cells
}

func seekAfter(e workingcopy.Entry, last []byte) workingcopy.Cursor {
	at := e.MapSeek(last)
	if at.Valid() && bytes.Equal(at.Key(), last) {
		return at.Next()
	}
	return at
}

// readPage returns the cells after `last` up to the end of a page, with the changes that the host lacks, and names the next page.
// With `seeks`, it skips the pages before `last`.
func (s *mapState) readPage(e workingcopy.Entry, last, page []byte, seeks bool) (cells []cell, next []byte, _ error) {
	if seeks {
		page = append([]byte{entryPage}, last...)
	}
	stored, next, err := s.fetchPage(e, page)
	if seeks && err == nil && len(stored) == 0 && next == nil { // the host may store the map as one value, which is only on the first page
		stored, _, err = s.fetchPage(e, nil)
	}
	if err != nil {
		return nil, nil, err
	}
	if cells, err = mergePage(stored, seekAfter(e, last), last, next == nil); err != nil {
		return nil, nil, err
	}
	switch {
	case last == nil && next == nil:
		e.MapWhole(cells)
	case bytes.Compare(last, e.KnownThrough()) <= 0:
		e.LearnNext(cells[:min(len(cells), startCells)])
	}
	return cells, next, nil
}

func (s *mapState) fetchPage(e workingcopy.Entry, page []byte) (stored, next []byte, _ error) {
	part := e.WantPage(page)
	if err := s.rt.Fetch(); err != nil {
		return nil, nil, err
	}
	return part.Page()
}

// mergePage merges a page with the local cells, which take precedence. Those after the page belong only to the final one.
func mergePage(page []byte, local workingcopy.Cursor, last []byte, final bool) (cells []cell, _ error) {
	takeLocal := func() {
		if !local.Absent() {
			cells = append(cells, cell{Key: local.Key(), Value: local.Value()})
		}
		last = local.Key()
		local = local.Next()
	}
	for len(page) > 0 {
		stored, rest, err := statevalue.NextEntry(page, false)
		if err != nil {
			return nil, err
		}
		page = rest
		for local.Valid() && bytes.Compare(local.Key(), stored.Key) <= 0 {
			takeLocal()
		}
		if bytes.Compare(stored.Key, last) > 0 {
			cells = append(cells, stored)
		}
	}
	for final && local.Valid() {
		takeLocal()
	}
	return cells, nil
}
