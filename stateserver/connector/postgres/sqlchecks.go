package postgres

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Policies, triggers and rules can make a statement succeed without its effect, so such tables are read back (rule K29).

// Diverged is a key in the metadata of a sink's problem. It is set if computing the results again would end the problem.
const Diverged = "diverged"

func divergence(format string, args ...any) error {
	p := publish.Problemf(format, args...)
	p.Metadata = map[string]string{Diverged: "true"}
	return p
}

func (w *resultWriter) readsBack() bool { return w.rowSecurity || w.rules || w.found.Triggers }

func (w *resultWriter) deleteChecked(ctx context.Context, g *group) error {
	if !w.readsBack() {
		return w.delete(ctx, g)
	}
	n, err := w.send(ctx, g, w.deletion(g))
	if err != nil {
		return err
	}
	if w.rowSecurity && !w.rules && n < int64(len(g.rows)) {
		return publish.Problemf("row security keeps the job from deleting a row of %s; change the policies, or have an administrator run: ALTER ROLE %s BYPASSRLS;",
			w.name, quote(w.to.db.user))
	}
	r := w.run(ctx, g, fmt.Sprintf("SELECT 1 FROM %s stored JOIN given ON %s LIMIT 1", w.name, w.sameKey(g)))
	if len(r.Rows) > 0 {
		return w.interference()
	}
	return r.Err
}

func (w *resultWriter) insertChecked(ctx context.Context, g *group) error {
	if !w.found.Triggers || w.rules {
		return w.insertFast(ctx, g)
	}
	n, err := w.send(ctx, g, w.insertInto(g))
	if err == nil && n < int64(len(g.rows)) {
		return w.interference()
	}
	return err
}

func (w *resultWriter) checkWritten(ctx context.Context, g *group) error {
	same := w.list(g.columns, `stored.%s::text IS NOT DISTINCT FROM given.%[1]s::text COLLATE "C"`, " AND ")
	r := w.run(ctx, g, fmt.Sprintf("SELECT 1 FROM given WHERE NOT EXISTS (SELECT FROM %s stored WHERE %s AND %s) LIMIT 1", w.name, w.sameKey(g), same))
	if len(r.Rows) > 0 {
		return w.interference()
	}
	return r.Err
}

// interference stops a view whose table has not taken a change as it was written. The owner of any other table may want that.
func (w *resultWriter) interference() error {
	if w.result.owned {
		return publish.Problemf("a trigger or a rule on %s changes or suppresses the rows that the job writes; drop or disable it", w.name)
	}
	w.doubt = "a trigger or a rule has changed or suppressed a write"
	return nil
}

// cascadeProblem refuses to delete a row of a view that is about to be inserted again (rule K27).
func (w *resultWriter) cascadeProblem(c cascade) error {
	return publish.Problemf("the job must delete a row of %s and insert it again, which would change other rows through the foreign key %s; "+
		"drop that key, or make it ON DELETE NO ACTION DEFERRABLE", w.result.name, c.Name)
}
