// Package textfile implements the byte-level layer of the text formats: compression, encodings, lines and positions.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows"
)

const (
	blockSize = 256 << 10
	// HeadSize is how much of a file's start a format may examine to find the file's layout.
	HeadSize = 128 << 10
	// keptOfOversized is how many bytes of an oversized record are copied into the record's dead letter.
	keptOfOversized = 64 << 10
	// longestSkip limits the search for the end of an oversized line, because a small compressed file can have gigabytes in one.
	longestSkip = 256 << 20
)

// Input is a sliding window over the decompressed UTF-8 text of a file. It has every method of rows.Reader except Next.
type Input struct {
	Data []byte // text that has been read but not consumed
	EOF  bool   // nothing follows Data

	stream
	buffer []byte
	large  bool  // the buffer has grown for a large record, whose memory was awaited
	err    error // follows Data
	offset int64 // of Data in the text
	lines  int64 // before Data
	line   int64 // where the last record began
}

// Open returns an Input whose Data holds the start of the text.
func Open(f rows.File, s ReadSettings) (*Input, error) {
	in := &Input{}
	err := in.open(f, s.Encoding)
	if err == nil {
		err = in.More()
	}
	if err == nil && len(in.Data) <= HeadSize {
		err = in.err
	}
	if err == nil && s.Encoding.Encoding == nil && isWide(in.Data) {
		err = in.Damaged(errWide)
	}
	if err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

var errWide = errors.New("it has zero bytes between its characters, as UTF-32 has, or UTF-16 without a byte order mark; " +
	"save it as UTF-8, or for UTF-16 set encoding to utf-16le or utf-16be")

// isWide reports whether a text starts with characters that are padded with zero bytes. Such text may be valid UTF-8, so nothing else
// would name the cause of its failing records.
func isWide(text []byte) bool {
	zeros := bytes.Count(text[:min(len(text), 4)], []byte{0})
	return zeros == 2 || zeros == 3
}

// More extends Data or sets EOF. It returns rows.ErrTooLarge if Data already exceeds the limit of a record.
func (in *Input) More() error {
	if len(in.Data) >= largestBuffer {
		return rows.ErrTooLarge
	}
	if in.err != nil {
		return in.err
	}
	window, err := in.grow(min(max(blockSize, 4*len(in.Data)), largestBuffer))
	if err != nil {
		return err
	}
	filled := copy(window, in.Data)
	for filled < len(window) && in.err == nil && !in.EOF {
		n, err := in.text.Read(window[filled:])
		filled, in.EOF = filled+n, errors.Is(err, io.EOF)
		if err != nil && !in.EOF {
			in.err = in.classify(err)
		}
	}
	in.Data = in.buffer[:filled]
	return nil
}

// `grow` resizes the buffer if necessary, and returns the part to fill. For a large record that part extends only a little beyond
// the data read so far, so that Shrink has little to keep.
func (in *Input) grow(size int) ([]byte, error) {
	in.large = in.large || len(in.Data) >= budget.LargeRecord
	if !in.large {
		if size > len(in.buffer) || size < len(in.buffer)/8 {
			in.buffer = make([]byte, size)
		}
		return in.buffer, nil
	}
	fill := min(len(in.Data)+beyond(len(in.Data)), size)
	if fill <= len(in.buffer) {
		size = len(in.buffer)
	} else if size > largestBuffer*3/4 { // or the largest buffer would follow one of nearly its size
		size = largestBuffer
	}
	if err := in.file.Memory.Await(2 * int64(size)); err != nil { // for the text and its row
		return nil, err
	}
	if size > len(in.buffer) {
		in.buffer = newBuffer(size)
	}
	return in.buffer[:fill], nil
}

// `beyond` returns how many more bytes to read, given the number of bytes of a large record that are already read.
func beyond(known int) int { return max(blockSize, known/8) }

// Shrink gives back the memory of a large record that has been consumed. If Shrink returns true, the caller must drop its own
// buffers too.
func (in *Input) Shrink() bool { return in.large && in.shrink() }

func (in *Input) shrink() bool {
	if len(in.Data) > beyond(len(in.buffer)) {
		return false
	}
	in.Data = slices.Clone(in.Data)
	releaseBuffer(in.buffer)
	in.buffer, in.large = nil, false
	return in.file.Memory.Await(0) == nil
}

// Take consumes and returns a record of n bytes that has the given number of line ends.
func (in *Input) Take(n, lines int) []byte {
	record := in.Data[:n]
	in.Data, in.offset = in.Data[n:], in.offset+int64(n)
	in.line, in.lines = in.lines+1, in.lines+int64(lines)
	return record
}

// Line consumes a line and returns it without its line ending. A line above the size limit causes a *rows.FailedRecord, and one
// far above it a *rows.DamagedFile.
func (in *Input) Line() ([]byte, error) {
	var oversized []byte
	start, number := in.offset, in.lines+1
	for {
		if in.EOF && len(in.Data) == 0 {
			return nil, io.EOF
		}
		if length, next := FirstLine(in.Data, in.EOF); next >= 0 {
			line := in.Take(next, 1)[:length]
			if oversized != nil {
				return nil, in.Failed(oversized, rows.ErrTooLarge)
			}
			return line, nil
		}
		if oversized != nil {
			in.Take(len(in.Data)-1, 0)
		}
		if in.offset-start > longestSkip {
			return nil, in.Damaged(fmt.Errorf("line %d has more than %d MiB, and a row may have at most %d MiB", number, longestSkip>>20, rows.MaxRecord>>20))
		}
		if err := in.More(); errors.Is(err, rows.ErrTooLarge) {
			oversized = slices.Clone(in.Data[:keptOfOversized])
		} else if err != nil {
			return nil, err
		}
	}
}

// FirstLine returns the length of the first line and the start of the next, which is -1 if more text is needed.
// LF, CRLF and CR each end a line.
func FirstLine(text []byte, eof bool) (length, next int) {
	for length < len(text) { // in steps, so that a file without LF is not searched to its end for each line
		step := text[length:min(len(text), length+1024)]
		end := bytes.IndexByte(step, '\n')
		if end < 0 {
			end = len(step)
		}
		if cr := bytes.IndexByte(step[:end], '\r'); cr >= 0 {
			end = cr
		}
		length += end
		if end < len(step) {
			break
		}
	}
	return length, SkipLineEnd(text, length, eof)
}

// SkipLineEnd returns the index after the line end or file end at text[i], or -1 if more text is needed.
func SkipLineEnd(text []byte, i int, eof bool) int {
	switch {
	case i+1 < len(text) && text[i] == '\r' && text[i+1] == '\n':
		return i + 2
	case i+1 < len(text) || i < len(text) && text[i] == '\n':
		return i + 1
	case eof:
		return len(text)
	}
	return -1
}

// CountLines returns the number of line ends in the text.
func CountLines(text []byte) int {
	n := bytes.Count(text, []byte("\n"))
	if returns := bytes.Count(text, []byte("\r")); returns > 0 {
		n += returns - bytes.Count(text, []byte("\r\n"))
	}
	return n
}

// Result returns the row that was built from the last record, or the record's failure.
func (in *Input) Result(record, row []byte, err error) ([]byte, error) {
	switch {
	case in.transcoded && bytes.Contains(record, []byte("\uFFFD")): // decoders replace invalid bytes silently
		err = rows.Reject("the text is not valid in the file's encoding")
	case err == nil && len(row) > rows.MaxRecord:
		err = rows.ErrTooLarge
	case err == nil:
		return row, nil
	}
	return nil, in.Failed(record, err)
}

// ErrEncoding is rows.ErrNotUTF8 with the remedy for a file.
var ErrEncoding = rows.Reject("%v; save the file as UTF-8, or set encoding, for example to windows-1252", rows.ErrNotUTF8)

// Failed returns the *rows.FailedRecord of the last record.
func (in *Input) Failed(record []byte, err error) error {
	if errors.Is(err, rows.ErrNotUTF8) {
		err = ErrEncoding
	}
	return &rows.FailedRecord{Place: in.Place(), Raw: slices.Clone(bytes.TrimRight(record, "\r\n")), Err: err}
}

// Resume moves forward to the given position, if there is one. Compressed or transcoded text has to be read up to that position.
func (in *Input) Resume(position []byte) error {
	offset, lines := in.offset, in.lines
	if err := rows.ParsePosition(position, &offset, &lines); err != nil || offset <= in.offset {
		return err
	}
	if in.direct() && offset-in.offset > int64(len(in.Data)) && offset <= in.file.Size-in.mark {
		in.seek(offset)
		in.Data, in.offset = nil, offset
	}
	for offset-in.offset > int64(len(in.Data)) {
		if in.EOF {
			return in.Damaged(errors.New("the file ends before the position in the checkpoint"))
		}
		in.Take(len(in.Data), 0)
		if err := in.More(); err != nil {
			return err
		}
	}
	in.Take(int(offset-in.offset), 0)
	in.lines = lines
	return nil
}

// EndsInLine implements rows.LineReader.
func (in *Input) EndsInLine() (bool, error) { return in.LacksEnding("\r\n") }

// LacksEnding reports whether the file ends in none of the given ASCII characters. It returns false for a compressed file, which is
// damaged if it is cut off.
func (in *Input) LacksEnding(characters string) (bool, error) {
	if in.unpacker != nil {
		return false, nil
	}
	tail := make([]byte, min(in.file.Size, 2))
	err := in.file.ReadFull(tail, in.file.Size-int64(len(tail)))
	tail = bytes.TrimSuffix(tail, []byte{0}) // of UTF-16
	return !bytes.ContainsAny(tail[max(len(tail)-1, 0):], characters), err
}

// Place implements rows.Reader.
func (in *Input) Place() rows.Place {
	return rows.Place{File: in.file.Name, Unit: "line", Number: in.line}
}

// AppendPosition implements rows.Reader.
func (in *Input) AppendPosition(dst []byte) []byte {
	return rows.AppendPosition(dst, in.offset, in.lines)
}

// Consumed implements rows.Reader.
func (in *Input) Consumed() int64 {
	if in.direct() {
		return in.mark + in.offset
	}
	return in.file.next - int64(in.raw.Buffered())
}
