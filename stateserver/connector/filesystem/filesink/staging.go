package filesink

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// maxOpen is how many files are written at once.
	maxOpen = 64
	// maxPartitions bounds the partitions of one commit.
	maxPartitions = 50_000
	// maxBuffered is the most memory that all open files may buffer together, on a node with enough memory. Above this limit, the
	// largest buffer is flushed. The limit is checked after every checkEvery bytes of rows.
	maxBuffered, checkEvery = 48 << 20, 256 << 10
)

// partition is one directory of a commit.
type partition struct {
	number int // partitions are numbered in order of first appearance
	dir    string
	timed  bool
	end    int64 // the end of a time partition, in ms
	// The open file, and how many rows it has.
	file   storage.Stager
	writer rows.Writer
	rows   int
}

// staging writes the files of one attempt to commit.
type staging struct {
	*target
	out  *publish.Output
	name string // the prefix of the files' names, unique to the attempt

	partitioner *partitioner
	byDir       map[string]*partition
	partitions  []*partition
	writing     []*partition
	letters     storage.Stager
	// sample is the first row that has a partition, and sampleTime holds that row's time directories.
	sample     []byte
	sampleTime string

	all                []storage.Stager
	files              []storage.StagedFile
	unchecked, written int64
}

// `stage` writes the rows of a commit into files that readers cannot see yet.
func (t *target) stage(ctx context.Context, out *publish.Output) ([]storage.StagedFile, error) {
	s := &staging{
		target: t, out: out, name: fmt.Sprintf("%s%08d-%.8s", t.prefix, t.number+1, strings.ToLower(rand.Text())),
		partitioner: newPartitioner(t.config), byDir: map[string]*partition{},
	}
	err := s.writeAll(ctx, 0, maxOpen, func(yield yieldRow) error {
		return out.Rows(ctx, func(r publish.Row) error {
			p, err := s.partitionOf(r)
			if err != nil {
				return s.failed(ctx, r, err)
			}
			return yield(p.number, r)
		})
	})
	if err == nil {
		err = s.checkLayout(ctx)
	}
	if err == nil && s.letters != nil {
		err = s.finishFile(s.letters)
	}
	if err != nil {
		for _, f := range s.all {
			f.Abort()
		}
		return nil, err
	}
	size := 0.0
	for _, u := range out.Units {
		size += float64(u.Size)
	}
	t.shrinking = min(max(size/float64(s.written+1), 1), maxShrinking)
	return s.files, nil
}

func (s *staging) partitionOf(r publish.Row) (*partition, error) {
	if r.Value == nil {
		return nil, rows.Reject("a record without a value is a delete, which files cannot take")
	}
	if err := s.partitioner.locate(r); err != nil {
		return nil, err
	}
	p := s.byDir[string(s.partitioner.dir)]
	if p != nil {
		return p, nil
	}
	if s.sample == nil && len(s.levels) > 0 {
		s.sample, s.sampleTime = slices.Clone(r.Value), s.partitioner.timeDir
	}
	if len(s.partitions) == maxPartitions {
		return nil, publish.Misfit(s.url, "the rows of one commit have more than %d partitions; set partition-by to columns with fewer values", maxPartitions)
	}
	if p = (&partition{number: len(s.partitions), dir: string(s.partitioner.dir), timed: s.partitioner.timed}); p.timed {
		p.end = s.partitioner.end()
	}
	s.byDir[p.dir], s.partitions = p, append(s.partitions, p)
	return p, nil
}

// yieldRow is a callback that receives a row and the number of its partition.
type yieldRow func(partition int, r publish.Row) error

// writeAll writes all rows that `each` yields, with at most maxOpen partition files open at a time. It directly writes the rows of
// the maxOpen partitions whose numbers start at `first`. It spills all other rows to local files, and then calls itself for each
// spill file. As in a radix sort, one base-maxOpen digit of a row's partition number selects the spill file. `unit` is that digit's
// place value, and each level of recursion uses the next higher digit.
func (s *staging) writeAll(ctx context.Context, first, unit int, each func(yieldRow) error) error {
	var spills [maxOpen]spill
	defer func() {
		for i := range spills {
			spills[i].close()
		}
	}()
	err := each(func(number int, r publish.Row) error {
		if number < first+maxOpen {
			return s.write(ctx, s.partitions[number], r)
		}
		return spills[number/unit%maxOpen].add(s.temp, number, r)
	})
	for err == nil && len(s.writing) > 0 {
		err = s.closeFile(ctx, s.writing[0])
	}
	for i := range spills {
		if err == nil && spills[i].file != nil {
			err = s.writeAll(ctx, first+i*unit, unit*maxOpen, spills[i].each)
		}
	}
	return err
}

func (s *staging) write(ctx context.Context, p *partition, r publish.Row) (err error) {
	if p.writer == nil {
		if p.file, err = s.create(ctx, p.dir, s.format.Extension()); err != nil {
			return err
		}
		if p.writer, err = s.format.NewWriter(p.file, pathColumns(s.levels)...); err != nil {
			return err
		}
		p.rows, s.writing = 0, append(s.writing, p)
	}
	if err := p.writer.Write(r.Value); err != nil {
		return s.failed(ctx, r, err)
	}
	p.rows++
	s.unchecked += int64(len(r.Value))
	if s.unchecked < min(checkEvery, int64(s.FileSize)/4) {
		return nil
	}
	s.unchecked = 0
	if p.writer.Size() > 2*int64(s.FileSize) { // one checkpoint can fill many files
		return s.closeFile(ctx, p)
	}
	return s.limitMemory()
}

// limitMemory flushes the file with the largest buffer if all buffers together are too large.
func (s *staging) limitMemory() error {
	var total, most int64
	var largest rows.Writer
	for _, p := range s.writing {
		n := p.writer.Buffered()
		total += n
		if n > most {
			most, largest = n, p.writer
		}
	}
	if total > int64(s.out.Room(maxBuffered)) {
		return largest.Flush()
	}
	return nil
}

func (s *staging) create(ctx context.Context, dir, extension string) (storage.Stager, error) {
	f, err := s.store.Stage(ctx, fmt.Sprintf("%s%s-%04d%s", dir, s.name, len(s.all), extension))
	if err != nil {
		return nil, err
	}
	s.all = append(s.all, f)
	return f, publish.At(ctx, crashpoint.Producing)
}

func (s *staging) closeFile(ctx context.Context, p *partition) error {
	w := p.writer
	p.writer, s.writing = nil, slices.DeleteFunc(s.writing, func(x *partition) bool { return x == p })
	if err := w.Close(); err != nil || p.rows == 0 {
		p.file.Abort()
		return err
	}
	s.written += w.Size()
	s.out.DroppedFields += uint64(w.Dropped())
	if err := s.finishFile(p.file); err != nil || !p.timed {
		return err
	}
	return s.open.add(ctx, p)
}

func (s *staging) finishFile(f storage.Stager) error {
	staged, err := f.Finish()
	s.files = append(s.files, staged)
	return err
}

// `letter` is a dead letter: one line of a file under _rejected. A value that is not UTF-8 is stored in Bytes.
type letter struct {
	Checkpoint uint64 `json:"checkpoint"`
	Record     uint64 `json:"record"`
	Reason     string `json:"reason"`
	Key        string `json:"key,omitempty"`
	Value      string `json:"value,omitempty"`
	Bytes      []byte `json:"value_base64,omitempty"`
}

// `failed` handles the error for one row. It sets the row aside if the error is a rejection of that row and the job allows
// rejections. Otherwise it returns an error.
func (s *staging) failed(ctx context.Context, r publish.Row, cause error) error {
	rejection, ok := errors.AsType[*rows.Rejection](cause)
	if !ok {
		return cause
	}
	keep, err := s.out.Reject(r, rejection.Error())
	if keep && s.letters == nil {
		s.letters, err = s.create(ctx, "_rejected/", ".rejected")
	}
	if !keep || err != nil {
		return err
	}
	l := letter{Checkpoint: r.Unit, Record: r.Record, Reason: rejection.Error(), Key: string(r.Key), Value: string(r.Value)}
	if !utf8.Valid(r.Value) {
		l.Value, l.Bytes = "", r.Value
	}
	return json.NewEncoder(s.letters).Encode(l)
}
