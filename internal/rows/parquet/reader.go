package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows"
)

type reader struct {
	rows.Absence
	file      rows.File
	converter rows.Converter
	groups    []rowGroup // not yet started
	columns   []*columnReader
	assemble  assembler
	constants rows.Constants
	reserved  int
	pages     pageMemory

	// Row numbers within the file: the next row, the bounds of the current row group, and the end of the file.
	next, groupStart, groupEnd, total int64

	row []byte
	// rowRoom is how large the row may become before the reader has to wait for more memory.
	rowRoom int
	err     error // final
}

// NewReader implements rows.FileFormat. A position is the number of rows already read from the file.
func (f *Format) NewReader(file rows.File, position []byte) (_ rows.Reader, err error) {
	s := f.FileSettings
	s.Conventions = file.Conventions
	r := &reader{file: file, converter: *s.SourceConverter(), pages: pageMemory{budget: file.Memory, tempDir: file.TempDir}, rowRoom: budget.LargeRecord}
	defer r.catch(&err)
	if err := rows.ParsePosition(position, &r.next); err != nil {
		return nil, err
	}
	if file.Size > 0 {
		members, err := r.project(r.readFooter(f.Read), s)
		if err != nil {
			return nil, rows.Mismatched("%s: %v", file.Name, err)
		}
		r.assemble = object(members)
	}
	if r.next > r.total {
		fail("the file ends before the position in the checkpoint")
	}
	if r.total > 0 && len(r.columns) == 0 && len(r.constants) == 0 {
		fail("the file has rows but no columns")
	}
	return r, nil
}

func (r *reader) catch(err *error) {
	switch p := recover().(type) {
	case nil:
		return
	case outage:
		r.err = p.err
	case damage:
		r.err = &rows.DamagedFile{File: r.file.Name, Err: errors.New(string(p))}
	default:
		r.err = &rows.DamagedFile{File: r.file.Name, Err: fmt.Errorf("a decoder panicked: %v", p)}
	}
	*err = r.err
}

func (r *reader) readAt(b []byte, offset int64) { must(r.file.ReadFull(b, offset)) }

// `grow` returns a buffer of n bytes for the current row group. It reuses `old` if that is large enough. Otherwise it allocates a
// new buffer, and does not copy the content of `old`.
func (r *reader) grow(old []byte, n int) []byte {
	if n <= cap(old) {
		return old[:n]
	}
	size := max(n, min(cap(old)+cap(old)/4, maxPage))
	r.reserved += size - cap(old)
	if r.reserved > maxPages {
		fail("the pages of one row need more than 1 GiB; declare fewer columns")
	}
	return r.pages.allocate(size)[:n]
}

// makeRoom waits until there is enough memory to add `value` to a large row. It returns false if the value would exceed the row
// size limit.
func (r *reader) makeRoom(row, value []byte) bool {
	if len(value) > rows.MaxRecord {
		return false
	}
	size := len(row) + len(value)
	r.rowRoom = min(size+size/4, rows.MaxRecord)
	must(r.file.Memory.Await(2 * int64(r.rowRoom))) // memory for the row, and for the row's converted values
	return true
}

// `must` aborts the reader if err is not nil. It is for errors that are not the file's fault.
func must(err error) {
	if err != nil {
		panic(outage{err})
	}
}

func (r *reader) readFooter(s ReadSettings) (root *node) {
	tail := make([]byte, 8)
	if r.file.Size >= 12 {
		r.readAt(tail, r.file.Size-8)
	}
	size := int64(binary.LittleEndian.Uint32(tail))
	switch {
	case string(tail[4:]) == "PARE":
		fail("encrypted files are not supported")
	case string(tail[4:]) != magic && rows.HasTarName(r.file.Name):
		fail("%v", rows.ErrTar)
	case string(tail[4:]) != magic:
		fail("the file does not end in %s: it is cut off, or is not Parquet", magic)
	case size > maxPage || size > r.file.Size-12:
		fail("the footer is larger than the file or than 256 MiB")
	}
	var metadata footer
	must(r.file.Memory.Keep(size))
	encoded := make([]byte, size)
	r.readAt(encoded, r.file.Size-8-size)
	_, listed := measure(encoded)
	must(r.file.Memory.Keep(size + int64(listed)*listedBytes))
	if unmarshal(encoded, &metadata) == 0 {
		panic(cutOff)
	}
	p := schemaParser{elements: metadata.Schema}
	root, r.groups = p.parse(nil, 0), metadata.RowGroups
	if s.Durations != "number" {
		root.markDurations(metadata.durationUnits(p.leaves))
	}
	for _, g := range r.groups {
		r.total += g.NumRows
		if g.NumRows < 0 || r.total < 0 || len(g.Columns) != p.leaves {
			fail("a row group does not fit the schema")
		}
	}
	if r.total < metadata.NumRows {
		fail("the row groups have %d of %d rows", r.total, metadata.NumRows)
	}
	return root
}

// `project` returns the declared columns, converted to their types, or else all columns.
func (r *reader) project(root *node, s rows.FileSettings) (members []member, err error) {
	r.constants = s.Constants(r.file).Without(root.names())
	keepCounts(root, &rows.Type{Kind: rows.Row, Fields: s.Spellings()})
	if s.Columns == nil {
		err = respell(root, &rows.Type{Kind: rows.Row, Fields: s.RowType})
		r.Absence = s.AbsentField(root.names(), r.constants.Names())
		return r.withTimesOf(s.RowType, root, r.members(root)), err
	}
	s.Columns = s.Columns.Without(r.constants.Names())
	indexes, err := s.Match(root.names())
	r.Absence = s.Absence(indexes, root.names())
	for i, index := range indexes {
		if c := &s.Columns[i]; index >= 0 && !c.Type.Unread {
			markText(root.children[index], &c.Type)
			members = append(members, member{c.Name, rows.Label(c.Name), converted(r.field(root.children[index]), r.converter.Normalizer(&c.Type))})
		}
	}
	return members, err
}

func converted(assemble assembler, normalize rows.Normalizer) assembler {
	var value []byte
	return func(dst []byte) (_ []byte, err error) {
		if value, err = assemble(value[:0]); err != nil {
			return dst, err
		}
		dst, err = normalize(dst, value)
		if cap(value) > budget.LargeRecord {
			value = nil
		}
		return dst, err
	}
}

func (r *reader) Next() (_ []byte, err error) {
	if r.err != nil {
		return nil, r.err
	}
	if r.next == r.total {
		return nil, io.EOF
	}
	defer r.catch(&err)
	if r.rowRoom > budget.LargeRecord {
		r.row, r.rowRoom = nil, budget.LargeRecord
		must(r.file.Memory.Await(0))
	}
	if r.next >= r.groupEnd {
		r.startGroup()
	}
	if r.row, err = r.assemble(r.row[:0]); err == nil && len(r.constants) > 0 {
		r.row, err = r.constants.AddTo(r.row)
	}
	following := r.next + 1 - r.groupStart
	for _, c := range r.columns {
		if err != nil {
			c.skipTo(following)
		}
		if c.row != following || c.repetition != 0 {
			fail("the levels of column %q contradict those beside it", c.element.Name)
		}
	}
	r.next++
	if err != nil {
		return nil, &rows.FailedRecord{Place: r.Place(), Err: err}
	}
	return r.row, nil
}

// startGroup moves the columns to the next row, which is in a later row group.
func (r *reader) startGroup() {
	var g rowGroup
	for r.next >= r.groupEnd {
		g, r.groups = r.groups[0], r.groups[1:]
		r.groupStart, r.groupEnd = r.groupEnd, r.groupEnd+g.NumRows
	}
	for _, c := range r.columns {
		c.forget()
	}
	r.reserved = 0
	r.pages.release()
	for _, c := range r.columns {
		c.start(&g.Columns[c.leaf])
		c.skipTo(r.next - r.groupStart)
	}
}

func (r *reader) Place() rows.Place {
	return rows.Place{File: r.file.Name, Unit: "row", Number: r.next}
}

func (r *reader) AppendPosition(dst []byte) []byte { return rows.AppendPosition(dst, r.next) }

func (r *reader) Consumed() int64 {
	if r.next == r.total {
		return r.file.Size
	}
	return int64(float64(r.file.Size) * float64(r.next) / float64(r.total))
}

func (r *reader) Close() {
	r.groups, r.columns, r.assemble, r.err = nil, nil, nil, io.ErrClosedPipe
	r.pages.release()
	r.file.Memory.Release()
}
