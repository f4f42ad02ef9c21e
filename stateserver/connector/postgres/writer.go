package postgres

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A chunk of changes takes about this much memory before it is written. With a key, a larger chunk folds better.
const (
	appendChunk = 8 << 20
	upsertChunk = 64 << 20
	changeBytes = 128 // of a change itself
)

// writer writes the rows of one commit.
type writer struct {
	*decoder
	to     *target
	out    *publish.Output
	buffer []byte
}

func write(ctx context.Context, to *target, out *publish.Output) error {
	if err := to.db.exec(ctx, "SET LOCAL lock_timeout = DEFAULT; SET LOCAL jit = off; SET CONSTRAINTS ALL IMMEDIATE"); err != nil {
		return err
	}
	t, err := describe(ctx, to.db, to.config)
	if err != nil {
		return err
	}
	conv := to.Converter()
	w := &writer{decoder: newDecoder(t, conv, to.Changelog), to: to, out: out}
	err = w.writeChunks(ctx)
	out.DroppedFields = uint64(conv.Dropped)
	return err
}

func (w *writer) writeChunks(ctx context.Context) error {
	size, limit, overhead := 0, appendChunk, changeBytes+8*len(w.columns)
	if len(w.key) > 0 {
		limit = upsertChunk
	}
	chunk := make([]change, 0, min(int(w.out.Records()), limit/overhead/2))
	w.cells = make([]cell, 0, cap(chunk)*len(w.columns))
	err := w.out.Rows(ctx, func(r publish.Row) error {
		c, err := w.decode(r)
		if err == nil {
			chunk = append(chunk, c)
		} else if rejection, ok := errors.AsType[*rows.Rejection](err); ok {
			err = w.reject(ctx, r, rejection.Error())
		}
		if size += len(r.Key) + len(r.Value) + overhead; err == nil && size+len(w.text) >= limit {
			err = w.apply(ctx, chunk)
			chunk, size = chunk[:0], 0
			w.reset()
		}
		return err
	})
	if err != nil {
		return err
	}
	return w.apply(ctx, chunk)
}

// apply writes changes under a savepoint. If their data fails, it applies each half in turn, and rejects only a change that fails alone.
func (w *writer) apply(ctx context.Context, changes []change) error {
	if len(changes) == 0 {
		return nil
	}
	if err := cmp.Or(w.to.db.exec(ctx, "SAVEPOINT chunk"), publish.At(ctx, crashpoint.Producing)); err != nil {
		return err
	}
	failure := w.execute(ctx, changes)
	if failure == nil {
		return w.to.db.exec(ctx, "RELEASE chunk")
	}
	if !causedByData(failure) {
		return failure
	}
	if err := w.to.db.exec(ctx, "ROLLBACK TO chunk; RELEASE chunk"); err != nil {
		return err
	}
	if half := len(changes) / 2; half > 0 {
		if err := w.apply(ctx, changes[:half]); err != nil {
			return err
		}
		return w.apply(ctx, changes[half:])
	}
	e, _ := errors.AsType[*pgconn.PgError](failure)
	if e.Routine == "ExecFindPartition" { // the schema is at fault, so nothing is set aside
		return publish.Rejected(changes[0].Row, "the table has no partition for it; create one")
	}
	return w.reject(ctx, changes[0].Row, reasonOf(e, w.table))
}

func (w *writer) reject(ctx context.Context, r publish.Row, reason string) error {
	if keep, err := w.out.Reject(r, reason); !keep {
		return err
	}
	return keepRejected(ctx, w.to.db, w.to.SinkID, w.name, r, reason)
}
