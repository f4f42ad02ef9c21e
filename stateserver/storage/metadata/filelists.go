package metadata

import (
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// resolveFileLists replaces each reference to a list of files with that list, so that readers find the same in every format.
func resolveFileLists(m *holdfastv1.CheckpointMetadata) error {
	type subtask struct {
		operator string
		index    uint32
	}
	lists := map[subtask][]*holdfastv1.SnapshotFile{}
	for _, o := range m.GetOperators() {
		for _, s := range o.GetSubtasks() {
			for _, x := range s.GetSnapshots() {
				if x.GetFilesOf() == "" {
					lists[subtask{o.GetOperator().GetUid(), s.GetIndex()}] = x.GetFiles()
					continue
				}
				files, listed := lists[subtask{x.GetFilesOf(), s.GetIndex()}]
				if !listed || len(x.GetFiles()) > 0 {
					return fmt.Errorf("subtask %d of operator %s cannot take its files from operator %s", s.GetIndex(), o.GetOperator().GetUid(), x.GetFilesOf())
				}
				x.Files = slices.Clip(files)
				x.FilesOf = ""
			}
		}
	}
	return nil
}
