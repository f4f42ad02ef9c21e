package pgrecompute

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// objects has the OIDs of what a query uses.
type objects struct {
	Relations []uint32 `json:"relations"`
	Functions []uint32 `json:"functions"`
}

// fingerprintQuery returns a word for each `objects` in the JSON array $1. It changes with the versions of their rows in the catalog, and
// with any label of an enum.
const fingerprintQuery = `SELECT string_agg(concat((SELECT sum(hashtext(concat(oid, '/', xmin))) FROM pg_enum), '/', (SELECT sum(hashtextextended(mark, 0)) FROM (
		SELECT concat(oid, '/', xmin, has_table_privilege(oid, 'SELECT')) FROM pg_class WHERE oid = ANY (relations)
		UNION ALL SELECT concat(attrelid, '/', attnum, '/', xmin) FROM pg_attribute WHERE attrelid = ANY (relations) AND attnum > 0
		UNION ALL SELECT concat(oid, '/', xmin) FROM pg_rewrite WHERE ev_class = ANY (relations)
		UNION ALL SELECT concat(inhrelid, '/', xmin) FROM pg_inherits WHERE inhparent = ANY (relations)
		UNION ALL SELECT concat(oid, '/', xmin) FROM pg_proc WHERE oid = ANY (functions)) marks (mark))), ' ' ORDER BY place)
	FROM json_array_elements($1) WITH ORDINALITY given (objects, place), json_to_record(objects) AS used (relations oid[], functions oid[])`

func (w *worker) fingerprints(ctx context.Context, results ...*result) ([]string, error) {
	if err := w.connect(ctx); err != nil {
		return nil, err
	}
	all := lists.Map(results, func(r *result) objects { return r.objects })
	text, err := ask(ctx, w.pg, fingerprintQuery, pgquery.JSON(all))
	return strings.Fields(text), err
}

// checkCatalog lets the views follow the watcher's position, or makes them due if their objects have been altered.
func (w *worker) checkCatalog(ctx context.Context) {
	position := w.schedule.watchedUpTo()
	if position == w.checked || time.Since(w.checkedAt) < leastPause {
		return
	}
	w.checked = position
	w.checkedAt = time.Now()
	found, err := w.fingerprints(ctx, w.results...)
	if err != nil {
		w.disconnect() // the next computation reports the error if it lasts
	}
	w.schedule.advance(position, func(i int) bool { return err != nil || found[i] != w.results[i].fingerprint }, time.Now())
}

// checkAssumptions analyzes a query again if the catalog has changed. A fingerprint counts only if it was taken before the analysis.
func (w *worker) checkAssumptions(ctx context.Context, r *result) error {
	for range 2 { // the first analysis may only find the objects
		found, err := w.fingerprints(ctx, r)
		if err != nil || found[0] == r.fingerprint && time.Since(r.analyzedAt) < longestPause {
			return err
		}
		a, err := analyze(ctx, w.pg, r.query, lockTimeout)
		if refused, ok := errors.AsType[*refusal.Error](err); ok {
			return r.misfit("is refused by the database: " + refused.Message)
		}
		if err != nil {
			return err
		}
		if err := r.compare(a); err != nil {
			return err
		}
		r.fingerprint = found[0]
		r.analyzedAt = time.Now()
		r.objects = objects{a.Relations, lists.Map(a.Functions, func(f function) uint32 { return f.OID })}
	}
	return nil
}

// compare returns an error if the query would now get another plan.
func (r *result) compare(a *analysis) error {
	if !slices.EqualFunc(a.Columns, r.columns(), func(a, b *planv1.Column) bool { return proto.Equal(a.Type, b.Type) }) {
		return r.misfit(otherColumns)
	}
	isUnwatched := func(name catalog.Name) bool { return !slices.Contains(r.watched, name) }
	if !r.periodic && (len(a.Hidden) > 0 || slices.ContainsFunc(a.Reads, isUnwatched)) {
		return r.misfit("now has other inputs")
	}
	return nil
}

const otherColumns = "now has other columns"

// `misfit` returns the error that has the view planned again.
func (r *result) misfit(what string) error {
	return misfit.Errorf("the query of %s %s", r.relation.Name, what)
}
