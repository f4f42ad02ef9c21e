package window

import (
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Layout reads the stored windows of an operator outside of its job, for tools. It is not safe for concurrent use.
type Layout struct {
	definition *holdfastv1.WindowDefinition
	kind       windowKind
	// `aligned` is nil for sessions and count windows.
	aligned *Aligned
}

// Stored is an accumulator together with the time range that it covers. In a count window, the range consists of value numbers.
type Stored struct {
	Window
	Accumulator []byte
}

// LayoutOf returns the layout of the windows that a job's specification defines.
func LayoutOf(d *holdfastv1.WindowDefinition) (*Layout, error) {
	a, err := assignerOf(d)
	if err != nil {
		return nil, err
	}
	if a.kind != byTime {
		return &Layout{definition: d, kind: a.kind}, nil
	}
	aligned, err := a.aligned()
	if err != nil {
		return nil, err
	}
	return &Layout{definition: d, kind: byTime, aligned: aligned}, nil
}

// Parts decodes a value of the state windows-TYPE. The accumulators point into b.
func (l *Layout) Parts(typ string, b []byte) (all []Stored, err error) {
	format := formatOf(l.kind, typ)
	for len(b) > 0 {
		var p Part
		if p, b, err = format.Next(b); err != nil {
			return nil, err
		}
		if l.aligned != nil {
			p.end = l.aligned.Slice(p.Start).End
		}
		if !format.IsBoundsOnly(p) {
			all = append(all, Stored{Window{p.Start, p.end}, p.Acc})
		}
	}
	return all, nil
}

// FirstAfter returns the first window that ends after t. The windows must be neither session windows nor count windows.
func (l *Layout) FirstAfter(t int64) Window { return l.aligned.FirstAfter(t) }

// From returns the sliding or count window that begins at the given start.
func (l *Layout) From(start int64) Window {
	if l.aligned == nil {
		return Window{start, start + int64(l.definition.Count)}
	}
	w, _ := l.aligned.LastOf(start)
	return w
}
