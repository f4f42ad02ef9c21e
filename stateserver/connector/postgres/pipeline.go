package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

const (
	// Statements with fewer rows than smallGroup go to the server together, up to about pipelineRows rows.
	smallGroup, pipelineRows = 100, 1000
	// calmCommits is how many commits must succeed after a timeout before the limit on rows per request is raised again.
	calmCommits = 16
)

// `pipeline` holds statements that have not been sent yet. They run in order, and the first error stops the rest.
type pipeline struct {
	batch pgconn.Batch
	rows  int
}

// `send` executes a statement on a group, either now or with the next flush. It returns the number of affected rows, or -1 if that
// is unknown.
func (w *writer) send(ctx context.Context, g *group, statement string) (affected int64, err error) {
	if !w.pipelines(g) {
		r := w.run(ctx, g, statement)
		return r.CommandTag.RowsAffected(), r.Err
	}
	sql, params := w.given(g, statement)
	w.unsent.batch.ExecParams(sql, params, nil, []int16{pgtype.BinaryFormatCode}, nil)
	w.unsent.rows += len(g.rows)
	if w.unsent.rows >= w.to.size.atMost(pipelineRows) {
		err = w.flush(ctx)
	}
	return -1, err
}

func (w *writer) pipelines(g *group) bool { return w.hasRuns && len(g.rows) < smallGroup }

// `flush` executes the queued statements.
func (w *writer) flush(ctx context.Context) error {
	if w.unsent.rows == 0 {
		return nil
	}
	p := w.unsent
	w.unsent = pipeline{}
	return w.to.size.observe(p.rows, w.to.db.runBatch(ctx, &p.batch))
}

// statementSize adapts the number of rows in one request to timeouts (rule K23).
type statementSize struct {
	limit   int // 0 without one
	commits int
}

func (s *statementSize) atMost(rows int) int {
	if s.limit > 0 {
		return min(rows, s.limit)
	}
	return rows
}

// `observe` handles the outcome of a request with the given number of rows, and returns its error. After a timeout it halves the
// limit.
func (s *statementSize) observe(rows int, err error) error {
	if codeOf(err) == queryCanceled || errors.Is(err, context.DeadlineExceeded) {
		*s = statementSize{limit: max(rows/2, 1)}
	}
	return err
}

// `committed` records a successful commit. It lets the limit grow again, because a lock may have caused the timeout.
func (s *statementSize) committed() {
	const unlimited = 1 << 24
	s.commits++
	if s.commits >= calmCommits {
		*s = statementSize{limit: min(2*s.limit, unlimited)}
	}
}
