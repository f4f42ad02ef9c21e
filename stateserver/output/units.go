package output

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/spool"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// readAhead is how much of a pack is read at once, so that the pack's small units do not cost a request each.
const readAhead = 4 << 20

// unitStore reads the waiting units of one sink from their current locations, as recorded in the log. Only one goroutine uses a
// unitStore.
type unitStore struct {
	p         *Publishers
	job, sink string
	pack      *openPack // the most recently read pack
}

// openPack holds a pack's index and a buffered range of the pack's file.
type openPack struct {
	entry   *holdfastv1.OutputUnit
	units   []*holdfastv1.OutputUnit
	offsets []uint64
	window  []byte
	start   uint64 // of the window
}

// unitOf converts an entry of the log or of a pack's index to a publish.Unit.
func unitOf(u *holdfastv1.OutputUnit) publish.Unit {
	x := publish.Unit{ID: u.CheckpointId, Prev: u.Prev, Records: u.Records, Size: u.Size, Packed: u.Pack != nil, Watermark: u.WatermarkMs, Completed: time.UnixMilli(u.CompletedMs)}
	x.InFlight = u.InFlight
	copy(x.Hash[:], u.Sha256)
	copy(x.SequenceHash[:], u.SequenceSha256)
	for _, part := range u.Parts {
		x.Parts = append(x.Parts, coordinator.ContentSize(part))
	}
	return x
}

// errNotWaiting is returned for output that was published or discarded, or that never existed.
var errNotWaiting = errors.New("the output is not waiting to be published")

// `entry` returns the entry that contains the given checkpoint's output, and the directory of the entry's files.
func (s *unitStore) entry(checkpoint uint64) (e *holdfastv1.OutputUnit, base string, err error) {
	var entries []*holdfastv1.OutputUnit
	s.p.node.Read(func(view *coordinator.View, _ *keyed.Store) { entries, base = view.WaitingOutput(s.job, s.sink) })
	i := coordinator.EntryOf(entries, checkpoint)
	if i < 0 {
		return nil, "", errNotWaiting
	}
	return entries[i], base, nil
}

// `index` returns the units of the entry that contains the given checkpoint's output.
func (s *unitStore) index(ctx context.Context, checkpoint uint64) ([]*holdfastv1.OutputUnit, error) {
	e, base, err := s.entry(checkpoint)
	if err != nil || e.Pack == nil {
		return []*holdfastv1.OutputUnit{e}, err
	}
	if err := s.openPack(ctx, base, e); err != nil {
		return nil, err
	}
	return s.pack.units, nil
}

// find returns the unit of a checkpoint.
func (s *unitStore) find(ctx context.Context, checkpoint uint64) (*holdfastv1.OutputUnit, error) {
	units, err := s.index(ctx, checkpoint)
	if err != nil {
		return nil, err
	}
	i, ok := searchUnits(units, checkpoint)
	if !ok {
		return nil, errNotWaiting
	}
	return units[i], nil
}

func searchUnits(units []*holdfastv1.OutputUnit, checkpoint uint64) (int, bool) {
	return slices.BinarySearchFunc(units, checkpoint, func(u *holdfastv1.OutputUnit, n uint64) int { return cmp.Compare(u.CheckpointId, n) })
}

// Unpack implements [publish.Sink]. The pack may have become part of a larger one.
func (s *unitStore) Unpack(ctx context.Context, pack publish.Unit) (units []publish.Unit, err error) {
	all, err := s.index(ctx, pack.ID)
	if err != nil {
		return nil, err
	}
	for _, u := range all {
		if pack.Prev < u.CheckpointId && u.CheckpointId <= pack.ID {
			units = append(units, unitOf(u))
		}
	}
	return units, nil
}

// openPack reads the index of a pack into s.pack, unless the index is already loaded.
func (s *unitStore) openPack(ctx context.Context, base string, e *holdfastv1.OutputUnit) error {
	if s.pack != nil && s.pack.entry == e {
		return nil
	}
	raw, err := s.read(ctx, base, e.Content, e.Size-e.Pack.IndexSize, e.Pack.IndexSize)
	if err != nil {
		return err
	}
	var index holdfastv1.PackIndex
	if sum := sha256.Sum256(raw); !bytes.Equal(sum[:], e.Pack.IndexSha256) || proto.Unmarshal(raw, &index) != nil {
		return fmt.Errorf("%w: the index of the pack %s has the wrong hash", spool.ErrDamaged, e.Content.GetFile().GetPath())
	}
	pack, offset := &openPack{entry: e, units: index.Units}, uint64(0)
	for _, u := range index.Units {
		if u.Size > e.Size-offset {
			return fmt.Errorf("%w: the pack %s has fewer bytes than its index declares", spool.ErrDamaged, e.Content.GetFile().GetPath())
		}
		pack.offsets, offset = append(pack.offsets, offset), offset+u.Size
	}
	s.pack = pack
	return nil
}

// Open implements [publish.Opener].
func (s *unitStore) Open(ctx context.Context, u publish.Unit) (io.ReadCloser, error) {
	e, base, err := s.entry(u.ID)
	if err != nil {
		return nil, err
	}
	if e.Pack == nil {
		s.pack = nil
		return &partsReader{parts: coordinator.Contents(e), open: func(c *holdfastv1.Content) (io.ReadCloser, error) { return s.open(ctx, base, c, 0, -1) }}, nil
	}
	if err := s.openPack(ctx, base, e); err != nil {
		return nil, err
	}
	p := s.pack
	i, ok := searchUnits(p.units, u.ID)
	if !ok {
		return nil, errNotWaiting
	}
	offset, size := p.offsets[i], p.units[i].Size
	if size > readAhead/4 {
		return s.open(ctx, base, e.Content, int64(offset), int64(size))
	}
	if offset < p.start || offset+size > p.start+uint64(len(p.window)) {
		p.start = offset
		if p.window, err = s.read(ctx, base, e.Content, offset, min(readAhead, e.Size-offset)); err != nil {
			return nil, err
		}
	}
	// Drop the unit from the buffer, so that a unit that turns out to be damaged is read from the storage again.
	content := p.window[offset-p.start:]
	p.window, p.start = content[size:], offset+size
	return io.NopCloser(bytes.NewReader(content[:size])), nil
}

// read returns `length` bytes of c, starting at `offset`.
func (s *unitStore) read(ctx context.Context, base string, c *holdfastv1.Content, offset, length uint64) ([]byte, error) {
	r, err := s.open(ctx, base, c, int64(offset), int64(length))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b := make([]byte, length)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	return b, nil
}

// open opens a byte range of c without checking the hash. A negative `length` reads to the end.
func (s *unitStore) open(ctx context.Context, base string, c *holdfastv1.Content, offset, length int64) (io.ReadCloser, error) {
	if c.GetFile() == nil {
		length, err := storage.CheckRange("the log", int64(len(c.GetInline())), offset, length)
		return io.NopCloser(io.NewSectionReader(bytes.NewReader(c.GetInline()), offset, length)), err
	}
	url := coordinator.UnitURL(base, c.GetFile().Path)
	dir, name := path.Split(url)
	st, release, err := s.p.storage(ctx, strings.TrimSuffix(dir, "/"))
	if err != nil {
		return nil, err
	}
	r, err := st.Open(ctx, name, offset, length)
	if err != nil {
		release()
		return nil, fmt.Errorf("open %s: %w", url, err)
	}
	return releasingReader{r, release}, nil
}

// releasingReader is a reader whose Close method calls `release`.
type releasingReader struct {
	io.ReadCloser
	release func()
}

func (r releasingReader) Close() error {
	defer r.release()
	return r.ReadCloser.Close()
}

// partsReader reads the parts of a unit in order, keeping one part open at a time.
type partsReader struct {
	parts   []*holdfastv1.Content
	open    func(*holdfastv1.Content) (io.ReadCloser, error)
	current io.ReadCloser
}

func (r *partsReader) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil && len(p) > 0 {
		switch {
		case len(r.parts) == 0:
			err = io.EOF
		case r.current == nil:
			r.current, err = r.open(r.parts[0])
		default:
			if n, err = r.current.Read(p); errors.Is(err, io.EOF) {
				r.parts, err = r.parts[1:], r.Close()
			}
		}
	}
	return n, err
}

func (r *partsReader) Close() (err error) {
	if r.current != nil {
		err = r.current.Close()
	}
	r.current = nil
	return err
}

// ReadRecord returns one record of a checkpoint's waiting output, or nil if there is no such record. Records are numbered from 1.
func (p *Publishers) ReadRecord(ctx context.Context, job, sink string, checkpoint, record uint64) (found *publish.Row, err error) {
	s := &unitStore{p: p, job: job, sink: sink}
	u, err := s.find(ctx, checkpoint)
	if errors.Is(err, errNotWaiting) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	err = publish.NewOutput(s, []publish.Unit{unitOf(u)}).Batches(ctx, math.MaxInt32, func(b publish.Batch) error {
		for r := range b.Rows {
			if r.Record == record {
				found = new(r)
			}
		}
		return nil
	})
	return found, err
}
