package capture

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// A selection says which columns the rows of one version of a program have. A version with more columns needs the rows again.
type selection struct {
	// Fields is nil if the program takes any row.
	Fields   []string `json:"fields"`
	Excluded []string `json:"excluded"`
}

func (c *Config) selection() *selection {
	return &selection{Fields: lists.Map(c.fields, func(f rows.Column) string { return f.Name }), Excluded: c.Excluded}
}

func (s *selection) has(column string) bool {
	return !slices.Contains(s.Excluded, column) && (s.Fields == nil || slices.ContainsFunc(s.Fields, sameColumn(column)))
}

// noteNewColumns plans another reading of a table whose earlier rows lack a column that this version reads.
func (r *programConsumer) noteNewColumns(t *Followed) {
	was := r.Stored.Selection
	added := lists.Filter(t.ColumnNames(), func(name string) bool { return was != nil && r.rules.wanted(name) && !was.has(name) })
	switch {
	case added == nil || t.Reading != nil && t.Reading.Last == nil && !t.Reading.Whole: // all rows are still to come
	case r.readsAgain() && r.Emit != EmitInserts:
		t.Unfilled = true
		r.Options.Logger.Info("this version reads more columns, so each row is emitted again as an update", "table", t.Name, "columns", added)
	default:
		advice := r.fromScratch(false)
		if r.Mode == modeLatest {
			advice += " and scan.startup.mode=initial"
		}
		r.noticeOnce("unfilled", fmt.Sprintf("this version also reads the columns %q of %s, which the rows that were emitted earlier will not get; "+
			"if they need them, %s", added, t.Name, advice))
	}
	t.beginFilling()
}

// beginFilling begins the reading that fills new columns, if it is due and no other reading is under way.
func (p *Progress) beginFilling() {
	if p.Unfilled && p.Reading == nil {
		p.Unfilled, p.Reading = false, &Reading{Again: true, Fills: true}
	}
}
