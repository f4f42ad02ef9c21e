package capture

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// programConsumer emits rows and changes as JSON, and suspends the job at a gap.
type programConsumer struct {
	*Reader
	rules   programRules
	types   map[uint32]valueType
	scratch []byte
	// isFiltered is set if a filter may have kept any row from its receivers.
	isFiltered bool
}

// OpenReader implements [Rules].
func (c programRules) OpenReader(options source.OpenOptions) (_ source.Reader, err error) {
	r := &programConsumer{rules: c, types: map[uint32]valueType{}}
	r.Reader, err = NewReader(c.Config, options, r)
	return r.Reader, err
}

// Fill implements [Consumer].
func (r *programConsumer) Fill(ctx context.Context, b *source.Batch, limit int) error {
	err := r.Unpublish(ctx, r.Step(ctx, b, limit))
	return r.withState(r.EndPoll(ctx, err))
}

// ReadTable implements [Consumer]. It checks the catalog after a table's last chunk, because a bounded source makes no later check.
func (r *programConsumer) ReadTable(ctx context.Context, t *Followed) error {
	if err := r.ReadChunk(ctx, t); err != nil || r.chunk.table == nil || !r.chunk.whole {
		return err
	}
	return r.CheckCatalog(ctx)
}

// Receive implements [Consumer].
func (r *programConsumer) Receive(ctx context.Context, limit int, until LSN) (ready bool, _ error) {
	return true, r.ReceiveChanges(ctx, limit, until, Pace{})
}

// Reset implements [Consumer].
func (r *programConsumer) Reset() { clear(r.types) }

// CheckDefinitions implements [Consumer]. A new source needs former rows if a sink has another key than the table.
func (r *programConsumer) CheckDefinitions(_ context.Context, tables []*Table) error {
	r.isFiltered = r.Spec.IsFiltered != nil && r.Spec.IsFiltered(r.Options.JobID)
	if !r.IsNew() || r.Spec.SinkKeys == nil {
		return nil
	}
	keys := r.Spec.SinkKeys(r.Options.JobID)
	for _, sink := range slices.Sorted(maps.Keys(keys)) {
		for _, t := range tables {
			lacking := t.WithoutFormerRows()
			for _, column := range t.ColumnNames() {
				if len(lacking) > 0 && !slices.Contains(t.Key, column) && slices.ContainsFunc(keys[sink], sameColumn(column)) {
					return NeedsUser("the key of the sink %s has the column %q, whose former values %s does not log, so updates and deletes would leave "+
						"old rows behind; give the sink the key (%s), or run:%s and `holdfast resume %s`",
						sink, column, t.Name, t.keyList(), logFormerRows(lacking), r.Spec.Owner.JobName)
				}
			}
		}
	}
	return nil
}

// ChunkEncoder implements [Consumer]. A row that does not fit the program's type fails only its own record.
func (*programConsumer) ChunkEncoder(t *Followed) func([]byte, Tuple) (Record, error) {
	op, hasBefore, now := byte(opRead), false, time.Now().UnixMicro()
	if t.Reading.Fills { // an update that changes nothing leaves sums and counts as they are
		op, hasBefore = OpUpdate, len(t.WithoutFormerRows()) == 0
	}
	return func(dst []byte, row Tuple) (Record, error) {
		var before Tuple
		if hasBefore {
			before = row
		}
		return t.Current.record(dst, op, row, before, row, now), nil
	}
}

// mostNamedParts limits the statements in a notice.
const mostNamedParts = 5

// NoteTable points out a partitioned table in which only some parts log former rows.
func (r *programConsumer) NoteTable(t *Table) {
	lacking := t.WithoutFormerRows()
	if len(lacking) == 0 || len(lacking) == len(t.Parts) || r.Emit == EmitInserts || r.bounded() || !t.allowsFull() {
		return
	}
	r.noticeOnce("identity-"+lacking[len(lacking)-1], fmt.Sprintf("some updates and deletes of %s have no `before`, because the table and each of "+
		"its partitions need the replica identity FULL, which partitions do not inherit; run:%s", t.Name, logFormerRows(lacking)))
}

// logFormerRows returns the statements that give tables the replica identity FULL, each after a space.
func logFormerRows(names []string) (text string) {
	for _, name := range names[:min(len(names), mostNamedParts)] {
		text += fmt.Sprintf(" ALTER TABLE %s REPLICA IDENTITY FULL;", name)
	}
	if more := len(names) - mostNamedParts; more > 0 {
		text += fmt.Sprintf(" and the same for %d more", more)
	}
	return text
}
