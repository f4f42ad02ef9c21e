package jobfiles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/file"
)

// TestSplitHandles_EveryPartFits and together they are what was split.
func TestSplitHandles_EveryPartFits(t *testing.T) {
	big := make([]byte, 3*raftstore.MaxPayload)
	for i := range big {
		big[i] = byte(i * 7)
	}
	handles := []*holdfastv1.StateHandle{
		{Name: "a", Format: "f", Size: 3, Inline: []byte("abc")},
		{Name: "big", Format: "f", Size: uint64(len(big)), Inline: big},
		{Name: "empty", Format: "f"},
	}
	for range 3000 {
		handles = append(handles, &holdfastv1.StateHandle{File: "shared/1-2-3-file", Size: 9, Sha256: make([]byte, 32), Format: "f", Name: "file", Shared: true})
	}
	var joined []*holdfastv1.StateHandle
	for i, part := range SplitHandles(handles) {
		if n := proto.Size(&holdfastv1.SubtaskAck{Handles: part}); n > partBytes {
			t.Errorf("part %d has %d bytes, at most %d are allowed", i, n, partBytes)
		}
		for _, h := range part {
			if n := len(joined); n > 0 && joined[n-1].Name == h.Name && h.File == "" && uint64(len(joined[n-1].Inline)) < joined[n-1].Size {
				joined[n-1].Inline = append(joined[n-1].Inline, h.Inline...)
				continue
			}
			joined = append(joined, proto.CloneOf(h))
		}
	}
	if len(joined) != len(handles) {
		t.Fatalf("%d handles, put together %d", len(handles), len(joined))
	}
	for i := range handles {
		if joined[i].Name != handles[i].Name || joined[i].Size != handles[i].Size || !bytes.Equal(joined[i].Inline, handles[i].Inline) {
			t.Fatalf("handle %d, %s: %d of %d bytes", i, handles[i].Name, len(joined[i].Inline), joined[i].Size)
		}
	}
	if parts := SplitHandles(nil); len(parts) != 1 || len(parts[0]) != 0 {
		t.Errorf("no handles make %d parts, want an empty one", len(parts))
	}
}

// slowScheme opens a directory once told to.
type slowScheme struct {
	file.Scheme
	asked chan string
	goOn  chan error
}

func (s slowScheme) Open(ctx context.Context, root, dir storage.Location) (storage.Storage, error) {
	s.asked <- dir.Path
	if err := <-s.goOn; err != nil {
		return nil, err
	}
	return s.Scheme.Open(ctx, root, dir)
}

// TestStores_OneWaitsForItsOwn: a server that does not answer holds up who wants it,
// for as long as they wait, and nobody else; one that failed is tried again.
func TestStores_OneWaitsForItsOwn(t *testing.T) {
	slow := slowScheme{asked: make(chan string), goOn: make(chan error)}
	st := NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"hdfs": slow, "file": file.Scheme{}}))
	ctx, giveUp := context.WithCancel(t.Context())
	waited := make(chan error)
	for range 2 {
		go func() {
			_, err := st.Get(ctx, "hdfs://h:1/a")
			waited <- err
		}()
	}
	<-slow.asked
	if _, err := st.Get(t.Context(), "file://"+t.TempDir()); err != nil {
		t.Errorf("another directory: %v", err)
	}
	giveUp()
	for range 2 {
		if err := <-waited; !errors.Is(err, context.Canceled) {
			t.Errorf("who gave up got %v", err)
		}
	}
	// The connection is still under way, for whoever comes now.
	slow.goOn <- errors.New("away")
	go func() {
		_, err := st.Get(t.Context(), "hdfs://h:1/a")
		waited <- err
	}()
	select {
	case err := <-waited:
		if err == nil || err.Error() != "away" {
			t.Errorf("of a server that is away: %v", err)
		}
	case <-slow.asked: // the first had failed before, and was forgotten
		slow.goOn <- errors.New("away")
		if err := <-waited; err == nil {
			t.Error("a server that is away was opened")
		}
	}
	go func() {
		_, err := st.Get(t.Context(), "hdfs://h:1/a")
		waited <- err
	}()
	<-slow.asked
	st.Close()
	slow.goOn <- errors.New("away again")
	if err := <-waited; err == nil {
		t.Error("a directory was opened after close")
	}
}

// The parts of the state backend are written once, and the operator state after them is
// written again where the storage did not answer.
func TestWriteAgain_OneBudget(t *testing.T) {
	away := &storage.Error{Op: "write", URL: "file:///x", Kind: storage.ErrUnavailable, Err: errors.New("away")}
	parts, last := 0, 0
	got, err := WriteAgain(context.Background(), func() ([]*holdfastv1.StateHandle, error) {
		parts++
		if parts == 1 {
			return nil, away
		}
		return []*holdfastv1.StateHandle{{Name: "part"}}, nil
	}, func() ([]*holdfastv1.StateHandle, error) {
		last++
		if last == 1 {
			return nil, fmt.Errorf("the operator state: %w", away)
		}
		return []*holdfastv1.StateHandle{coordinator.InlineOperatorState(nil)}, nil
	})
	if err != nil || len(got) != 2 || got[0].Name != "part" || coordinator.OperatorStatePart(got) != got[1] || parts != 2 || last != 2 {
		t.Fatalf("%d and %d tries: %v, %v", parts, last, got, err)
	}
	damaged := errors.New("no other try can mend it")
	if _, err := WriteAgain(context.Background(), func() ([]*holdfastv1.StateHandle, error) { parts++; return nil, damaged }); !errors.Is(err, damaged) || parts != 3 {
		t.Fatalf("%d tries: %v", parts, err)
	}
}

// TestWriteAgain_LongUpload: what took long and succeeded takes nothing from the
// patience, which is for a storage that does not answer, and is not without end.
func TestWriteAgain_LongUpload(t *testing.T) {
	away := &storage.Error{Op: "write", URL: "file:///x", Kind: storage.ErrUnavailable, Err: errors.New("away")}
	synctest.Test(t, func(t *testing.T) {
		last := 0
		parts := func() ([]*holdfastv1.StateHandle, error) {
			<-time.After(2 * uploadPatience) // by the clock of synctest: no time passes
			return []*holdfastv1.StateHandle{{Name: "part"}}, nil
		}
		if _, err := WriteAgain(t.Context(), parts, func() ([]*holdfastv1.StateHandle, error) {
			last++
			if last == 1 {
				return nil, away
			}
			return []*holdfastv1.StateHandle{coordinator.InlineOperatorState(nil)}, nil
		}); err != nil || last != 2 {
			t.Errorf("%d tries: %v", last, err)
		}
		began := time.Now()
		_, err := WriteAgain(t.Context(), func() ([]*holdfastv1.StateHandle, error) { return nil, away })
		if took := time.Since(began); !errors.Is(err, away) || took < uploadPatience || took > 3*uploadPatience {
			t.Errorf("given up after %v: %v", took, err)
		}
	})
}

// A file system that is mounted while a checkpoint is written hides its first files: the
// writing fails, and may begin again. So does one that hides those of the checkpoint before.
func TestFiles_MountedMeanwhile(t *testing.T) {
	root := filepath.Join(t.TempDir(), "ckpt")
	require.NoError(t, os.Mkdir(root, 0o700))
	d := NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{NoFsync: true}}))
	defer d.Close()
	files, err := d.Files(t.Context(), "job", 1, &holdfastv1.CheckpointConfig{Storage: holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM, Directory: "file://" + root}, 2, 3)
	require.NoError(t, err)
	put := func(name string) (*holdfastv1.StateHandle, error) {
		w, err := files.Create(t.Context(), name, "f", true)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write([]byte("x")); err != nil {
			return nil, err
		}
		return w.Commit()
	}
	before, err := put("a")
	if err != nil || !files.Sees(t.Context(), []*holdfastv1.StateHandle{before}) {
		t.Fatalf("%v, %v", before, err)
	}
	require.NoError(t, os.Rename(root, root+"-hidden"))
	require.NoError(t, os.Mkdir(root, 0o700))
	if _, err := put("b"); !Transient(err) {
		t.Errorf("a file beside others that are hidden: %v", err)
	}
	if files.Sees(t.Context(), []*holdfastv1.StateHandle{before}) {
		t.Error("a hidden file is seen")
	}
	files.Begin()
	for _, name := range []string{"c", "d"} {
		if _, err := put(name); err != nil {
			t.Errorf("from the beginning: %v", err)
		}
	}
}

// away is a storage that does not answer.
type away struct{ storage.Storage }

func (away) URL() string { return "file:///mnt" }

func (away) Stat(context.Context, string) (storage.FileInfo, error) {
	return storage.FileInfo{}, &storage.Error{Op: "stat", URL: "file:///mnt/a", Kind: storage.ErrUnavailable, Err: errors.New("input/output error")}
}

// A mount that does not answer hides nothing: the next checkpoint need not be whole.
func TestFiles_SeesWhatIsAway(t *testing.T) {
	f := &Files{s: away{}}
	if !f.Sees(t.Context(), []*holdfastv1.StateHandle{{File: "a"}}) {
		t.Error("a file is taken for a hidden one")
	}
}
