package filesink

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"
	"os"
	"slices"

	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// spill is a local file for rows that must wait until the output file of their partition is open. The zero value is empty.
type spill struct {
	file *os.File
	w    *bufio.Writer
}

func (s *spill) add(dir string, partition int, r publish.Row) (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(dir, ".spill-"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil { // without a name, the file cannot outlive the process
			return err
		}
		s.w = bufio.NewWriterSize(s.file, 32<<10)
	}
	b := s.w.AvailableBuffer()
	for _, n := range [...]uint64{uint64(partition), r.Unit, r.Record, r.Index, uint64(len(r.Value))} {
		b = binary.AppendUvarint(b, n)
	}
	_, err = s.w.Write(append(b, r.Value...))
	return err
}

// `each` yields the rows in order. A row's value is valid until the next row.
func (s *spill) each(yield yieldRow) error {
	err := s.w.Flush()
	in := bufio.NewReaderSize(io.NewSectionReader(s.file, 0, math.MaxInt64), 256<<10)
	var r publish.Row
	var partition, size uint64
	for err == nil {
		if _, err := in.Peek(1); err == io.EOF {
			break
		}
		for _, n := range [...]*uint64{&partition, &r.Unit, &r.Record, &r.Index, &size} {
			if *n, err = binary.ReadUvarint(in); err != nil {
				return err
			}
		}
		r.Value = slices.Grow(r.Value[:0], int(size))[:size]
		if _, err = io.ReadFull(in, r.Value); err == nil {
			err = yield(int(partition), r)
		}
	}
	return err
}

func (s *spill) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
}
