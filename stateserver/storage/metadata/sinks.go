package metadata

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// checkSinks refuses a duplicate sink, a sink whose id does not consist of job, operator and subtask, and units that are not
// consecutive.
func checkSinks(m *holdfastv1.CheckpointMetadata) error {
	seen := map[string]bool{}
	for _, s := range m.GetSinks() {
		if seen[s.GetId()] {
			return fmt.Errorf("sink %s is there twice in the manifest", s.GetId())
		}
		seen[s.GetId()] = true
		if err := checkSink(m, s); err != nil {
			return fmt.Errorf("sink %s: %w", s.GetId(), err)
		}
	}
	return nil
}

func checkSink(m *holdfastv1.CheckpointMetadata, s *holdfastv1.SinkSnapshot) error {
	job, rest, _ := strings.Cut(s.GetId(), "/")
	switch {
	case job == "" || s.GetOperatorUid() == "" || !gathered(s) && rest != fmt.Sprintf("%s/%d", s.GetOperatorUid(), s.GetSubtaskIndex()):
		return fmt.Errorf("the sink's id does not match subtask %d of operator %q", s.GetSubtaskIndex(), s.GetOperatorUid())
	case len(s.GetSpec().GetTopics()) == 0:
		return errors.New("the sink has no topic")
	}
	for i, u := range s.GetUnits() {
		n := u.GetCheckpointId()
		switch {
		case n == 0 || n <= s.GetPublished() || u.GetPrev() >= n:
			return fmt.Errorf("the output of checkpoint %d follows checkpoint %d, but the last published one is %d", n, u.GetPrev(), s.GetPublished())
		case i > 0 && u.GetPrev() != s.GetUnits()[i-1].GetCheckpointId():
			return fmt.Errorf("the output of checkpoint %d follows checkpoint %d, but should follow %d", n, u.GetPrev(), s.GetUnits()[i-1].GetCheckpointId())
		case len(u.GetSequenceSha256()) != sha256.Size:
			return fmt.Errorf("the output of checkpoint %d has no SHA-256 of its sequence", n)
		case job == m.GetJobId() && n > m.GetCheckpointId():
			return fmt.Errorf("it has output of the later checkpoint %d", n)
		}
		if err := checkUnit(m, u); err != nil {
			return fmt.Errorf("the output of checkpoint %d: %w", n, err)
		}
	}
	return nil
}

// `gathered` reports whether a sink has one id for all of its subtasks.
func gathered(s *holdfastv1.SinkSnapshot) bool {
	_, rest, _ := strings.Cut(s.GetId(), "/")
	return rest == s.GetOperatorUid()+"/all"
}

func checkUnit(m *holdfastv1.CheckpointMetadata, u *holdfastv1.OutputUnit) error {
	handles, err := contentsOf(u)
	if err != nil {
		return err
	}
	var size int64
	var sums []byte
	for _, h := range handles {
		sum := sha256.Sum256(h.Inline)
		if h.File != nil {
			sum, err = h.File.SHA256, cmp.Or(err, checkPlace(m, h.File.Path, isShared(h.File.Path)))
		}
		size, sums = size+h.Size(), append(sums, sum[:]...)
	}
	if len(u.GetParts()) > 0 {
		sum := sha256.Sum256(sums)
		sums = sum[:]
	}
	switch {
	case size != int64(u.GetSize()):
		return fmt.Errorf("its content has %d bytes, but should have %d", size, u.GetSize())
	case !bytes.Equal(u.GetSha256(), sums):
		return errors.New("its content has the wrong SHA-256")
	case u.GetPack().GetIndexSize() > u.GetSize():
		return errors.New("its index is larger than its pack")
	case len(u.GetParts()) > 0 && (u.GetContent() != nil || u.GetPack() != nil):
		return errors.New("it has both parts and inline content")
	}
	return err
}

// contentsOf returns the handles of a unit's parts, or a single handle if the unit has no parts.
func contentsOf(u *holdfastv1.OutputUnit) (handles []storage.Handle, err error) {
	if len(u.GetParts()) == 0 {
		h, err := ContentOf(u)
		return []storage.Handle{h}, err
	}
	for _, part := range u.GetParts() {
		h, err := storage.HandleOf(part)
		if err != nil {
			return nil, err
		}
		handles = append(handles, h)
	}
	return handles, nil
}

// ContentOf returns the content of a unit of output.
func ContentOf(u *holdfastv1.OutputUnit) (storage.Handle, error) {
	if u.GetContent() == nil && u.GetSize() == 0 {
		return storage.Handle{}, nil
	}
	return storage.HandleOf(u.GetContent())
}

// isShared reports whether other checkpoints may refer to a file, judging by the file's path.
func isShared(file string) bool { return strings.HasPrefix(file, storage.SharedDir+"/") }

// outputFiles returns the files that hold the sinks' output.
func outputFiles(m *holdfastv1.CheckpointMetadata) (files []File) {
	for _, s := range m.GetSinks() {
		for _, u := range s.GetUnits() {
			handles, _ := contentsOf(u) // Check has already refused invalid handles
			for _, h := range handles {
				if h.File == nil {
					continue
				}
				files = append(files, File{
					Handle: *h.File, Shared: isShared(h.File.Path), OperatorUID: s.GetOperatorUid(), Subtask: s.GetSubtaskIndex(), Output: u.GetCheckpointId(),
				})
			}
		}
	}
	return files
}
