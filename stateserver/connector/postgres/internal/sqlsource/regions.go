package sqlsource

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/region"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// findRegions gives each partition of a table its region, if the job can remove the rows within that region (rule P28).
func (c *rules) findRegions(t *table) error {
	if !t.Partitioned() || t.plan.watched {
		return nil
	}
	session, err := value.NewSession(nil)
	if err != nil {
		return err
	}
	dividedBy := map[uint32]*planv1.Column{}
	regions := map[uint32]region.Region{}
	for i, p := range t.Parts { // a parent precedes its partitions
		dividedBy[p.OID] = lists.Find(t.plan.key(), func(c *planv1.Column) bool { return c.Name == p.DividedBy })
		if i > 0 {
			regions[p.OID] = append(slices.Clone(regions[p.Parent]), region.ParseBound(session, dividedBy[p.Parent], p.Bound))
		}
		if regions[p.OID].IsLimited() {
			t.Parts[i].Region = regions[p.OID]
		}
	}
	return nil
}

// keyValues returns a row of the plan in which only the columns of the key are set.
func (p *planned) keyValues(s *value.Session, l *capture.Layout, row capture.Tuple) value.Row {
	values := make(value.Row, len(p.Columns))
	for _, i := range p.Key {
		// A value that fails here fails in the table operator too, so its row is never stored.
		values[i], _ = value.Parse(s, p.Columns[i].Type, string(row[l.Fields[i].Index].Data))
	}
	return values
}

// withinAny returns the condition that a row lies within any of the regions. The server can prune partitions by it.
func withinAny(regions []region.Region) string {
	return lists.Join(regions, " OR ", func(r region.Region) string { return lists.Join(r, " AND ", conditionOf) })
}

func conditionOf(b region.Bound) string {
	compared := func(operator, text string) string {
		return fmt.Sprintf("%s OPERATOR(pg_catalog.%s) %s", pgquery.Quote(b.Column), operator, pgquery.Literal(text))
	}
	if len(b.In) > 0 {
		return "(" + lists.Join(b.In, " OR ", func(text string) string { return compared("=", text) }) + ")"
	}
	conditions := []string{"true"}
	if b.From != nil {
		conditions = append(conditions, compared(">=", *b.From))
	}
	if b.To != nil {
		conditions = append(conditions, compared("<", *b.To))
	}
	return strings.Join(conditions, " AND ")
}
