package sqltask

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
)

// Database computes the delegated calls of a plan. It is safe for concurrent use.
type Database interface {
	// Compute answers the remaining rows of a batch.
	Compute(ctx context.Context, b *catalog.Batch) error
}

// compute sends a batch until the database has answered it. Meanwhile the job's description says why the chain waits (rule Q63).
func (t *task) compute(b *catalog.Batch) error {
	defer t.rt.ShowWait("")
	for pause := backoff.New(100*time.Millisecond, 10*time.Second); ; {
		err := t.Database.Compute(t.rt.Context(), b)
		if !errors.Is(err, catalog.ErrUnanswered) {
			return err
		}
		t.rt.ShowWait(fmt.Sprintf("%v; trying %.100s again", err, b.Call.GetSql()))
		if err := t.rt.Pause(pause.Next()); err != nil {
			return err
		}
	}
}
