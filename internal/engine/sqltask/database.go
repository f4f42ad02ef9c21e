package sqltask

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Database computes the delegated calls of a plan. It is safe for concurrent use.
type Database interface {
	// Compute answers the remaining rows of a batch.
	Compute(ctx context.Context, b *catalog.Batch) error
}

// compute sends a batch until the database has answered it. Meanwhile the job's description says why the chain waits (rule Q63).
func (t *task) compute(b *catalog.Batch) error {
	defer t.rt.ShowWait("")
	began := time.Now()
	for pause := backoff.New(100*time.Millisecond, 10*time.Second); ; {
		err := t.Database.Compute(t.rt.Context(), b)
		if !errors.Is(err, catalog.ErrUnanswered) || time.Since(began) > independentPatience && t.isIndependent() {
			return err
		}
		t.rt.ShowWait(fmt.Sprintf("%v; trying %.100s again", err, b.Call.GetSql()))
		if err := t.rt.Pause(pause.Next()); err != nil {
			return err
		}
	}
}

// independentPatience is how long a batch is tried again while independent views wait for it.
const independentPatience = 30 * time.Second

func (t *task) isIndependent() bool {
	return slices.ContainsFunc(t.Plan.GetOperators(), func(o *planv1.Operator) bool { return o.GetGate().GetIndependent() })
}
