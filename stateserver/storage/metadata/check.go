package metadata

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// ErrNewer means that a manifest has a format that this release does not know.
var ErrNewer = errors.New("newer format")

// maxKeyGroups is the maximum number of key groups of an operator.
const maxKeyGroups = 32768

// Check returns an error for an invalid manifest: an unknown kind, a repeated operator, invalid or overlapping key groups, a gap in
// the output, or a path that leads out of the directory or to another snapshot's files.
func Check(m *holdfastv1.CheckpointMetadata) error {
	switch m.GetKind() {
	case holdfastv1.SnapshotKind_SNAPSHOT_KIND_CHECKPOINT, holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT:
	default:
		return fmt.Errorf("its kind is %d, neither checkpoint nor savepoint", m.GetKind())
	}
	seen := map[string]bool{}
	for _, o := range m.GetOperators() {
		uid := o.GetOperator().GetUid()
		if uid == "" {
			return errors.New("an operator has no uid")
		}
		if seen[uid] {
			return fmt.Errorf("operator %s is there twice in the manifest", uid)
		}
		seen[uid] = true
		if err := checkOperator(m, o); err != nil {
			return fmt.Errorf("operator %s: %w", uid, err)
		}
	}
	for _, c := range m.GetInFlight() {
		h, err := storage.HandleOf(c)
		if err == nil && h.File != nil {
			err = checkPlace(m, h.File.Path, false)
		}
		if err != nil {
			return fmt.Errorf("records between subtasks: %w", err)
		}
	}
	return checkSinks(m)
}

func checkOperator(m *holdfastv1.CheckpointMetadata, o *holdfastv1.OperatorSnapshot) error {
	groups, parallelism := o.GetOperator().GetMaxParallelism(), o.GetOperator().GetParallelism()
	if groups == 0 || groups > maxKeyGroups {
		return fmt.Errorf("its max parallelism is %d, not between 1 and %d", groups, maxKeyGroups)
	}
	if parallelism == 0 || parallelism > maxKeyGroups {
		// The parallelism may exceed the number of key groups, because the key groups of a co-partitioned operator are the
		// partitions of its source.
		return fmt.Errorf("its parallelism is %d, not between 1 and %d", parallelism, maxKeyGroups)
	}
	subtasks := slices.SortedFunc(slices.Values(o.GetSubtasks()), func(a, b *holdfastv1.SubtaskSnapshot) int {
		return int(a.GetKeyGroupStart()) - int(b.GetKeyGroupStart())
	})
	index, end := map[uint32]bool{}, uint32(0)
	for _, s := range subtasks {
		if s.GetIndex() >= parallelism || index[s.GetIndex()] {
			return fmt.Errorf("subtask %d is there twice in the manifest, or is not one of %d subtasks", s.GetIndex(), parallelism)
		}
		index[s.GetIndex()] = true
		if s.GetKeyGroupStart() > s.GetKeyGroupEnd() || s.GetKeyGroupEnd() > groups {
			return fmt.Errorf("subtask %d has key groups %d to %d (exclusive), which are not a valid range of %d groups", s.GetIndex(), s.GetKeyGroupStart(), s.GetKeyGroupEnd(), groups)
		}
		if s.GetKeyGroupStart() < s.GetKeyGroupEnd() {
			if s.GetKeyGroupStart() < end {
				return fmt.Errorf("key group %d belongs to subtask %d and also to another subtask", s.GetKeyGroupStart(), s.GetIndex())
			}
			end = s.GetKeyGroupEnd()
		}
		if err := checkSubtask(m, s); err != nil {
			return fmt.Errorf("subtask %d: %w", s.GetIndex(), err)
		}
	}
	return nil
}

func checkSubtask(m *holdfastv1.CheckpointMetadata, s *holdfastv1.SubtaskSnapshot) error {
	for _, snapshot := range s.GetSnapshots() {
		if snapshot.GetFormat() == "" {
			return errors.New("a snapshot has no format")
		}
	}
	for _, f := range filesOf(s) {
		h, err := storage.HandleOf(f.GetHandle())
		if err != nil {
			return err
		}
		if h.File == nil {
			continue
		}
		if err := checkPlace(m, h.File.Path, f.GetShared()); err != nil {
			return err
		}
	}
	return nil
}

// filesOf returns all files of a subtask, with the operator state's file last.
func filesOf(s *holdfastv1.SubtaskSnapshot) (files []*holdfastv1.SnapshotFile) {
	for _, snapshot := range s.GetSnapshots() {
		files = append(files, snapshot.GetFiles()...)
	}
	if c := s.GetOperatorState(); c != nil {
		// The operator state of a finished subtask is reused by later checkpoints.
		files = append(files, &holdfastv1.SnapshotFile{Handle: c, Shared: isShared(c.GetFile().GetPath())})
	}
	return files
}

// checkPlace verifies that a file is in the directory that the layout prescribes. This ensures that the file is deleted only
// together with the snapshot that owns the file.
func checkPlace(m *holdfastv1.CheckpointMetadata, file string, shared bool) error {
	if m.GetKind() == holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT {
		switch {
		case shared:
			return fmt.Errorf("the file %s of a savepoint is shared with other snapshots", file)
		case file == storage.MetadataName:
			return fmt.Errorf("the manifest %s is also listed as a file of a state", file)
		}
		return nil
	}
	own := storage.CheckpointDir(m.GetCheckpointId())
	dir, _, _ := strings.Cut(file, "/")
	switch {
	case file == nameIn(own):
		return fmt.Errorf("the manifest %s is also listed as a file of a state", file)
	case shared && dir != storage.SharedDir:
		return fmt.Errorf("the file %s is shared, but not in %s/", file, storage.SharedDir)
	case !shared && dir != own && dir != storage.TaskOwnedDir:
		return fmt.Errorf("the file %s belongs only to this checkpoint, but is in neither %s/ nor %s/", file, own, storage.TaskOwnedDir)
	}
	return nil
}

// Files returns each file that a manifest lists. A file that the manifest refers to several times is returned once, with the
// details of the first reference.
func Files(m *holdfastv1.CheckpointMetadata) []File {
	var files []File
	seen := map[string]bool{}
	for _, o := range m.GetOperators() {
		for _, s := range o.GetSubtasks() {
			for _, f := range filesOf(s) {
				h, err := storage.HandleOf(f.GetHandle())
				if err != nil || h.File == nil || seen[h.File.Path] {
					continue // Check has already refused invalid handles
				}
				seen[h.File.Path] = true
				files = append(files, File{Handle: *h.File, Shared: f.GetShared(), OperatorUID: o.GetOperator().GetUid(), Subtask: s.GetIndex()})
			}
		}
	}
	for _, c := range m.GetInFlight() {
		if h, err := storage.HandleOf(c); err == nil && h.File != nil && !seen[h.File.Path] {
			seen[h.File.Path] = true
			files = append(files, File{Handle: *h.File, InFlight: true})
		}
	}
	for _, f := range outputFiles(m) {
		if !seen[f.Handle.Path] {
			seen[f.Handle.Path] = true
			files = append(files, f)
		}
	}
	return files
}

// File is a file that a manifest lists.
type File struct {
	Handle      storage.FileHandle
	Shared      bool
	OperatorUID string
	Subtask     uint32
	// Output is the checkpoint whose sink output the file holds, or 0.
	Output uint64
	// InFlight is set if the file holds in-flight records.
	InFlight bool
}

// What describes the content of the file, for use in messages.
func (f File) What() string {
	if f.InFlight {
		return "records between subtasks"
	}
	if f.Output != 0 {
		return fmt.Sprintf("the output of checkpoint %d of subtask %d of operator %q", f.Output, f.Subtask, f.OperatorUID)
	}
	return fmt.Sprintf("the state of subtask %d of operator %q", f.Subtask, f.OperatorUID)
}
