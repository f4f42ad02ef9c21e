package pgsource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/clients/go/source"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
)

// `healing` is the error with which the source of a SQL job meets a gap. The next connection finds that gap again, and reads the table (P14).
type healing string

func (h healing) Error() string { return string(h) }

// onGap implements gapHandler.
func (*sqlConsumer) onGap(g *gap) error { return healing(g.what) }

// spoil records a gap that the catalog does not show.
func (r *sqlConsumer) spoil(t *followed, why string) error {
	t.Spoiled = fmt.Sprintf("the job cannot apply the changes of %s, because %s", t.Name, why)
	return healing(t.Spoiled)
}

// `heals` reports whether the source of a SQL job gets over an error by itself, and then schedules the next connection.
func (r *sqlConsumer) heals(err error) bool {
	keyless, ok := errors.AsType[unpublishable](err)
	isRestored := ok && r.formerShape(keyless.table) == nil && !r.isNew() // a dump adds keys last
	if !isRestored && !errors.As(err, new(healing)) && !errors.As(err, new(absentTable)) {
		return false
	}
	r.disconnect()
	r.waits = err.Error()
	r.nextTry = time.Now().Add(r.pauses.Next())
	return true
}

// compare implements `rules`.
func (c *sqlRules) compare(was *shape, t *table) *gap {
	return cmp.Or(identityGap(was, t), c.typeGap(was, t), c.plannedGap(was, t), c.contentGap(was, t))
}

// plannedGap returns the gaps that only a SQL job has, because reading a table again does that job no harm.
func (c *sqlRules) plannedGap(was *shape, t *table) *gap {
	if t.Edits != was.Edits {
		return gapOf(gapNotInserted, "the table %s is declared to have only inserts, but the server's statistics show updates or deletes", t.Name)
	}
	if c.Publication != "" && was.Parts[t.OID].File != t.Parts[0].File { // a publication of all tables lets a table be unlogged for a while
		return gapOf(gapRewritten, "the table %s was rewritten", t.Name)
	}
	if name := t.rewrittenColumn(was); name != "" {
		return gapOf(gapRewritten, "the generated column %q of %s was altered", name, t.Name)
	}
	for _, m := range t.Types { // checkLabels does not look into arrays and composite types
		if _, isEnum := t.labels[m.Column]; !isEnum && was.Types[m.ID] == "" && t.plan.uses(m.Column) {
			return gapOf(gapType, "the type %s in the column %q of %s was altered", m.Type, m.Column, t.Name)
		}
	}
	for _, p := range t.Parts[1:] {
		isRewritten := p.File != 0 && p.File != p.OID
		if was.Parts[p.OID].Link == "" && (!p.Announced || isRewritten) {
			return attachedGap(t, p)
		}
	}
	return nil
}

// resume implements gapHandler. A table without a key cannot continue its reading.
func (r *sqlConsumer) resume(t *followed, was *progress, g *gap, _ bool, since lsn) *progress {
	isCutOff := len(t.Key) == 0 && was.Reading != nil && was.Reading.Snapshot != nil && !was.Reading.Whole
	if g == nil && !isCutOff {
		return was
	}
	if g != nil {
		r.options.Notice("gap", fmt.Sprintf("%s (%s); the table %s is read again", g.what, g.kind, t.Name))
	}
	return &progress{Since: since, Reading: &reading{}, Uncleared: true}
}

// emitClear emits the next Clear that must precede a reading. It reports whether there was one.
func (r *sqlConsumer) emitClear(b *source.Batch) bool {
	i := slices.IndexFunc(r.tables, func(t *followed) bool { return t.Uncleared })
	if i < 0 {
		return false
	}
	r.emitRecord(b, &sqltuple.Record{Op: sqltuple.Clear, Table: r.tables[i].plan.index})
	r.noteChange(r.tables[i])
	r.tables[i].Uncleared = false
	return true
}

// hasKnownLabels reports whether the enums of a row have labels that the catalog has shown. The row may be nil.
func (l *layout) hasKnownLabels(t *table, row tuple) bool {
	for i := 0; row != nil && len(t.labels) > 0 && i < len(l.fields); i++ {
		labels, isEnum := t.labels[l.fields[i].column]
		if v := row[l.fields[i].index]; isEnum && v.DataType == pglogrepl.TupleDataTypeText && !slices.Contains(labels, string(v.Data)) {
			return false
		}
	}
	return true
}

// checkLabels finds a label that was added, used and renamed between two looks at the catalog.
func (r *sqlConsumer) checkLabels(ctx context.Context, l *layout, e *event) error {
	known := func() bool { return l.hasKnownLabels(e.table.table, e.old) && l.hasKnownLabels(e.table.table, e.row) }
	if known() {
		return nil
	}
	if err := r.checkCatalog(ctx); err != nil || known() {
		return err
	}
	return r.spoil(e.table, "the label of an enum was renamed")
}

// checkColumnNames finds a used column whose name belonged to another column at the time of an event. The slot has only names, so if
// those differ from today's, no used column may have been altered since.
func (r *sqlConsumer) checkColumnNames(ctx context.Context, e *event) error {
	t := e.table
	if ordered, known := t.compareNames(e.relation); ordered && known {
		return nil
	}
	if err := r.checkCatalog(ctx); err != nil {
		return err
	}
	isAltered := slices.ContainsFunc(t.Columns, func(c column) bool {
		version, err := strconv.ParseUint(c.Version, 10, 32)
		return t.plan.uses(c.Name) && (err != nil || !xid(version).precedes(e.xid))
	})
	if ordered, known := t.compareNames(e.relation); ordered && (known || !isAltered) {
		return nil
	}
	return r.spoil(t, "its columns had other names for a while")
}

// compareNames reports whether the columns of a description are in the table's order, and whether the table has them all.
func (t *table) compareNames(m *pglogrepl.RelationMessage) (ordered, known bool) {
	var numbers []int
	for _, sent := range m.Columns {
		if c := t.column(sent.Name); c != nil {
			numbers = append(numbers, c.Number)
		}
	}
	return slices.IsSorted(numbers), len(numbers) == len(m.Columns)
}
