package snapshots

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/holdfast-io/holdfast/internal/diskspace"
)

// sortBytes is how many bytes of a state are sorted in memory; the rest spills to files.
const sortBytes = 64 << 20

// `record` is an entry that is sorted by state, key group and key.
type record struct {
	state, group uint32
	from         uint32 // its previous key group
	key, value   []byte
}

func compareRecords(a, b *record) int {
	return cmp.Or(cmp.Compare(a.state, b.state), cmp.Compare(a.group, b.group), bytes.Compare(a.key, b.key), cmp.Compare(a.from, b.from))
}

// recordOverhead is the approximate size of a record without its key and value.
const recordOverhead = 64

// sorter sorts more records than fit into memory. It writes sorted runs to files and merges the runs.
type sorter struct {
	dir    string // "": that for temporary files
	room   int    // bytes that a run may take in memory
	run    []record
	bytes  int
	runs   runs
	opened []*os.File
	// `disk` reserves space for the files. `spilled` is an upper bound on the size of the files in bytes.
	disk    *diskspace.Guard
	spilled int64
}

// add stores a copy of a record.
func (s *sorter) add(r record) error {
	both := make([]byte, 0, len(r.key)+len(r.value))
	both = append(append(both, r.key...), r.value...)
	r.key, r.value = both[:len(r.key):len(r.key)], both[len(r.key):]
	s.run = append(s.run, r)
	s.bytes += len(both) + recordOverhead
	if s.bytes < s.room {
		return nil
	}
	return s.spill()
}

// spill writes the in-memory run to a private temporary file.
func (s *sorter) spill() error {
	slices.SortFunc(s.run, func(a, b record) int { return compareRecords(&a, &b) })
	if err := s.disk.TakeTemporary(context.Background(), s.bytes); err != nil {
		return fmt.Errorf("sort a state by key: %w", err)
	}
	s.spilled += int64(s.bytes)
	s.disk.Unlinked(int64(s.bytes))
	f, err := os.CreateTemp(s.dir, "holdfast-sort-")
	if err != nil {
		return fmt.Errorf("sort a state by key: %w", err)
	}
	s.opened = append(s.opened, f)
	if err := os.Remove(f.Name()); err != nil {
		return fmt.Errorf("sort a state by key: %w", err)
	}
	w := bufio.NewWriterSize(f, 1<<20)
	for i := range s.run {
		if err := s.run[i].write(w); err != nil {
			return fmt.Errorf("sort a state by key: %w", err)
		}
	}
	if err := w.Flush(); err != nil {
		return fmt.Errorf("sort a state by key: %w", err)
	}
	clear(s.run)
	s.run, s.bytes = s.run[:0], 0
	return nil
}

// `end` finishes the input. It must be called after the last record is added.
func (s *sorter) end() error {
	slices.SortFunc(s.run, func(a, b record) int { return compareRecords(&a, &b) })
	sources := []*run{{left: s.run}}
	for _, f := range s.opened {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return fmt.Errorf("sort a state by key: %w", err)
		}
		sources = append(sources, &run{file: bufio.NewReaderSize(f, 1<<18)})
	}
	for _, r := range sources {
		more, err := r.advance()
		if err != nil {
			return err
		}
		if more {
			s.runs = append(s.runs, r)
		}
	}
	heap.Init(&s.runs)
	return nil
}

// restart rewinds to the first record.
func (s *sorter) restart() error {
	s.runs = nil
	return s.end()
}

// `head` returns the next record without consuming it, or nil if there is none.
func (s *sorter) head() *record {
	if len(s.runs) == 0 {
		return nil
	}
	return &s.runs[0].head
}

// `next` consumes the next record. `more` is false at the end.
func (s *sorter) next() (r record, more bool, err error) {
	if len(s.runs) == 0 {
		return record{}, false, nil
	}
	first := s.runs[0]
	r = first.head
	if more, err = first.advance(); err != nil {
		return record{}, false, err
	}
	if more {
		heap.Fix(&s.runs, 0)
	} else {
		heap.Pop(&s.runs)
	}
	return r, true, nil
}

func (s *sorter) close() error {
	var errs []error
	for _, f := range s.opened {
		errs = append(errs, f.Close())
	}
	s.disk.Unlinked(-s.spilled)
	s.opened, s.run, s.runs, s.spilled = nil, nil, nil, 0
	return errors.Join(errs...)
}

// A `run` is a sorted sequence of records, held in memory or in a file.
type run struct {
	left []record
	file *bufio.Reader
	head record
}

// advance moves to the next record. The result `more` is false at the end.
func (r *run) advance() (more bool, err error) {
	if r.file != nil {
		more, err = r.head.read(r.file)
		if err != nil {
			return false, fmt.Errorf("sort a state by key: %w", err)
		}
		return more, nil
	}
	if len(r.left) == 0 {
		return false, nil
	}
	r.head, r.left = r.left[0], r.left[1:]
	return true, nil
}

const recordHeader = 20

func (r *record) write(w *bufio.Writer) error {
	var h [recordHeader]byte
	for i, n := range []uint32{r.state, r.group, r.from, uint32(len(r.key)), uint32(len(r.value))} {
		binary.LittleEndian.PutUint32(h[4*i:], n)
	}
	_, err := w.Write(h[:])
	if err == nil {
		_, err = w.Write(r.key)
	}
	if err == nil {
		_, err = w.Write(r.value)
	}
	return err
}

// read reads a record into newly allocated memory. The result `more` is false at the end of the file.
func (r *record) read(f *bufio.Reader) (more bool, err error) {
	var h [recordHeader]byte
	if _, err := io.ReadFull(f, h[:]); errors.Is(err, io.EOF) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	n := func(i int) uint32 { return binary.LittleEndian.Uint32(h[4*i:]) }
	r.state, r.group, r.from = n(0), n(1), n(2)
	key := int(n(3))
	both := make([]byte, key+int(n(4)))
	r.key, r.value = both[:key:key], both[key:]
	_, err = io.ReadFull(f, both)
	return true, err
}

// `runs` implements [heap.Interface], ordering runs by their first record.
type runs []*run

func (r runs) Len() int           { return len(r) }
func (r runs) Less(i, j int) bool { return compareRecords(&r[i].head, &r[j].head) < 0 }
func (r runs) Swap(i, j int)      { r[i], r[j] = r[j], r[i] }

// Push implements [heap.Interface].
func (r *runs) Push(x any) { *r = append(*r, x.(*run)) }

// Pop implements [heap.Interface].
func (r *runs) Pop() any {
	last := (*r)[len(*r)-1]
	*r = (*r)[:len(*r)-1]
	return last
}
