package slot

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Origin identifies the source record from which another record derives.
type Origin struct {
	// Split is nil where it comes from no single record, or nobody knows from which. Its own offset does not count.
	Split  *holdfastv1.Origin
	Offset int64
	// Revision is set, without a Split, for what follows from a revised result of a window.
	Revision bool
}

// countsRows, as the partition of a file, says that offsets count its rows and not its lines.
const countsRows = 1

// String names it for people.
func (o Origin) String() string {
	switch isFile := strings.Contains(o.Split.GetTopic(), "://"); {
	case o.Split == nil:
		return "a record"
	case isFile && o.Split.GetPartition() == countsRows:
		return fmt.Sprintf("%s row %d", o.Split.GetTopic(), o.Offset)
	case isFile:
		return fmt.Sprintf("%s line %d", o.Split.GetTopic(), o.Offset)
	}
	return fmt.Sprintf("%s[%d] offset %d", o.Split.GetTopic(), o.Split.GetPartition(), o.Offset)
}

// place names it, nil if it is not known.
func (o Origin) place() *holdfastv1.RecordPlace {
	if o.Split == nil {
		return nil
	}
	return &holdfastv1.RecordPlace{OperatorUid: o.Split.GetOperatorUid(), Topic: o.Split.GetTopic(), Partition: o.Split.GetPartition(), Offset: o.Offset}
}

// origins are the splits that records of a batch come from.
type origins struct {
	splits []*holdfastv1.Origin
	// of has an index into them for each record of other subtasks. Empty: all are of the first. known is false where their sender says
	// nothing.
	of    []uint32
	known bool
	// revisions is set if any record is one.
	revisions bool
}

// originSplits returns the splits of a source as records that it sends to other subtasks name them.
func originSplits(operatorUID string, splits []source.Split) (out []*holdfastv1.Origin) {
	for _, sp := range splits {
		out = append(out, &holdfastv1.Origin{OperatorUid: operatorUID, Topic: sp.Topic, Partition: sp.Partition})
	}
	return out
}

var errOrigins = errors.New("the host sent records with inconsistent origins")

// takeOrigins reads those of a batch that came from other subtasks.
func takeOrigins(b *holdfastv1.OutputBatch) (origins, error) {
	n, splits, of := len(b.GetKeyLengths()), b.GetOrigins(), b.GetRecordOrigins()
	switch {
	case len(b.GetRecordOffsets()) == 0:
		return origins{}, nil
	case len(b.GetRecordOffsets()) != n, len(of) != 0 && len(of) != n, len(splits) == 0,
		slices.ContainsFunc(of, func(i uint32) bool { return int(i) >= len(splits) }):
		return origins{}, errOrigins
	}
	return origins{splits: splits, of: of, known: true, revisions: slices.ContainsFunc(splits, (*holdfastv1.Origin).GetRevision)}, nil
}

// offset is that of record i of a batch of other subtasks in its source, 0 where it is not known.
func (o *origins) offset(b *holdfastv1.OutputBatch, i int) int64 {
	if !o.known {
		return 0
	}
	return o.split(i).GetOffset() + b.GetRecordOffsets()[i]
}

func (o *origins) split(i int) *holdfastv1.Origin {
	if len(o.of) == 0 {
		return o.splits[0]
	}
	return o.splits[o.of[i]]
}

// Origin returns the source record that record i is, or derives from.
func (r *Run) Origin(i int) Origin {
	i += r.from
	if !r.moved {
		return Origin{Split: r.origins.splits[r.batch.Split(i)], Offset: r.batch.Offset(i)}
	}
	if !r.origins.known {
		return Origin{}
	}
	if split := r.origins.split(i); split.GetTopic() != "" {
		return Origin{Split: split, Offset: r.batch.Offset(i)}
	}
	return Origin{}
}

// IsRevision reports whether the i-th record follows from a revised result of a window.
func (r *Run) IsRevision(i int) bool {
	if r.origins.revisions {
		return r.origins.split(r.from + i).GetRevision()
	}
	return r.revisions != nil && r.revisions[i]
}

// MarkRevision marks a source's record as a revision, so that IsRevision returns true for it.
func (r *Run) MarkRevision(i int) {
	if r.revisions == nil {
		r.revisions = map[int]bool{}
	}
	r.revisions[i] = true
}

// revisionSplit stands for Origin.Revision in a batch.
var revisionSplit = &holdfastv1.Origin{Revision: true}

// splitKey names a split of a source.
type splitKey struct {
	operator, topic string
	partition       uint32
	revision        bool
}

func (o Origin) key() splitKey {
	return splitKey{o.Split.GetOperatorUid(), o.Split.GetTopic(), o.Split.GetPartition(), o.Split.GetRevision()}
}

// originColumns make the columns of a batch that say where its records come from.
type originColumns struct {
	// newest is the split of the record before, at its index in the batch.
	newest *holdfastv1.Origin
	at     uint32
	places map[splitKey]uint32
}

// addOrigin follows addRow.
func (b *outputBatch) addOrigin(o Origin) {
	c := &b.columns
	n := len(c.KeyLengths) - 1
	if o.Revision {
		o.Split = revisionSplit
	}
	if len(c.RecordOffsets) < n || n == 0 {
		if o.Split == nil {
			return // as all before it
		}
		if n > 0 {
			b.originAt(Origin{}) // those before it have none
			for range n {
				c.RecordOffsets = append(c.RecordOffsets, 0)
			}
		}
	}
	if o.Split != b.origins.newest || len(c.Origins) == 0 {
		b.origins.at, b.origins.newest = b.originAt(o), o.Split
	}
	c.RecordOffsets = append(c.RecordOffsets, o.Offset-c.Origins[b.origins.at].Offset)
	c.RecordOrigins = sparse(c.RecordOrigins, n, b.origins.at, 0)
}

// originAt returns the index of a split in the batch.
func (b *outputBatch) originAt(o Origin) uint32 {
	key := o.key()
	at, known := b.origins.places[key]
	if known {
		return at
	}
	if b.origins.places == nil {
		b.origins.places = map[splitKey]uint32{}
	}
	at = uint32(len(b.columns.Origins))
	b.origins.places[key] = at
	x := again(&b.columns.Origins)
	x.OperatorUid, x.Topic, x.Partition, x.Offset, x.Revision = key.operator, key.topic, key.partition, o.Offset, key.revision
	b.bytes += len(key.operator) + len(key.topic) + originOverhead
	return at
}

func (b *outputBatch) resetOrigins() {
	c := &b.columns
	c.Origins, c.RecordOrigins, c.RecordOffsets = c.Origins[:0], c.RecordOrigins[:0], c.RecordOffsets[:0]
	b.origins.newest = nil
	clear(b.origins.places)
}
