package window

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// Part is the stored accumulator for some values of a key: a slice of time, a session, or a block of counted values.
type Part struct {
	// Start and `end` delimit the part's range of times or value numbers. For a slice, `end` is 0, because the end can be derived
	// from Start.
	Start, end int64
	// `first` and `last` are the timestamps of the first and the last value in a block of a count window.
	first, last int64
	// unreported is set if the part has a value for which an early result or a revision is scheduled.
	unreported bool
	// `unstored` is set for a slice that has only provisional inputs, and so no accumulator.
	unstored bool
	Acc      []byte
}

// PartFormat describes the stored form of a key's open windows. Each part, which is a slice or a session, is written in little endian as:
//
//	start * 2 + unreported, 8 bytes | end, 8 bytes, not of slices | first and last, 16 bytes, of counted values | accumulator
//
// An accumulator that is not a number is preceded by its length, in 4 bytes. A count in a tumbling window thus takes 16 bytes,
// which the working copy stores inline with the key.
//
// After the current sessions come the outdated ones, with their start and end swapped, and with an empty accumulator. The newest
// expired session may follow in the same form, with the lowest bit set.
type PartFormat struct {
	numbers bool
	fields  int
}

// formatOf returns the format for the given window kind and accumulator type.
func formatOf(kind windowKind, typ string) PartFormat {
	return PartFormat{numbers: typ == "int64" || typ == "float64", fields: kind.fields()}
}

// NumberBytes is the size of an encoded int64 or float64.
const NumberBytes = 8

var errWindowState = errors.New("the stored windows are damaged, or were made by another function")

func (f PartFormat) head() int { return f.fields * NumberBytes }

// Next decodes the first part in b. The part's accumulator points into b.
func (f PartFormat) Next(b []byte) (p Part, rest []byte, err error) {
	size := NumberBytes
	head := f.head()
	if !f.numbers && len(b) >= head+4 {
		size = int(binary.LittleEndian.Uint32(b[head:]))
		head += 4
	}
	if len(b) < head || size > len(b)-head {
		return p, nil, errWindowState
	}
	var fields [4]int64
	for i := range f.fields {
		fields[i] = int64(binary.LittleEndian.Uint64(b[i*NumberBytes:]))
	}
	p = Part{Start: fields[0] >> 1, unreported: fields[0]&1 != 0, end: fields[1], first: fields[2], last: fields[3]}
	p.Acc = b[head : head+size : head+size]
	return p, b[head+size:], nil
}

func (f PartFormat) append(dst []byte, p Part) []byte {
	place := p.Start << 1
	if p.unreported {
		place |= 1
	}
	fields := [4]int64{place, p.end, p.first, p.last}
	for _, n := range fields[:f.fields] {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(n))
	}
	if !f.numbers {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(p.Acc)))
	}
	return append(dst, p.Acc...)
}

// IsBoundsOnly reports whether a part merely records the bounds of a former session.
func (f PartFormat) IsBoundsOnly(p Part) bool {
	return p.end < p.Start && f.fields == sessionFields
}

// appendBounds appends the bounds of an outdated or expired session.
func (f PartFormat) appendBounds(dst []byte, w Window, expired bool) []byte {
	bounds := Part{Start: w.End, end: w.Start, unreported: expired}
	if f.numbers {
		bounds.Acc = make([]byte, NumberBytes)
	}
	return f.append(dst, bounds)
}

// isExpired reports whether stored bounds belong to an expired session.
func (PartFormat) isExpired(bounds Part) bool { return bounds.unreported }

const sessionFields = 2

// `seek` returns the offset in b of the first slice that starts at or after the given time. A damaged part ends the search.
func (f PartFormat) seek(b []byte, start int64) int {
	if !f.numbers {
		rest := b
		for len(rest) > 0 {
			p, next, err := f.Next(rest)
			if err != nil || p.Start >= start {
				break
			}
			rest = next
		}
		return len(b) - len(rest)
	}
	low, high := 0, len(b)/numberSlice
	for low < high {
		middle := int(uint(low+high) >> 1)
		if startOf(b[middle*numberSlice:]) < start {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low * numberSlice
}

// numberSlice is the size of a slice whose accumulator is a number.
const numberSlice = 2 * NumberBytes

// startOf returns the start of the first part in b.
func startOf(b []byte) int64 { return int64(binary.LittleEndian.Uint64(b)) >> 1 }

// `find` returns the offset of a slice's accumulator in b, or a negative number if there is none. It finds only reported parts
// with numeric accumulators.
func (f PartFormat) find(b []byte, start int64) int {
	at := len(b) - numberSlice // most values belong to the newest slice
	if at > 0 && int64(binary.LittleEndian.Uint64(b[at:])) != start<<1 {
		at = f.seek(b, start)
	}
	if at < 0 || at+numberSlice > len(b) || int64(binary.LittleEndian.Uint64(b[at:])) != start<<1 {
		return -1
	}
	return at + NumberBytes
}

// StoredParts reads and writes the current key's parts in a state of the operator.
type StoredParts struct {
	Op     *chain.Operator
	Index  int
	Format PartFormat
	// outdated holds the bounds of the sessions whose last results are out of date. Load reads them, and Save writes them back.
	outdated []Window
	// expired holds the bounds of the key's newest expired session, if records could still belong to it. It has at most one element.
	expired []Window
	// `before` and `after` are the numbers of bytes around the parts that were loaded, which Save leaves unchanged.
	before, after int
	// heldSlices is nil unless new slices may be held outside the state.
	heldSlices *heldSlices
	// The following buffers are reused.
	parts         []Part
	held, scratch []byte
}

// Load returns the parts of the current key. They are valid until the next Load.
func (o *StoredParts) Load() ([]Part, error) {
	e, err := o.Op.Entry(o.Index)
	if err != nil {
		return nil, err
	}
	o.heldSlices.merge(e)
	held, _ := e.Value()
	o.before, o.after = 0, 0
	return o.decode(held)
}

// loadSlices is like Load, but only for the slices that start from `from` through `through`, and for the next slice. It thus
// costs a key with many open windows little more than a key with few.
func (o *StoredParts) loadSlices(from, through int64) ([]Part, error) {
	e, err := o.Op.Entry(o.Index)
	if err != nil {
		return nil, err
	}
	o.heldSlices.merge(e)
	held, _ := e.Value()
	begin := o.Format.seek(held, from)
	after := held[begin+o.Format.seek(held[begin:], Later(through, 1)):]
	if len(after) > 0 {
		if _, after, err = o.Format.Next(after); err != nil {
			return nil, o.Op.StateError(o.Index, "read", err)
		}
	}
	o.before, o.after = begin, len(after)
	return o.decode(held[begin : len(held)-len(after)])
}

func (o *StoredParts) decode(held []byte) (_ []Part, err error) {
	o.held, o.parts, o.outdated = append(o.held[:0], held...), o.parts[:0], o.outdated[:0]
	o.expired = o.expired[:0]
	for b := o.held; len(b) > 0; {
		var p Part
		if p, b, err = o.Format.Next(b); err != nil {
			return nil, o.Op.StateError(o.Index, "read", err)
		}
		switch {
		case !o.Format.IsBoundsOnly(p):
			o.parts = append(o.parts, p)
		case o.Format.isExpired(p):
			o.expired = append(o.expired, Window{Start: p.end, End: p.Start})
		default:
			o.outdated = append(o.outdated, Window{Start: p.end, End: p.Start})
		}
	}
	return o.parts, nil
}

// Save stores the parts of the current key in place of those that were loaded.
func (o *StoredParts) Save(parts []Part) error {
	e, err := o.Op.Entry(o.Index)
	if err != nil {
		return err
	}
	if len(parts)+len(o.outdated)+len(o.expired)+o.before+o.after == 0 {
		e.Delete()
		return nil
	}
	o.scratch = o.scratch[:0]
	for _, p := range parts {
		o.scratch = o.Format.append(o.scratch, p)
	}
	for _, w := range o.outdated {
		o.scratch = o.Format.appendBounds(o.scratch, w, false)
	}
	for _, w := range o.expired {
		o.scratch = o.Format.appendBounds(o.scratch, w, true)
	}
	if err := o.Op.Runtime.CheckPieced(o.before + len(o.scratch) + o.after); err != nil {
		return o.Op.StateError(o.Index, "write", fmt.Errorf("the open windows of a key: %w", err))
	}
	if o.before+o.after == 0 {
		e.Put(o.scratch)
		return nil
	}
	held, _ := e.Value()
	e.Splice(o.before, len(held)-o.after, o.scratch)
	return nil
}
