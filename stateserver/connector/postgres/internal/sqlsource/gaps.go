package sqlsource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
)

// `healing` is the error with which the source of a SQL job meets a gap. The next connection finds that gap again, and reads the table.
type healing string

func (h healing) Error() string { return string(h) }

// OnGap implements [capture.Consumer].
func (*consumer) OnGap(g *capture.Gap) error { return healing(g.What) }

// spoil records a gap that the catalog does not show.
func (r *consumer) spoil(t *capture.Followed, why string) error {
	t.Spoiled = fmt.Sprintf("the job cannot apply the changes of %s, because %s", t.Name, why)
	return healing(t.Spoiled)
}

// getsOver reports whether the source needs only another connection after an error.
func (r *consumer) getsOver(err error) bool {
	keyless, ok := errors.AsType[capture.Unpublishable](err)
	isRestored := ok && r.FormerShape(keyless.Table) == nil && !r.IsNew() // a dump adds keys last
	return isRestored || errors.As(err, new(healing)) || errors.As(err, new(absentTable))
}

// Compare implements [capture.Rules].
func (c *rules) Compare(was *capture.Shape, t *capture.Table) *capture.Gap {
	return cmp.Or(capture.IdentityGap(was, t), c.TypeGap(was, t), c.plannedGap(was, tableOf(t)), c.ContentGap(was, t))
}

// plannedGap returns the gaps that only a SQL job has, because reading a table again does that job no harm.
func (c *rules) plannedGap(was *capture.Shape, t *table) *capture.Gap {
	if t.Edits != was.Edits {
		return capture.GapOf(capture.GapNotInserted, "the table %s is declared to have only inserts, but the server's statistics show updates or deletes", t.Name)
	}
	if c.Publication != "" && was.Parts[t.OID].File != t.Parts[0].File { // a publication of all tables lets a table be unlogged for a while
		return capture.GapOf(capture.GapRewritten, "the table %s was rewritten", t.Name)
	}
	if name := t.rewrittenColumn(was); name != "" {
		return capture.GapOf(capture.GapRewritten, "the generated column %q of %s was altered", name, t.Name)
	}
	for _, m := range t.Types { // checkLabels does not look into arrays and composite types
		if _, isEnum := t.labels[m.Column]; !isEnum && was.Types[m.ID] == "" && t.plan.uses(m.Column) {
			return capture.GapOf(capture.GapType, "the type %s in the column %q of %s was altered", m.Type, m.Column, t.Name)
		}
	}
	for _, p := range t.Parts[1:] {
		isRewritten := p.File != 0 && p.File != p.OID
		if was.Parts[p.OID].Link == "" && (!p.Announced || isRewritten) {
			return capture.AttachedGap(t.Table, p)
		}
	}
	return nil
}

// Resume implements [capture.Consumer]. A table without a key cannot continue its reading.
func (r *consumer) Resume(t *capture.Followed, was *capture.Progress, g *capture.Gap, _ bool, since capture.LSN) *capture.Progress {
	isCutOff := len(t.Key) == 0 && was.Reading != nil && was.Reading.Snapshot != nil && !was.Reading.Whole
	if g == nil && !isCutOff {
		return was
	}
	why := "its reading was interrupted, and cannot continue without a key"
	if g != nil {
		why = g.What
		r.Options.Notice("gap", fmt.Sprintf("%s (%s); the table %s is read again", g.What, g.Kind, t.Name))
	}
	if plan := planOf(t.Table); !plan.watched { // nobody waits for the rows of a watched table
		r.reasons[plan.index] = cause.Cause{Kind: cause.Reading, Table: plan.plainName(), Detail: why}.Encode()
	}
	return &capture.Progress{Since: since, Reading: &capture.Reading{}, Uncleared: true}
}

// emitClear emits the next Clear that must precede a reading. It reports whether there was one.
func (r *consumer) emitClear(b *source.Batch) bool {
	t := lists.Find(r.Tables, func(t *capture.Followed) bool { return t.Uncleared })
	if t == nil {
		return false
	}
	index := planOf(t.Table).index
	r.emitRecord(b, &sqltuple.Record{Op: sqltuple.Clear, Table: index, Text: r.reasons[index]})
	delete(r.reasons, index)
	r.noteChange(t)
	t.Uncleared = false
	return true
}

// hasKnownLabels reports whether the enums of a row have labels that the catalog has shown. The row may be nil.
func (t *table) hasKnownLabels(l *capture.Layout, row capture.Tuple) bool {
	for i := 0; row != nil && len(t.labels) > 0 && i < len(l.Fields); i++ {
		labels, isEnum := t.labels[l.Fields[i].Column]
		if v := row[l.Fields[i].Index]; isEnum && v.DataType == pglogrepl.TupleDataTypeText && !slices.Contains(labels, string(v.Data)) {
			return false
		}
	}
	return true
}

// checkLabels finds a label that was added, used and renamed between two looks at the catalog.
func (r *consumer) checkLabels(ctx context.Context, l *capture.Layout, e *capture.Event) error {
	known := func() bool {
		t := tableOf(e.Table.Table)
		return t.hasKnownLabels(l, e.Old) && t.hasKnownLabels(l, e.Row)
	}
	if known() {
		return nil
	}
	if err := r.CheckCatalog(ctx); err != nil || known() {
		return err
	}
	return r.spoil(e.Table, "the label of an enum was renamed")
}

// checkColumnNames finds a used column whose name belonged to another column at the time of an event. The slot has only names, so if
// those differ from today's, no used column may have been altered since.
func (r *consumer) checkColumnNames(ctx context.Context, e *capture.Event) error {
	t := e.Table
	if ordered, known := compareNames(t, e.Relation); ordered && known {
		return nil
	}
	if err := r.CheckCatalog(ctx); err != nil {
		return err
	}
	isAltered := slices.ContainsFunc(t.Columns, func(c capture.Column) bool {
		version, err := strconv.ParseUint(c.Version, 10, 32)
		return planOf(t.Table).uses(c.Name) && (err != nil || !capture.XID(version).Precedes(e.XID))
	})
	if ordered, known := compareNames(t, e.Relation); ordered && (known || !isAltered) {
		return nil
	}
	return r.spoil(t, "its columns had other names for a while")
}

// compareNames reports whether the columns of a description are in the table's order, and whether the table has them all.
func compareNames(t *capture.Followed, m *pglogrepl.RelationMessage) (ordered, known bool) {
	var numbers []int
	for _, sent := range m.Columns {
		if c := t.Column(sent.Name); c != nil {
			numbers = append(numbers, c.Number)
		}
	}
	return slices.IsSorted(numbers), len(numbers) == len(m.Columns)
}
