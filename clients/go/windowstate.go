package holdfast

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// windowPart is what is kept of some of the values of a key: of a slice of time, a session, or a block of values that are counted.
type windowPart struct {
	// start and end are its time, or the numbers of its values; of a slice, which has an end by itself, end is 0.
	start, end int64
	// first and last are the times of values that are counted.
	first, last int64
	// changed: early results have not had it yet. Of a session that the watermark has closed: its revision is pending.
	changed bool
	acc     []byte
}

// partFormat is how the parts of a key are written, one after the other, in little endian:
//
//	start * 2 + changed, 8 bytes | end, 8 bytes, not of slices | first and last, 16 bytes, of counted values | accumulator
//
// Before an accumulator that is not a number stands its length, in 4 bytes. So a count in a tumbling window has 16 bytes, which is what
// the working copy keeps beside its key.
//
// After the sessions come those whose results a revision is to replace, with start and end swapped and an empty accumulator.
type partFormat struct {
	numbers bool
	fields  int
}

const numberBytes = 8

var errWindowState = errors.New("the stored windows are damaged, or were made by another function")

func (f partFormat) head() int { return f.fields * numberBytes }

// next takes the first part apart. Its accumulator stays where it is.
func (f partFormat) next(b []byte) (p windowPart, rest []byte, err error) {
	size := numberBytes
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
		fields[i] = int64(binary.LittleEndian.Uint64(b[i*numberBytes:]))
	}
	p = windowPart{start: fields[0] >> 1, changed: fields[0]&1 != 0, end: fields[1], first: fields[2], last: fields[3]}
	p.acc = b[head : head+size : head+size]
	return p, b[head+size:], nil
}

func (f partFormat) append(dst []byte, p windowPart) []byte {
	place := p.start << 1
	if p.changed {
		place |= 1
	}
	fields := [4]int64{place, p.end, p.first, p.last}
	for _, n := range fields[:f.fields] {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(n))
	}
	if !f.numbers {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(p.acc)))
	}
	return append(dst, p.acc...)
}

// isReplaced reports whether a part is only the note of a session that a revision is to replace.
func (f partFormat) isReplaced(p windowPart) bool {
	return p.end < p.start && f.fields == sessionFields
}

const sessionFields = 2

// find is where the accumulator of a slice begins, in parts that have numbers and have not changed; below 0: there is none.
func (f partFormat) find(b []byte, start int64) int {
	for at := len(b) - 2*numberBytes; at >= 0; at -= 2 * numberBytes {
		if int64(binary.LittleEndian.Uint64(b[at:])) == start<<1 {
			return at + numberBytes
		}
	}
	return -1
}

// storedParts are the parts of the key in hand, in a state of the operator.
type storedParts struct {
	op     *operatorContext
	index  int
	format partFormat
	// replaced are the sessions of the key whose results a revision is to replace. load sets them, and save keeps them.
	replaced []TimeWindow
	// What follows is used again.
	parts         []windowPart
	held, scratch []byte
}

// load gives the parts of the key, which stay valid until the next load.
func (o *storedParts) load() ([]windowPart, error) {
	e, err := o.op.entry(o.index)
	if err != nil {
		return nil, err
	}
	held, _ := e.Value()
	o.held, o.parts, o.replaced = append(o.held[:0], held...), o.parts[:0], o.replaced[:0]
	for b := o.held; len(b) > 0; {
		var p windowPart
		if p, b, err = o.format.next(b); err != nil {
			return nil, o.op.stateError(o.index, "read", err)
		}
		if o.format.isReplaced(p) {
			o.replaced = append(o.replaced, TimeWindow{Start: p.end, End: p.start})
		} else {
			o.parts = append(o.parts, p)
		}
	}
	return o.parts, nil
}

// save keeps the parts of the key.
func (o *storedParts) save(parts []windowPart) error {
	e, err := o.op.entry(o.index)
	if err != nil {
		return err
	}
	if len(parts) == 0 {
		e.Delete()
		return nil
	}
	o.scratch = o.scratch[:0]
	for _, p := range parts {
		o.scratch = o.format.append(o.scratch, p)
	}
	for _, w := range o.replaced {
		note := windowPart{start: w.End, end: w.Start}
		if o.format.numbers {
			note.acc = make([]byte, numberBytes)
		}
		o.scratch = o.format.append(o.scratch, note)
	}
	if err := o.op.rt.CheckPieced(len(o.scratch)); err != nil {
		return o.op.stateError(o.index, "write", fmt.Errorf("the open windows of a key: %w", err))
	}
	e.Put(o.scratch)
	return nil
}
