package coordinator

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A pack is one entry and one file for many consecutive units, so that the job's record and its manifests stay small while output waits
// (rule K6).

const packName = "pack-"

// PackFile names the file of a pack that ends with checkpoint `last`, relative to the job's directory.
func PackFile(token, last uint64, unique string) string {
	return SharedDir + FilePrefix(token, last, 0) + packName + unique
}

// packMayCome reports whether a file is a pack that may still be recorded, and is therefore not an orphan.
func packMayCome(j jobState, file string) bool {
	token, last, _, _ := parseFile(file)
	return strings.HasPrefix(file, PackFile(token, last, "")) &&
		slices.ContainsFunc(j.Sinks, func(s sinkState) bool { return !IsTakenOver(s) && s.Published < last })
}

// firstCheckpoint returns the lowest checkpoint whose output an entry may contain.
func firstCheckpoint(u *holdfastv1.OutputUnit) uint64 {
	if u.Pack != nil {
		return u.Prev + 1
	}
	return u.CheckpointId
}

// EntryOf returns the index of the given checkpoint's unit, or of the pack that spans the checkpoint. It returns -1 if there is
// neither.
func EntryOf(entries []*holdfastv1.OutputUnit, checkpoint uint64) int {
	return slices.IndexFunc(entries, func(u *holdfastv1.OutputUnit) bool {
		return firstCheckpoint(u) <= checkpoint && checkpoint <= u.CheckpointId
	})
}

// packable returns the entries of a sink that may be packed: the entries up to the oldest retained checkpoint. Later entries stay
// separate, because a snapshot must be able to list exactly the output up to the snapshot's checkpoint.
func (view *View) packable(j jobState, s sinkState) []*holdfastv1.OutputUnit {
	if !view.Has(feature.Packs) || IsTakenOver(s) || Ended(j.Status) || j.Spec.Checkpoint.GetStorage() != holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM {
		return nil
	}
	oldest := slices.Min(append(kept(j), j.LatestCompleted))
	return s.Units[:sort.Search(len(s.Units), func(i int) bool { return s.Units[i].CheckpointId > oldest })]
}

// Packable returns the entries of a sink that the sink's publisher may pack now. The entries are shared with the machine.
func (view *View) Packable(jobID, sinkID string) []*holdfastv1.OutputUnit {
	if s := sinkOf(view.byID[jobID], sinkID); s != nil {
		return view.packable(view.byID[jobID], s)
	}
	return nil
}

// `packed` replaces a run of a sink's entries with the pack that contains them.
func (m *Machine) packed(j jobState, s sinkState, pack *holdfastv1.OutputUnit) *internalv1.CommandResult {
	entries := m.packable(j, s)
	first := slices.IndexFunc(entries, func(u *holdfastv1.OutputUnit) bool { return u.Prev == pack.GetPrev() })
	last := slices.IndexFunc(entries, func(u *holdfastv1.OutputUnit) bool { return u.CheckpointId == pack.GetCheckpointId() })
	if first < 0 || last <= first || pack.Pack == nil || !bytes.Equal(pack.SequenceSha256, entries[last].SequenceSha256) ||
		!strings.HasPrefix(pack.Content.GetFile().GetPath(), PackFile(s.Token, pack.CheckpointId, "")) {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("the pack does not match waiting output of the sink %s", Quote(s.Id)), "field", "packed"))
	}
	for _, d := range Discards(entries[first : last+1]) {
		pack = withDiscarded(pack, d.CheckpointId, d.Discarded)
	}
	m.releaseUnits(j, s, entries[first:last+1])
	s.Units = slices.Concat(s.Units[:first], []*holdfastv1.OutputUnit{pack}, s.Units[last+1:])
	m.touch(j)
	return &internalv1.CommandResult{FencingToken: s.Token}
}

// Discards returns the units that have discarded records, including units inside packs.
func Discards(entries []*holdfastv1.OutputUnit) (units []*holdfastv1.OutputUnit) {
	for _, u := range entries {
		units = append(units, u.Pack.GetDiscarded()...)
		if len(u.Discarded) > 0 {
			units = append(units, u)
		}
	}
	return units
}

// discardedOf returns the discarded records of a checkpoint.
func discardedOf(entries []*holdfastv1.OutputUnit, checkpoint uint64) []uint64 {
	all := Discards(entries)
	if i := EntryOf(all, checkpoint); i >= 0 {
		return all[i].Discarded
	}
	return nil
}

// withDiscarded returns a copy of an entry in which the given records are marked as discarded for the given checkpoint. Snapshots
// that are being written share the original.
func withDiscarded(u *holdfastv1.OutputUnit, checkpoint uint64, records []uint64) *holdfastv1.OutputUnit {
	if u = proto.CloneOf(u); u.Pack == nil {
		u.Discarded = records
		return u
	}
	i, found := slices.BinarySearchFunc(u.Pack.Discarded, checkpoint, func(d *holdfastv1.OutputUnit, n uint64) int { return cmp.Compare(d.CheckpointId, n) })
	if !found {
		u.Pack.Discarded = slices.Insert(u.Pack.Discarded, i, &holdfastv1.OutputUnit{CheckpointId: checkpoint})
	}
	u.Pack.Discarded[i].Discarded = records
	return u
}
