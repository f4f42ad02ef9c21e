package metadata_test

import (
	"crypto/sha256"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

func inlineUnit(n, prev uint64, content string) *holdfastv1.OutputUnit {
	sum := sha256.Sum256([]byte(content))
	return &holdfastv1.OutputUnit{CheckpointId: n, Prev: prev, Records: 1, Size: uint64(len(content)), Sha256: sum[:], SequenceSha256: sum[:],
		Content: storage.Handle{Inline: []byte(content)}.Proto()}
}

func fileUnit(n, prev uint64, path string) *holdfastv1.OutputUnit {
	sum := sha256.Sum256([]byte(path))
	return &holdfastv1.OutputUnit{CheckpointId: n, Prev: prev, Size: 9, Sha256: sum[:], SequenceSha256: sum[:],
		Content: storage.Handle{File: &storage.FileHandle{Path: path, Size: 9, SHA256: sum}}.Proto()}
}

func TestCheck_Sinks(t *testing.T) {
	job := strings.Repeat("ab", 16)
	for name, c := range map[string]struct {
		change func(*holdfastv1.CheckpointMetadata)
		want   string // "": it is taken
	}{
		"as it should be":       {func(*holdfastv1.CheckpointMetadata) {}, ""},
		"an empty unit":         {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[2].Content = nil }, ""},
		"a later one of others": {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[1].Units[0] = inlineUnit(90, 2, "x") }, ""},
		"twice":                 {func(m *holdfastv1.CheckpointMetadata) { m.Sinks = append(m.Sinks, m.Sinks[0]) }, "there twice"},
		"another subtask's id":  {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].SubtaskIndex = 1 }, "the sink's id does not match subtask 1"},
		"no job in the id":      {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Id = "/count/0" }, "the sink's id does not match"},
		"no topic":              {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Spec = nil }, "no topic"},
		"published already":     {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Published = 5 }, "checkpoint 5 follows"},
		"a gap":                 {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[1].Prev = 4 }, "but should follow 5"},
		"backwards":             {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[0].Prev = 5 }, "follows checkpoint 5"},
		"a later checkpoint":    {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[2].CheckpointId = 8 }, "the later checkpoint"},
		"another size":          {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[0].Size = 4 }, "has 5 bytes, but should have 4"},
		"another hash":          {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[0].Sha256 = make([]byte, 32) }, "the wrong SHA-256"},
		"a file's hash":         {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[1].Sha256 = make([]byte, 32) }, "the wrong SHA-256"},
		"no sequence":           {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[1].SequenceSha256 = nil }, "no SHA-256 of its sequence"},
		"another directory":     {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[1] = fileUnit(6, 5, "chk-6/x") }, "in neither"},
		"out of the directory":  {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[1] = fileUnit(6, 5, "../x") }, "handle of a file"},
		"a URL":                 {func(m *holdfastv1.CheckpointMetadata) { m.Sinks[0].Units[1] = fileUnit(6, 5, "file:///x") }, "handle of a file"},
		"shared by a savepoint": {func(m *holdfastv1.CheckpointMetadata) { m.Kind = savepoint }, "shared with other snapshots"},
	} {
		t.Run(name, func(t *testing.T) {
			spec := &holdfastv1.SinkSpec{Connector: "kafka", Topics: []string{"out"}}
			m := manifest(checkpoint)
			m.Sinks = []*holdfastv1.SinkSnapshot{
				{Id: job + "/count/0", OperatorUid: "count", Spec: spec, Opened: true, Published: 2,
					Units: []*holdfastv1.OutputUnit{inlineUnit(5, 2, "hello"), fileUnit(6, 5, "shared/1-6-1-output-1"), inlineUnit(7, 6, "")}},
				{Id: "other/count/0", OperatorUid: "count", Spec: spec, Close: true, Units: []*holdfastv1.OutputUnit{fileUnit(3, 0, "chk-7/output/ab-3")}},
			}
			c.change(m)
			err := metadata.Check(m)
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("Check says %v, want %q", err, c.want)
			}
			if c.want == "" && len(metadata.Files(m)) < 1 {
				t.Error("the files of the sinks are not listed")
			}
		})
	}
}
