package exchange

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Each record names the source split that the record derives from (protocol 14.3). A batch has a table of splits with base offsets,
// and for each record an index into that table and a relative offset. Batches from clients that do not track origins lack these
// columns.

// sharedOrigins is the largest table of splits that is kept whole when a batch is divided. If the table is larger, each part of the
// batch keeps only the splits that the part uses.
const sharedOrigins = 16

func hasOrigins(b *holdfastv1.OutputBatch) bool { return len(b.RecordOffsets) > 0 }

// checkOrigins refuses a batch whose origin columns are inconsistent.
func (o *outgoing) checkOrigins(b *holdfastv1.OutputBatch) *holdfastv1.Error {
	n := len(b.KeyLengths)
	switch {
	case len(b.RecordOffsets) != n && (hasOrigins(b) || len(b.RecordOrigins) > 0), len(b.RecordOrigins) != n && len(b.RecordOrigins) > 0, hasOrigins(b) && len(b.Origins) == 0:
		return o.violation("14.3", fmt.Sprintf("a batch of %d records has %d record_origins, %d record_offsets and %d origins, which do not match", n, len(b.RecordOrigins), len(b.RecordOffsets), len(b.Origins)))
	}
	for i, of := range b.RecordOrigins {
		if int(of) >= len(b.Origins) {
			return o.violation("14.3", fmt.Sprintf("record %d has the origin %d, but there are only %d", i, of, len(b.Origins)))
		}
	}
	return nil
}

// originBytes returns an upper bound on the encoded size of a batch's origins.
func originBytes(b *holdfastv1.OutputBatch) int {
	if !hasOrigins(b) {
		return 0
	}
	n := 4 * len(b.RecordOffsets)
	for _, x := range b.Origins {
		n += len(x.OperatorUid) + len(x.Topic) + len(x.Stamp) + 24
	}
	return n
}

// makeRoomForOrigins allocates origin columns in the part `to` if the batch `from` has such columns.
func makeRoomForOrigins(to, from *holdfastv1.OutputBatch) {
	if !hasOrigins(from) {
		return
	}
	to.Origins, to.RecordOffsets = from.Origins, make([]int64, len(to.KeyLengths))
	if len(from.RecordOrigins) > 0 {
		to.RecordOrigins = make([]uint32, len(to.KeyLengths))
	}
}

// copyOrigin copies the origin of record i of a batch to record j of a part.
func copyOrigin(to *holdfastv1.OutputBatch, j int, from *holdfastv1.OutputBatch, i int) {
	if to.RecordOffsets == nil {
		return
	}
	to.RecordOffsets[j] = from.RecordOffsets[i]
	if to.RecordOrigins != nil {
		to.RecordOrigins[j] = from.RecordOrigins[i]
	}
}

// dropOrigins removes unused splits from a part's table, if the table is large.
func dropOrigins(b *holdfastv1.OutputBatch) {
	if len(b.Origins) <= sharedOrigins || len(b.RecordOrigins) == 0 {
		return
	}
	places := make([]uint32, len(b.Origins)) // plus one
	var left []*holdfastv1.Origin
	for i, of := range b.RecordOrigins {
		if places[of] == 0 {
			left = append(left, b.Origins[of])
			places[of] = uint32(len(left))
		}
		b.RecordOrigins[i] = places[of] - 1
	}
	b.Origins = left
}

// originsOf returns the origin columns of the records in the range [from, to).
func originsOf(b *holdfastv1.OutputBatch, from, to int) (origins []*holdfastv1.Origin, of []uint32, offsets []int64) {
	if !hasOrigins(b) {
		return nil, nil, nil
	}
	if len(b.RecordOrigins) > 0 {
		of = b.RecordOrigins[from:to]
	}
	return b.Origins, of, b.RecordOffsets[from:to]
}

// originKey names a split.
type originKey struct {
	operator, topic string
	partition       uint32
	revision        bool
	stamp           string
}

// isForAll reports whether record i is a withdrawal without a key. Any subtask may hold the values that such a record withdraws.
func isForAll(b *holdfastv1.OutputBatch, i int) bool {
	if b.KeyLengths[i] != 0 || !hasOrigins(b) {
		return false
	}
	if len(b.RecordOrigins) == 0 {
		return b.Origins[0].GetWithdrawal()
	}
	return b.Origins[b.RecordOrigins[i]].GetWithdrawal()
}

// mergeOrigins copies the origins of `batches` into `out`, the batch that results from merging them.
func mergeOrigins(out *holdfastv1.OutputBatch, batches []*holdfastv1.OutputBatch) {
	any := false
	for _, b := range batches {
		any = any || hasOrigins(b)
	}
	if !any {
		return
	}
	offsets, of := make([]int64, 0, len(out.KeyLengths)), make([]uint32, 0, len(out.KeyLengths))
	places := map[originKey]uint32{}
	place := func(x *holdfastv1.Origin) uint32 {
		key := originKey{x.OperatorUid, x.Topic, x.Partition, x.Revision, string(x.Stamp)}
		at, known := places[key]
		if !known {
			at = uint32(len(out.Origins))
			places[key] = at
			out.Origins = append(out.Origins, x)
		}
		return at
	}
	var at []uint32 // the new index of each origin of a batch
	for _, b := range batches {
		if !hasOrigins(b) {
			none := place(&holdfastv1.Origin{})
			for range b.KeyLengths {
				offsets, of = append(offsets, 0), append(of, none)
			}
			continue
		}
		at = at[:0]
		for _, x := range b.Origins {
			at = append(at, place(x))
		}
		for i, offset := range b.RecordOffsets {
			from := uint32(0)
			if len(b.RecordOrigins) > 0 {
				from = b.RecordOrigins[i]
			}
			offsets = append(offsets, offset+b.Origins[from].Offset-out.Origins[at[from]].Offset)
			of = append(of, at[from])
		}
	}
	out.RecordOffsets = offsets
	if len(out.Origins) > 1 {
		out.RecordOrigins = of
	}
}
