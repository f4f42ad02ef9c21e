package slot

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Origin identifies the source record from which another record derives.
type Origin struct {
	// Split is nil if the value comes from no single known record. The offset inside Split is not used.
	Split  *holdfastv1.Origin
	Offset int64
	// Label is set, without a Split, for a value that derives from a provisional or revised result.
	Label *Label
}

// Label says that a value derives from a provisional or revised result of a window or a join. A Label must not be changed once it
// is in use.
type Label struct {
	// Stamp is nil unless the value can be withdrawn.
	Stamp *stamp.Stamp
	// Revision is set if this result may replace an earlier result that was already emitted.
	Revision bool
	// Lane is the key under which final() keeps the value, or nil. It does not travel to other subtasks.
	Lane []byte
}

// Revised is the label of a revision that cannot be withdrawn.
var Revised = &Label{Revision: true}

// Plain is the empty label. It is used to override another label.
var Plain = &Label{}

// GetStamp returns the stamp, or nil. The label may be nil.
func (l *Label) GetStamp() *stamp.Stamp {
	if l == nil {
		return nil
	}
	return l.Stamp
}

// IsRevision reports whether the label, which may be nil, marks a revision.
func (l *Label) IsRevision() bool { return l != nil && l.Revision }

// Unstamped returns the label that a value has once it can no longer be withdrawn: Revised or Plain.
func (l *Label) Unstamped() *Label {
	if l.IsRevision() {
		return Revised
	}
	return Plain
}

// countsRows is the partition number of a file whose offsets count rows instead of lines.
const countsRows = 1

// String describes the origin for messages.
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

// `place` returns the origin as a protocol message, or nil if the origin is unknown.
func (o Origin) place() *holdfastv1.RecordPlace {
	if o.Split == nil {
		return nil
	}
	return &holdfastv1.RecordPlace{OperatorUid: o.Split.GetOperatorUid(), Topic: o.Split.GetTopic(), Partition: o.Split.GetPartition(), Offset: o.Offset}
}

// `origins` describes the splits that the records of a batch come from.
type origins struct {
	splits []*holdfastv1.Origin
	// For each record from another subtask, `of` holds an index into the splits. If `of` is empty, all records come from the first
	// split. `known` is false if the sender gave no origins.
	of    []uint32
	known bool
	// `labels` holds the label of each split, or is nil if no split has a label. `withdrawals` is set if any record is a
	// withdrawal.
	labels      []*Label
	withdrawals bool
}

// originSplits converts the splits of a source into the origins that records carry to other subtasks.
func originSplits(operatorUID string, splits []source.Split) (out []*holdfastv1.Origin) {
	for _, sp := range splits {
		out = append(out, &holdfastv1.Origin{OperatorUid: operatorUID, Topic: sp.Topic, Partition: sp.Partition})
	}
	return out
}

var errOrigins = errors.New("the state host sent records with inconsistent origins")

// takeOrigins reads the origins of a batch from other subtasks.
func takeOrigins(b *holdfastv1.OutputBatch) (origins, error) {
	n, splits, of := len(b.GetKeyLengths()), b.GetOrigins(), b.GetRecordOrigins()
	switch {
	case len(b.GetRecordOffsets()) == 0:
		return origins{}, nil
	case len(b.GetRecordOffsets()) != n, len(of) != 0 && len(of) != n, len(splits) == 0,
		slices.ContainsFunc(of, func(i uint32) bool { return int(i) >= len(splits) }):
		return origins{}, errOrigins
	}
	o := origins{splits: splits, of: of, known: true}
	for i, split := range splits {
		if !split.GetRevision() && len(split.GetStamp()) == 0 {
			continue
		}
		if o.labels == nil {
			o.labels = make([]*Label, len(splits))
		}
		o.labels[i] = Revised
		if len(split.GetStamp()) > 0 {
			s, err := stamp.Parse(split.GetStamp())
			if err != nil {
				return origins{}, err
			}
			o.labels[i] = &Label{Stamp: &s, Revision: split.GetRevision()}
			o.withdrawals = o.withdrawals || s.Withdrawal
		}
	}
	return o, nil
}

// `offset` returns the offset that record i of a batch from other subtasks had in its source, or 0 if that is unknown.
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

// Label returns the label of the i-th record, or nil.
func (r *Run) Label(i int) *Label {
	switch o := &r.origins; {
	case o.labels != nil && len(o.of) == 0:
		return o.labels[0]
	case o.labels != nil:
		return o.labels[o.of[r.from+i]]
	case r.revisions != nil && r.revisions[i]:
		return Revised
	}
	return nil
}

// HasWithdrawals reports whether any record may be a withdrawal.
func (r *Run) HasWithdrawals() bool { return r.origins.withdrawals }

// IsWithdrawal reports whether the i-th record is a withdrawal, which has no value.
func (r *Run) IsWithdrawal(i int) bool {
	s := r.Label(i).GetStamp()
	return s != nil && s.Withdrawal
}

// MarkRevision marks a source's record as a revision, so that it has the label Revised.
func (r *Run) MarkRevision(i int) {
	if r.revisions == nil {
		r.revisions = map[int]bool{}
	}
	r.revisions[i] = true
}

// labelSplit is the placeholder split in a batch for a record whose Origin has a Label.
var labelSplit = &holdfastv1.Origin{}

// splitKey names a split of a source, or a label.
type splitKey struct {
	operator, topic string
	partition       uint32
	label           *Label
}

func (o Origin) key() splitKey {
	return splitKey{o.Split.GetOperatorUid(), o.Split.GetTopic(), o.Split.GetPartition(), o.Label}
}

// originColumns builds the columns of a batch that say where its records come from.
type originColumns struct {
	// `newest` is the split of the previous record, and `at` is that split's index in the batch.
	newest *holdfastv1.Origin
	at     uint32
	places map[splitKey]uint32
}

// addOrigin follows addRow.
func (b *outputBatch) addOrigin(o Origin) {
	c := &b.columns
	n := len(c.KeyLengths) - 1
	if o.Label != nil {
		o.Split = labelSplit
	}
	if len(c.RecordOffsets) < n || n == 0 {
		if o.Split == nil {
			return // as all before it
		}
		if n > 0 {
			b.originAt(Origin{}) // the earlier records have no origin
			for range n {
				c.RecordOffsets = append(c.RecordOffsets, 0)
			}
		}
	}
	if o.Split != b.origins.newest || len(c.Origins) == 0 || o.Label != nil {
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
	x.OperatorUid, x.Topic, x.Partition, x.Offset, x.Revision = key.operator, key.topic, key.partition, o.Offset, o.Label.IsRevision()
	x.Stamp, x.Withdrawal = x.Stamp[:0], false
	if s := o.Label.GetStamp(); s != nil {
		x.Stamp, x.Withdrawal = s.Append(x.Stamp), s.Withdrawal
	}
	b.bytes += len(key.operator) + len(key.topic) + len(x.Stamp) + originOverhead
	return at
}

func (b *outputBatch) resetOrigins() {
	c := &b.columns
	c.Origins, c.RecordOrigins, c.RecordOffsets = c.Origins[:0], c.RecordOrigins[:0], c.RecordOffsets[:0]
	b.origins.newest = nil
	clear(b.origins.places)
}
