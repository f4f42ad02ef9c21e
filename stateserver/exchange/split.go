package exchange

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// maxBatchBytes limits the encoded size of a batch, so that the batch fits into any message that carries it.
const maxBatchBytes = link.MaxMessageBytes - 256

// toAll is the target index of a record that goes to every subtask. Any valid parallelism is less than toAll.
const toAll = 1<<16 - 1

// outgoing is the sender's side of an edge.
type outgoing struct {
	coordinator.EdgeView
	index    int        // of the sender
	channels []*channel // indexed by target
	// ofGroup maps each key group to the index of its target, for HASH edges.
	ofGroup []uint16
	// `turn` is the target of the next record, for REBALANCE edges.
	turn int
	// `targets` and `parts` are reused for each batch.
	targets []uint16
	parts   []part
	// `copied` is set if the parts of the last batch have columns of their own.
	copied bool
	spares spares
}

// part is one target's share of a batch.
type part struct {
	records, keys, values int // that it gets
	batch                 *holdfastv1.OutputBatch
	// How many records, key bytes and value bytes have been copied into the batch.
	record, key, value int
}

func newOutgoing(e coordinator.EdgeView, index uint32) *outgoing {
	o := &outgoing{EdgeView: e, index: int(index), turn: int(index), parts: make([]part, len(e.Subtasks))}
	if e.Partitioning == holdfastv1.Partitioning_PARTITIONING_HASH {
		o.ofGroup = make([]uint16, e.KeyGroups)
		for i, t := range e.Subtasks {
			for g := t.KeyGroupStart; g < min(t.KeyGroupEnd, e.KeyGroups); g++ {
				o.ofGroup[g] = uint16(i)
			}
		}
	}
	return o
}

// split distributes the records of a batch to their targets, in order. The result is indexed by target, has nil for targets that
// get nothing, and is valid until the next call. The result shares no memory with the values of b, unless `lent` is set.
func (o *outgoing) split(b *holdfastv1.OutputBatch, lent bool) ([]part, *holdfastv1.Error) {
	clear(o.parts)
	o.copied = false
	if e := o.check(b); e != nil {
		return nil, e
	}
	switch {
	case len(b.KeyLengths) == 0:
		return o.parts, nil
	case o.Partitioning == holdfastv1.Partitioning_PARTITIONING_BROADCAST && len(b.Partitions) == 0:
		whole := wholeOf(b, lent)
		for i := range o.parts {
			o.parts[i].batch = whole
		}
		return o.parts, nil
	case o.Partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD && len(b.Partitions) == 0 && o.index < len(o.parts):
		o.parts[o.index].batch = wholeOf(b, lent)
		return o.parts, nil
	}
	if e := o.choose(b); e != nil {
		return nil, e
	}
	if first := o.targets[0]; !slices.ContainsFunc(o.targets, func(to uint16) bool { return to != first }) && first != toAll {
		o.parts[first].batch = wholeOf(b, lent)
		return o.parts, nil
	}
	o.copy(b)
	o.copied = true
	return o.parts, nil
}

// wholeOf returns the batch for a target that gets all records.
func wholeOf(b *holdfastv1.OutputBatch, lent bool) *holdfastv1.OutputBatch {
	values := b.Values
	if !lent {
		values = slices.Clone(values)
	}
	return &holdfastv1.OutputBatch{KeyLengths: b.KeyLengths, Keys: b.Keys, ValueLengths: b.ValueLengths, Values: values, TimestampsMs: b.TimestampsMs,
		Origins: b.Origins, RecordOrigins: b.RecordOrigins, RecordOffsets: b.RecordOffsets}
}

// check refuses a batch whose columns are inconsistent.
func (o *outgoing) check(b *holdfastv1.OutputBatch) *holdfastv1.Error {
	n := len(b.GetKeyLengths())
	switch {
	case b == nil:
		return o.violation("14.3", "batch is missing")
	case len(b.ValueLengths) != n || len(b.TimestampsMs) != n || len(b.Partitions) != 0 && len(b.Partitions) != n:
		return o.violation("14.3", fmt.Sprintf("a batch has %d keys, %d values, %d timestamps and %d partitions, but each record needs one of each",
			n, len(b.ValueLengths), len(b.TimestampsMs), len(b.Partitions)))
	case len(b.Topics) > 0 || len(b.Headers) > 0:
		return o.violation("14.3", "the batch has topics or headers, which only output for sinks may have")
	case sum(b.KeyLengths) != uint64(len(b.Keys)) || sum(b.ValueLengths) != uint64(len(b.Values)):
		return o.violation("5.1", fmt.Sprintf("the lengths add up to %d bytes of keys and %d of values, but the batch has %d and %d",
			sum(b.KeyLengths), sum(b.ValueLengths), len(b.Keys), len(b.Values)))
	}
	return o.checkOrigins(b)
}

func (o *outgoing) violation(rule, what string) *holdfastv1.Error {
	return failure.Violation(rule, fmt.Sprintf("SinkOutput for edge %d, from %s to %s: %s", o.ID, o.FromUID, o.OperatorUID, what))
}

// `sum` returns the total of a column of lengths. Each stored value is the length plus one.
func sum(lengths []uint32) (n uint64) {
	for _, l := range lengths {
		n += uint64(l)
		if l > 0 {
			n--
		}
	}
	return n
}

// bytesOf converts a stored length, which is the real length plus one, to a number of bytes.
func bytesOf(length uint32) int {
	if length == 0 {
		return 0
	}
	return int(length - 1)
}

// choose finds the target of each record.
func (o *outgoing) choose(b *holdfastv1.OutputBatch) *holdfastv1.Error {
	o.targets = o.targets[:0]
	at := 0
	for i, l := range b.KeyLengths {
		k := bytesOf(l)
		key := b.Keys[at : at+k]
		at += k
		var to int
		switch {
		case len(b.Partitions) > 0 && b.Partitions[i] >= 0:
			if to = int(b.Partitions[i]); to >= len(o.parts) {
				return o.violation("14.3", fmt.Sprintf("record %d is for subtask %d, but there are only %d", i, to, len(o.parts)))
			}
		case o.Partitioning == holdfastv1.Partitioning_PARTITIONING_BROADCAST,
			l == 0 && o.Partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD && isForAll(b, i):
			o.targets = append(o.targets, toAll)
			for j := range o.parts {
				o.parts[j].count(k, bytesOf(b.ValueLengths[i]))
			}
			continue
		case o.Partitioning == holdfastv1.Partitioning_PARTITIONING_HASH:
			if l == 0 {
				return o.violation("14.3", fmt.Sprintf("the key of record %d is null, but the edge is partitioned by key", i))
			}
			to = int(o.ofGroup[keyedstate.KeyGroup(key, o.KeyGroups)])
		case o.Partitioning == holdfastv1.Partitioning_PARTITIONING_REBALANCE:
			to = o.turn % len(o.parts)
			o.turn = to + 1
		default: // FORWARD
			if to = o.index; to >= len(o.parts) {
				return o.violation("14.3", fmt.Sprintf("subtask %d has no counterpart with the same index among the %d receivers", to, len(o.parts)))
			}
		}
		o.targets = append(o.targets, uint16(to))
		o.parts[to].count(k, bytesOf(b.ValueLengths[i]))
	}
	return nil
}

func (p *part) count(key, value int) {
	p.records++
	p.keys += key
	p.values += value
}

// copy gives each target its own columns, so that a slow target does not keep the records of other targets in memory.
func (o *outgoing) copy(b *holdfastv1.OutputBatch) {
	for i := range o.parts {
		if p := &o.parts[i]; p.records > 0 {
			p.batch = newBatch(p.records, p.keys, o.spares.take(p.values))
			makeRoomForOrigins(p.batch, b)
		}
	}
	k, v := 0, 0
	for i, to := range o.targets {
		ke, ve := k+bytesOf(b.KeyLengths[i]), v+bytesOf(b.ValueLengths[i])
		if to != toAll {
			o.parts[to].put(b, i, b.Keys[k:ke], b.Values[v:ve])
		} else {
			for j := range o.parts {
				o.parts[j].put(b, i, b.Keys[k:ke], b.Values[v:ve])
			}
		}
		k, v = ke, ve
	}
	for i := range o.parts {
		if p := &o.parts[i]; p.batch != nil {
			dropOrigins(p.batch)
		}
	}
}

// put copies record i of b, whose key and value are given.
func (p *part) put(b *holdfastv1.OutputBatch, i int, key, value []byte) {
	to := p.batch
	to.KeyLengths[p.record], to.ValueLengths[p.record], to.TimestampsMs[p.record] = b.KeyLengths[i], b.ValueLengths[i], b.TimestampsMs[i]
	copyOrigin(to, p.record, b, i)
	p.record++
	p.key += copy(to.Keys[p.key:], key)
	p.value += copy(to.Values[p.value:], value)
}

// newBatch allocates a batch with so many records and bytes of keys, around a buffer for its values.
func newBatch(records, keys int, values []byte) *holdfastv1.OutputBatch {
	lengths := make([]uint32, 2*records)
	return &holdfastv1.OutputBatch{
		KeyLengths: lengths[:records:records], ValueLengths: lengths[records:], Keys: make([]byte, keys), Values: values,
		TimestampsMs: make([]int64, records),
	}
}

// `pieces` splits a batch that exceeds the message limit into batches that fit.
func (o *outgoing) pieces(b *holdfastv1.OutputBatch, limit int) ([]*holdfastv1.OutputBatch, *holdfastv1.Error) {
	size := wireBytes(b, limit)
	n := len(b.KeyLengths)
	switch {
	case size <= limit:
		return []*holdfastv1.OutputBatch{b}, nil
	case n == 1:
		return nil, failure.TooLarge(fmt.Sprintf("a record from operator %s to %s has %d bytes, at most %d are possible; make its value smaller", o.FromUID, o.OperatorUID, size, limit))
	}
	half := n / 2
	k, v := sum(b.KeyLengths[:half]), sum(b.ValueLengths[:half])
	one := &holdfastv1.OutputBatch{KeyLengths: b.KeyLengths[:half], Keys: b.Keys[:k], ValueLengths: b.ValueLengths[:half], Values: b.Values[:v], TimestampsMs: b.TimestampsMs[:half]}
	one.Origins, one.RecordOrigins, one.RecordOffsets = originsOf(b, 0, half)
	first, e := o.pieces(one, limit)
	if e != nil {
		return nil, e
	}
	other := &holdfastv1.OutputBatch{KeyLengths: b.KeyLengths[half:], Keys: b.Keys[k:], ValueLengths: b.ValueLengths[half:], Values: b.Values[v:], TimestampsMs: b.TimestampsMs[half:]}
	other.Origins, other.RecordOrigins, other.RecordOffsets = originsOf(b, half, n)
	second, e := o.pieces(other, limit)
	return append(first, second...), e
}

// `merge` combines several batches into one.
func merge(batches []*holdfastv1.OutputBatch) *holdfastv1.OutputBatch {
	if len(batches) == 1 {
		return batches[0]
	}
	records, keys, values := 0, 0, 0
	for _, b := range batches {
		records, keys, values = records+len(b.KeyLengths), keys+len(b.Keys), values+len(b.Values)
	}
	out := newBatch(records, keys, make([]byte, values))
	records, keys, values = 0, 0, 0
	for _, b := range batches {
		copy(out.ValueLengths[records:], b.ValueLengths)
		copy(out.TimestampsMs[records:], b.TimestampsMs)
		records += copy(out.KeyLengths[records:], b.KeyLengths)
		keys += copy(out.Keys[keys:], b.Keys)
		values += copy(out.Values[values:], b.Values)
	}
	mergeOrigins(out, batches)
	return out
}
