package rocksdb

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"path"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// States of the test spaces.
const (
	stBytes uint32 = 7
	stInt   uint32 = 9
	stFloat uint32 = 3
)

func testSpace() keyedstate.SpaceConfig {
	return keyedstate.SpaceConfig{Start: 0, End: 16, NumGroups: 16, MaxKeyBytes: 64, MaxValueBytes: 4096, States: []keyedstate.StateConfig{
		{ID: stBytes}, {ID: stInt, Type: keyedstate.TypeInt64}, {ID: stFloat, Type: keyedstate.TypeFloat64},
	}}
}

func newBackend(t testing.TB) *Backend {
	t.Helper()
	b, err := New(backend.Env{Dir: t.TempDir(), CacheBytes: 8 << 20})
	require.NoError(t, err)
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return b.(*Backend)
}

func openState(t testing.TB, b *Backend, name string, space keyedstate.SpaceConfig) *State {
	t.Helper()
	s, err := b.Open(context.Background(), backend.Spec{Name: name, Space: space})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s.(*State)
}

// sectionOf builds a section, op by op.
type sectionOf struct{ keyedstate.Section }

func section(state uint32) *sectionOf {
	return &sectionOf{keyedstate.Section{StateID: state, KeyGroup: keyedstate.ByHash}}
}

func (s *sectionOf) op(op keyedstate.Op, key, value string) *sectionOf {
	s.Ops = append(s.Ops, op)
	s.KeyLengths = append(s.KeyLengths, uint32(len(key)))
	s.Keys = append(s.Keys, key...)
	s.ValueLengths = append(s.ValueLengths, uint32(len(value)))
	s.Values = append(s.Values, value...)
	return s
}

func (s *sectionOf) put(key, value string) *sectionOf { return s.op(keyedstate.OpPut, key, value) }

func apply(t testing.TB, s backend.State, sections ...*sectionOf) {
	t.Helper()
	require.NoError(t, tryApply(s, sections...))
}

func tryApply(s backend.State, sections ...*sectionOf) error {
	var all []keyedstate.Section
	for _, sec := range sections {
		all = append(all, sec.Section)
	}
	return s.Apply(all, 0)
}

// contents reads a state by Scan, in pages of a few.
func contents(t testing.TB, s backend.State, state uint32) map[string]string {
	t.Helper()
	out := map[string]string{}
	var at keyedstate.Cursor
	for done := false; !done; {
		page, next, end, err := s.Scan(state, at, 7, 1<<20)
		require.NoError(t, err)
		keys, values := page.Keys, page.Values
		for i, n := range page.KeyLengths {
			out[string(keys[:n])] = string(values[:page.ValueLengths[i]])
			keys, values = keys[n:], values[page.ValueLengths[i]:]
		}
		at, done = next, end
	}
	return out
}

func getAt(t testing.TB, s backend.State, state uint32, key string, now int64) (string, bool) {
	t.Helper()
	var v keyedstate.Values
	require.NoError(t, s.Get(state, keyedstate.ByHash, []uint32{uint32(len(key))}, []byte(key), &v, now))
	return string(v.Values), v.Found[0] == 1
}

func i64(v int64) string { return string(binary.LittleEndian.AppendUint64(nil, uint64(v))) }

func f64(v float64) string {
	return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(v)))
}

// memoryFiles is checkpoint storage in memory.
type memoryFiles struct {
	mu      sync.Mutex
	files   map[string][]byte
	prefix  string // of the checkpoint
	written int    // bytes
	opened  int    // files
	fail    error  // of writes
	inline  int    // up to this size, bytes are inline

	snapshots int // so far

	peers []filestore.Peer
	read  atomic.Int64 // bytes
	// While away is set, reads fail and count in refused.
	away    atomic.Bool
	refused atomic.Int64
}

func newStorage() *memoryFiles { return &memoryFiles{files: map[string][]byte{}} }

func (s *memoryFiles) Create(_ context.Context, name, format string, shared bool) (backend.Writer, error) {
	dir := s.prefix
	if shared {
		dir = "shared/" + s.prefix
	}
	return &writer{s: s, h: &holdfastv1.StateHandle{Name: name, Format: format, File: path.Join(dir, name)}}, nil
}

type writer struct {
	s *memoryFiles
	h *holdfastv1.StateHandle
	b bytes.Buffer
}

func (w *writer) Write(p []byte) (int, error) {
	if w.s.fail != nil {
		return 0, w.s.fail
	}
	return w.b.Write(p)
}

func (w *writer) Commit() (*holdfastv1.StateHandle, error) {
	w.h.Size = uint64(w.b.Len())
	if w.b.Len() <= w.s.inline {
		w.h.File, w.h.Inline = "", w.b.Bytes()
		return w.h, nil
	}
	sum := sha256.Sum256(w.b.Bytes())
	w.h.Sha256 = sum[:]
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if _, ok := w.s.files[w.h.File]; ok {
		return nil, fmt.Errorf("%s is there", w.h.File)
	}
	w.s.files[w.h.File] = w.b.Bytes()
	w.s.written += w.b.Len()
	return w.h, nil
}

func (w *writer) Abort() {}

func (s *memoryFiles) content(h *holdfastv1.StateHandle) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, ok := s.files[h.File]
	switch {
	case s.away.Load():
		s.refused.Add(1)
		return nil, &storage.Error{Op: "read", URL: h.File, Kind: storage.ErrUnavailable}
	case !ok:
		return nil, &storage.Error{Op: "read", URL: h.File, Kind: storage.ErrNotFound}
	}
	s.opened++
	return b, nil
}

func (s *memoryFiles) Open(_ context.Context, h *holdfastv1.StateHandle) (io.ReadCloser, error) {
	if h.File == "" {
		return io.NopCloser(bytes.NewReader(h.Inline)), nil
	}
	b, err := s.content(h)
	if err != nil {
		return nil, err
	}
	s.read.Add(int64(len(b)))
	if sum := sha256.Sum256(b); uint64(len(b)) != h.Size || !bytes.Equal(sum[:], h.Sha256) {
		return io.NopCloser(io.MultiReader(bytes.NewReader(b[:len(b)/2]), failing{&storage.Error{Op: "read", URL: h.File, Kind: storage.ErrCorrupt}})), nil
	}
	return io.NopCloser(bytes.NewReader(b)), nil
}

func (s *memoryFiles) ReadAt(_ context.Context, h *holdfastv1.StateHandle, p []byte, offset int64) error {
	b, err := s.content(h)
	if err == nil {
		_, err = storage.CheckRange(h.File, int64(len(b)), offset, int64(len(p)))
	}
	if err == nil {
		s.read.Add(int64(copy(p, b[offset:])))
	}
	return err
}

func (s *memoryFiles) Sources() filestore.Sources {
	return filestore.Sources{Storage: s, Peers: s.peers}
}

// keepOnly deletes the files that none of the snapshots names, as the leader does.
func (s *memoryFiles) keepOnly(snapshots ...*backend.Base) {
	named := map[string]bool{}
	for _, x := range snapshots {
		for _, h := range x.Handles {
			named[h.File] = true
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.files, func(name string, _ []byte) bool { return !named[name] })
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// write cuts and writes a checkpoint.
func (s *memoryFiles) write(t testing.TB, st backend.State, n uint64, base *backend.Base, incremental bool) *backend.Base {
	t.Helper()
	snap, err := st.Cut(n)
	require.NoError(t, err)
	return s.finish(t, snap, n, base, incremental)
}

func (s *memoryFiles) finish(t testing.TB, snap backend.Snapshot, n uint64, base *backend.Base, incremental bool) *backend.Base {
	t.Helper()
	s.snapshots++
	s.prefix = fmt.Sprintf("chk-%d-%d", n, s.snapshots)
	handles, err := snap.Write(context.Background(), s, base, incremental)
	require.NoError(t, err)
	snap.Release()
	return &backend.Base{ID: n, Handles: handles}
}

// entriesOf yields what a snapshot has.
func readAll(t testing.TB, b backend.Backend, s *memoryFiles, handles []*holdfastv1.StateHandle) map[uint32]map[string]string {
	t.Helper()
	it, err := b.ReadSnapshot(context.Background(), backend.Spec{Name: "read", Space: testSpace()}, s, handles)
	require.NoError(t, err)
	out := map[uint32]map[string]string{}
	for it.Next() {
		e := it.Entry()
		if out[e.StateID] == nil {
			out[e.StateID] = map[string]string{}
		}
		out[e.StateID][string(e.Key)] = string(e.Value)
	}
	require.NoError(t, errors.Join(it.Err(), it.Close()))
	return out
}
