package sqltask

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Values implements relational.Host.
func (t *task) Values(operator int, name string) (relational.Values, error) {
	table, err := t.rt.Table(t.uid(operator), name)
	return &valueState{newFetcher(t.rt, table)}, err
}

var mapRules = workingcopy.Rules{
	State: statevalue.State{Kind: statevalue.Map, Type: statevalue.Other}, Op: statevalue.OpMapPut, CountsCells: true, WholeBytes: 512,
}

// Maps implements relational.Host.
func (t *task) Maps(operator int, name string) (relational.Maps, error) {
	table, err := t.rt.Table(t.uid(operator), name)
	if err != nil {
		return nil, err
	}
	table.SetRules(mapRules)
	return &mapState{newFetcher(t.rt, table)}, nil
}

// edgeTo returns the edge to an input of an operator, or nil if the operator is in this chain.
func (t *task) edgeTo(operator, input int) *holdfastv1.EdgeId {
	return lists.Find(t.rt.Outputs(), func(e *holdfastv1.EdgeId) bool {
		return e.GetOperatorUid() == t.uid(operator) && int(e.GetInput()) == input
	})
}

// Edge implements relational.Host.
func (t *task) Edge(operator, input int) relational.Writer {
	edge := t.edgeTo(operator, input)
	if edge == nil {
		return nil
	}
	out := t.rt.EdgeOutput(edge)
	return func(key, record []byte) error {
		if key == nil {
			return out.PutRow([]byte{}, record, 0, 0, slot.Origin{})
		}
		return out.PutRow(key, record, 0, slot.ToSubtask, slot.Origin{})
	}
}

// Sink implements relational.Host.
func (t *task) Sink(operator int) (relational.Writer, error) {
	if relational.ToProgram(t.Plan.GetOperators()[operator]) {
		return t.edgeToProgram(operator)
	}
	out, err := t.rt.SinkOutput(t.uid(operator), nil)
	return func(key, record []byte) error { return out.Put(&sink.Record{Key: key, Value: record}) }, err
}

// KeyGroups implements relational.Host.
func (t *task) KeyGroups() relational.KeyGroups {
	first := t.rt.FirstKeyGroup()
	return relational.KeyGroups{First: first, End: first + t.rt.KeyGroups(), Total: t.rt.Partitions()}
}

// BulkState is the operator state of the operators for which [relational.HasBulkSnapshot] is true.
const BulkState = "bulk"

// MismatchState is the operator state of a source that stores mismatches of keys, unless it has a [HorizonsState].
const MismatchState = "mismatch"

// snapshotState names the state that has an operator's part of [relational.Chain.Snapshot].
func (t *task) snapshotState(operator int) string {
	switch o := t.Plan.GetOperators()[operator]; {
	case relational.HasTimeSnapshot(o):
		return HorizonsState
	case o.GetStoresMismatch():
		return MismatchState
	}
	return BulkState
}

// MakeRoom implements relational.Host.
func (t *task) MakeRoom() error { return t.rt.MakeRoom() }

// BufferBytes implements relational.Host.
func (t *task) BufferBytes() int {
	limit, _ := t.rt.Room()
	return limit / 3
}

// Need implements relational.Host.
func (t *task) Need(bytes int) error {
	t.account.Set(int64(bytes))
	return t.account.Err()
}

// Loading implements relational.Host.
func (t *task) Loading() string {
	if t.fromProgram || t.rt.Loaded() {
		return ""
	}
	return t.rt.OperatorUID() + " is reading the records that were there when it started"
}

// Metadata implements relational.Host.
func (t *task) Metadata() relational.Metadata {
	r := t.run.Record(t.current)
	return relational.Metadata{TimestampMillis: r.TimestampMillis, Partition: int64(r.Partition), Offset: r.Offset, Topic: r.Topic}
}

// Skipped implements relational.Host.
func (t *task) Skipped(operator int, cause error) error {
	t.skipped = true
	t.rt.CountFailed()
	if uid := t.uid(operator); !t.rt.Noticed(uid, "failed") {
		t.rt.Notice(uid, "failed", t.locate(operator, cause))
	}
	if t.uid(operator) != t.rt.OperatorUID() || t.current == noRecord || relational.IsTombstone(cause) {
		return nil // the limits tell bad records from a source that cannot be read at all
	}
	if what, key := t.tally.Failed(time.Now(), t.Errors); what != "" {
		return suspension(fmt.Errorf(`%s, the last with: %s. To skip so many, SET "execution.record-errors.%s" higher`, what, t.locate(operator, cause), key), false)
	}
	return nil
}
