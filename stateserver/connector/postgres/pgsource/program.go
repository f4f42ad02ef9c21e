package pgsource

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// programConsumer emits rows and changes as JSON, and suspends the job at a gap.
type programConsumer struct {
	*reader
	rules programRules
	types map[uint32]valueType
}

// newConsumer implements `rules`.
func (c programRules) newConsumer(r *reader) consumer {
	return &programConsumer{reader: r, rules: c, types: map[uint32]valueType{}}
}

// poll implements pacer.
func (r *programConsumer) poll(ctx context.Context, b *source.Batch, limit int) error {
	err := r.unpublish(ctx, r.step(ctx, b, limit))
	return r.withState(r.endPoll(ctx, err))
}

// readTable implements pacer. It checks the catalog after a table's last chunk, because a bounded source makes no later check.
func (r *programConsumer) readTable(ctx context.Context, t *followed) error {
	if err := r.readChunk(ctx, t); err != nil || r.chunk.table == nil || !r.chunk.whole {
		return err
	}
	return r.checkCatalog(ctx)
}

// receive implements pacer.
func (r *programConsumer) receive(ctx context.Context, limit int, until lsn) (ready bool, _ error) {
	return true, r.receiveChanges(ctx, limit, until)
}

// reset implements pacer.
func (r *programConsumer) reset() { clear(r.types) }

// checkDefinitions implements gapHandler. A program depends only on its tables.
func (*programConsumer) checkDefinitions(context.Context, []*table) error { return nil }

// chunkEncoder implements recordWriter. A row that does not fit the program's type fails only its own record.
func (*programConsumer) chunkEncoder(t *followed) func([]byte, tuple) (record, error) {
	op, hasBefore, now := byte(opRead), false, time.Now().UnixMicro()
	if t.Reading.Fills { // an update that changes nothing leaves sums and counts as they are
		op, hasBefore = opUpdate, len(t.withoutFormerRows()) == 0
	}
	return func(dst []byte, row tuple) (record, error) {
		var before tuple
		if hasBefore {
			before = row
		}
		return t.current.record(dst, op, row, before, row, now), nil
	}
}

// mostNamedParts limits the statements in a notice.
const mostNamedParts = 5

// noteTable points out a partitioned table in which only some parts log former rows.
func (r *programConsumer) noteTable(t *table) {
	lacking := t.withoutFormerRows()
	if len(lacking) == 0 || len(lacking) == len(t.Parts) || r.Emit == emitInserts || r.bounded() || !t.allowsFull() {
		return
	}
	text := fmt.Sprintf("some updates and deletes of %s have no `before`, because the table and each of its partitions need the replica identity "+
		"FULL, which partitions do not inherit; run:", t.Name)
	for _, name := range lacking[:min(len(lacking), mostNamedParts)] {
		text += fmt.Sprintf(" ALTER TABLE %s REPLICA IDENTITY FULL;", name)
	}
	if more := len(lacking) - mostNamedParts; more > 0 {
		text += fmt.Sprintf(" and the same for %d more", more)
	}
	r.noticeOnce("identity-"+lacking[len(lacking)-1], text)
}
