package snapshots

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// outputs gives a world sinks, and knows the content of each unit by sink and checkpoint.
type outputs struct {
	*world
	want map[string][]byte
}

func unitKey(sink string, n uint64) string { return fmt.Sprintf("%s@%d", sink, n) }

// newOutputs has two sinks of the job, with units inline, in files and empty, and one
// of another job whose snapshot lies elsewhere.
func newOutputs(t *testing.T) *outputs {
	t.Helper()
	o := &outputs{world: newWorld(t, rand.New(rand.NewPCG(1, 2)), "memory", 2), want: map[string][]byte{}}
	job, other := filepath.Join(o.root, "ckpt", worldJob), filepath.Join(o.root, "elsewhere", "output")
	for index := range uint32(2) {
		s := o.sink(worldJob, index)
		o.unit(t, s, 5, 3, job, "", 100)
		o.unit(t, s, 6, 5, job, fmt.Sprintf("shared/50-6-%d-output-1", 100+index), 50_000)
		o.unit(t, s, 7, 6, job, "", 0)
	}
	s := o.sink(strings.Repeat("ab", 16), 0)
	s.Close = true
	o.unit(t, s, 90, 3, other, "small", 10)
	o.unit(t, s, 91, 90, other, "large", 40_000)
	return o
}

func (o *outputs) sink(job string, index uint32) *holdfastv1.SinkSnapshot {
	s := &holdfastv1.SinkSnapshot{
		Id: fmt.Sprintf("%s/c/%d", job, index), OperatorUid: "c", SubtaskIndex: index, Opened: true, Published: 3,
		Spec: &holdfastv1.SinkSpec{Connector: "kafka", Topics: []string{"out"}},
	}
	o.snap.Sinks = append(o.snap.Sinks, s)
	return s
}

// unit adds a unit; file "" keeps it inline.
func (o *outputs) unit(t *testing.T, s *holdfastv1.SinkSnapshot, n, prev uint64, dir, file string, size int) {
	t.Helper()
	content := bytes.Repeat([]byte(unitKey(s.Id, n)), size/10+1)[:size]
	o.want[unitKey(s.Id, n)] = content
	sum := sha256.Sum256(content)
	u := &holdfastv1.OutputUnit{CheckpointId: n, Prev: prev, Records: uint64(size / 10), Size: uint64(size), Sha256: sum[:], SequenceSha256: sum[:],
		Content: &holdfastv1.Content{Handle: &holdfastv1.Content_Inline{Inline: content}}}
	if file != "" {
		name := filepath.Join(dir, file)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, content, 0o600))
		path := file
		if !strings.HasPrefix(s.Id, worldJob) {
			path = "file://" + name
		}
		u.Content = &holdfastv1.Content{Handle: &holdfastv1.Content_File{File: &holdfastv1.FileHandle{Path: path, Size: uint64(size), Sha256: sum[:]}}}
	}
	s.Units = append(s.Units, u)
}

// check reads every unit of a snapshot and compares.
func (o *outputs) check(t *testing.T, url string) *Reader {
	t.Helper()
	r, err := Open(t.Context(), o.reg, nil, url)
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	require.NoError(t, r.CheckFiles(t.Context()))
	report, err := r.Verify(t.Context())
	if err != nil || len(report.Problems) > 0 {
		t.Fatalf("%s: %v, %v", url, report.Problems, err)
	}
	found, inline := 0, 0
	for _, s := range r.Metadata().Sinks {
		for _, u := range s.Units {
			if got := o.read(t, r, u); !bytes.Equal(got, o.want[unitKey(s.Id, u.CheckpointId)]) {
				t.Errorf("unit %d of %s has %d bytes, want %d", u.CheckpointId, s.Id, len(got), len(o.want[unitKey(s.Id, u.CheckpointId)]))
			}
			found, inline = found+1, inline+len(u.GetContent().GetInline())
		}
	}
	if found != len(o.want) || inline > maxInlineOutput {
		t.Errorf("%s names %d units, want %d; %d bytes are inline", url, found, len(o.want), inline)
	}
	return r
}

func (o *outputs) read(t *testing.T, r *Reader, u *holdfastv1.OutputUnit) []byte {
	t.Helper()
	in, err := OpenOutput(t.Context(), o.reg, r.files, u)
	require.NoError(t, err)
	defer in.Close()
	content, err := io.ReadAll(in)
	require.NoError(t, err)
	return content
}

func (o *outputs) remove(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		require.NoError(t, os.RemoveAll(filepath.Join(o.root, dir)))
	}
}

// A savepoint has the bytes of all units: it is moved, and everything that it was made
// from goes.
func TestOutput_SavepointStandsAlone(t *testing.T) {
	o := newOutputs(t)
	o.snap.Sinks[0].MarkerTopics, o.snap.Sinks[0].Units[0].Discarded = []string{"earlier"}, []uint64{2}
	before := proto.CloneOf(o.snap.Sinks[0])
	url := mustWrite(t, o.savepoint(t, 3), o.memory(t))
	o.remove(t, "ckpt", "elsewhere")
	moved := "file://" + o.root + "/moved"
	if err := os.Rename(strings.TrimPrefix(url, "file://"), o.root+"/moved"); err != nil {
		t.Fatal(err)
	}
	r := o.check(t, moved)
	if m := r.Metadata(); m.ClusterId != "first" || !m.Sinks[2].Close || m.Sinks[0].Published != 3 || !m.Sinks[0].Opened {
		t.Errorf("the manifest is %v", m)
	}
	if s := r.Metadata().Sinks[0]; !slices.Equal(s.MarkerTopics, []string{"earlier"}) || !slices.Equal(s.Units[0].Discarded, []uint64{2}) {
		t.Errorf("what people decided is lost: %v", s)
	}
	if !proto.Equal(before, o.snap.Sinks[0]) {
		t.Error("writing has changed what the machine has")
	}
	// So does what a program makes of it.
	dir, err := o.reg.Open(t.Context(), "file://"+o.root)
	require.NoError(t, err)
	defer dir.Close()
	d := NewDraft(DraftConfig{Base: r, Registry: o.reg, Directory: dir})
	defer d.Close()
	url, err = d.Write(t.Context())
	require.NoError(t, err)
	o.remove(t, "moved")
	o.check(t, url)
}

// A checkpoint names the files of its job, and copies those of another directory.
func TestOutput_CheckpointNamesItsJobsFilesOnly(t *testing.T) {
	o := newOutputs(t)
	dir, err := o.reg.Open(t.Context(), "file://"+o.root+"/ckpt/"+worldJob)
	require.NoError(t, err)
	to := Target{Files: dir, Dir: "chk-7", Kind: holdfastv1.SnapshotKind_SNAPSHOT_KIND_CHECKPOINT, Cluster: "first"}
	require.NoError(t, WriteCanonical(t.Context(), to, o.snap, o.memory(t)))
	o.remove(t, "elsewhere")
	r := o.check(t, "file://"+o.root+"/ckpt/"+worldJob+"/chk-7")
	for _, s := range r.Metadata().Sinks[:2] {
		if f := s.Units[1].GetContent().GetFile(); f.GetPath() != fmt.Sprintf("shared/50-6-%d-output-1", 100+s.SubtaskIndex) {
			t.Errorf("a file of the job itself became %v", f)
		}
	}
	whole, err := Whole(t.Context(), to, o.snap)
	if !whole || err != nil {
		t.Errorf("the checkpoint is not whole: %v", err)
	}
	n, err := Delete(t.Context(), o.reg, "file://"+o.root+"/ckpt/"+worldJob+"/chk-7")
	if left, _ := storage.ListAll(t.Context(), dir, ""); err != nil || len(left) > 0 {
		t.Errorf("%d files were deleted, %v is left; %v", n, left, err)
	}
}

// What is published between two tries of a savepoint leaves no file behind.
func TestOutput_SecondTryOfASavepoint(t *testing.T) {
	o := newOutputs(t)
	sp := o.savepoint(t, 3)
	url := mustWrite(t, sp, o.memory(t))
	if err := os.Remove(strings.TrimPrefix(url, "file://") + "/_metadata"); err != nil {
		t.Fatal(err)
	}
	for _, s := range o.snap.Sinks[:2] {
		for _, u := range s.Units[:2] {
			delete(o.want, unitKey(s.Id, u.CheckpointId))
		}
		s.Units, s.Published = s.Units[2:], 6
	}
	o.check(t, mustWrite(t, sp, o.memory(t)))
}

// Output beyond the bound of a manifest is written to files, in a checkpoint too.
func TestOutput_ManyInlineUnits(t *testing.T) {
	o := newOutputs(t)
	for n := uint64(92); n < 120; n++ {
		o.unit(t, o.snap.Sinks[2], n, n-1, "", "", 4_000)
	}
	o.check(t, mustWrite(t, o.savepoint(t, 3), o.memory(t)))
}

func TestOutput_DamageIsNamed(t *testing.T) {
	for name, damage := range map[string]func(string) error{
		"missing":   os.Remove,
		"truncated": func(name string) error { return os.Truncate(name, 49_999) },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutputs(t)
			url := mustWrite(t, o.savepoint(t, 3), o.memory(t))
			file := filepath.Join(strings.TrimPrefix(url, "file://"), unitName(worldJob+"/c/1", &holdfastv1.OutputUnit{CheckpointId: 6}, 0))
			require.NoError(t, damage(file))
			r, err := Open(t.Context(), o.reg, nil, url)
			require.NoError(t, err)
			defer r.Close()
			err = r.CheckFiles(t.Context())
			if !errors.Is(err, storage.ErrNotFound) && !errors.Is(err, storage.ErrCorrupt) || !strings.Contains(err.Error(), `the output of checkpoint 6 of subtask 1 of operator "c"`) {
				t.Errorf("CheckFiles says %v", err)
			}
			report, err := r.Verify(t.Context())
			if err != nil || len(report.Problems) != 1 || string(report.Problems[0].Fault) != name {
				t.Errorf("Verify says %v, %v", report.Problems, err)
			}
		})
	}
}
