package sqlsource

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
)

// planned is the part of a SQL job's plan that concerns one table.
type planned struct {
	*planv1.Relation
	// `index` is the table's number in records.
	index int
	// `watched` is set if only the fact of a change matters.
	watched bool
	// `longest` has the length of each column that is a varchar(n), and 0 for the others.
	longest []int
}

// table is a description of a table, with what only a SQL job needs.
type table struct {
	*capture.Table
	// `plan` is nil while the planner looks at the table.
	plan *planned
	// `labels` has the present labels of the enum columns that the job uses.
	labels map[string][]string
	// `computed` has the generated columns that the job computes itself.
	computed []generatedColumn
}

// tableOf takes a description that comes from describeExactly.
func tableOf(t *capture.Table) *table { return t.Extra.(*table) }

func planOf(t *capture.Table) *planned { return tableOf(t).plan }

// plainName returns the table's name as a cause has it.
func (p *planned) plainName() string { return p.Schema + "." + p.Name }

func (p *planned) quotedName() string { return postgres.QualifiedName(p.Schema, p.Name) }

func (p *planned) uses(column string) bool {
	return slices.ContainsFunc(p.Columns, func(c *planv1.Column) bool { return c.Name == column })
}

func (p *planned) key() []*planv1.Column {
	return lists.Map(p.Key, func(i uint32) *planv1.Column { return p.Columns[i] })
}

func (p *planned) keyNames() []string { return lists.Map(p.key(), (*planv1.Column).GetName) }

// describeExactly reads the table with the given name, in SQL's notation. It returns ErrNoRow if there is none.
func describeExactly(ctx context.Context, db *capture.Session, name string) (*table, []postgres.PlanColumn, error) {
	t := &table{Table: &capture.Table{}, labels: map[string][]string{}}
	t.Extra = t
	if err := db.ReadTable(ctx, t.Table, name, name, name); err != nil {
		return nil, nil, err
	}
	for i := range t.Parts {
		if p := &t.Parts[i]; t.Deferrable && p.Identity != capture.IdentityIndex { // a deferrable key is no replica identity
			p.Indexed = nil
		}
	}
	if t.Deferrable {
		t.Key = nil
	}
	ctx, cancel := context.WithTimeout(ctx, capture.QueryTimeout)
	defer cancel()
	columns, err := postgres.PlanColumns(ctx, db.Conn, t.OID)
	return t, columns, err
}

// absentTable says that a table of a SQL job is missing or incomplete, as it is while a dump is restored.
type absentTable struct{ error }

func (e absentTable) Unwrap() error { return e.error }

// Describe implements [capture.Rules]. It also checks that the table still fits the plan.
func (c *rules) Describe(ctx context.Context, db *capture.Session, key string) (*capture.Table, error) {
	t, err := c.describePlanned(ctx, db, c.plans[key])
	return t, c.plans[key].blame(err)
}

func (c *rules) describePlanned(ctx context.Context, db *capture.Session, plan *planned) (*capture.Table, error) {
	name := plan.quotedName()
	t, columns, err := describeExactly(ctx, db, name)
	if errors.Is(err, capture.ErrNoRow) {
		return nil, absentTable{capture.NeedsUser("%s has no table %s; create it, or change the query and submit it with --rebuild", c.Database.Place(), name)}
	}
	if err != nil {
		return nil, err
	}
	if !slices.EqualFunc(t.Columns, columns, func(a capture.Column, b postgres.PlanColumn) bool { return a.Name == b.Name }) {
		return nil, capture.Waiting(fmt.Sprintf("the table %s was altered while the source looked at it", t.Name))
	}
	t.plan = plan
	t.Only = plan.Only && !t.Partitioned()
	t.InsertsOnly = plan.InsertsOnly
	if err := c.checkFollowable(t.Table); err != nil {
		return nil, err
	}
	if c.Probes && len(t.plan.Key) == 0 && !t.InsertsOnly && t.mayGetIdentity() {
		t.Parts[0].Identity = capture.IdentityFull
	}
	if err := t.takePlannedKey(); err != nil {
		return nil, err
	}
	if !t.plan.Only && !slices.EqualFunc(t.Children, t.plan.Children, func(now catalog.Name, was string) bool { return now.Quoted() == was }) {
		return nil, misfit.Errorf("the tables that inherit from %s have changed", t.Name)
	}
	for i, now := range columns {
		if now.Type.Kind == planv1.Kind_KIND_ENUM && t.plan.uses(now.Name) {
			t.labels[now.Name] = now.Type.Labels
		}
		if why := c.whyUnreadable(t.Table, t.Columns[i], now.Type); why != "" && t.plan.uses(now.Name) {
			return nil, capture.NeedsUser("%s", why)
		}
	}
	if err := t.checkPlannedColumns(columns); err != nil {
		return nil, err
	}
	if err := c.checkGenerated(ctx, db, t, columns); err != nil {
		return nil, err
	}
	if err := c.findRegions(t); err != nil {
		return nil, err
	}
	if t.InsertsOnly {
		err = db.Get(ctx, t.Table, editsQuery, capture.PartList(t.Table))
	}
	return t.Table, err
}

// editsQuery asks the server's statistics how many rows of some tables were updated or deleted.
const editsQuery = "SELECT sum(pg_stat_get_tuples_updated(o) + pg_stat_get_tuples_deleted(o)) AS edits FROM unnest($1::oid[]) o"

// checkFollowable refuses a table whose changes would not add up to the result of SELECT, whatever its key is.
func (c *rules) checkFollowable(t *capture.Table) error {
	switch {
	case t.Kind == "m":
		return capture.NeedsUser("%s is a materialized view of PostgreSQL, whose changes cannot be published; let Holdfast maintain it too, by %s", t.Name, c.maintainToo)
	case t.Kind != "r" && !t.Partitioned():
		return capture.NeedsUser("%s is a foreign table, or another relation whose changes are not in the WAL; name an ordinary or partitioned table", t.Name)
	case t.OID < firstUserOID:
		return capture.NeedsUser("%s is a table of the system, whose changes cannot be published", t.Name)
	case t.Policed:
		return c.PolicedTable(t)
	case c.proxyRole(t) != "" && !t.OwnerReads:
		return capture.NeedsUser("the job reads %s as its owner, who must be allowed to read all its rows, and have TEMPORARY on the database", t.Name)
	case !t.Readable && !slices.ContainsFunc(t.Columns, func(c capture.Column) bool { return c.Readable }):
		return capture.NeedsUser("the user may not read %s; have its owner run: GRANT SELECT ON %[1]s TO %s;", t.Name, c.QuotedUser())
	}
	for _, p := range t.Parts {
		if !p.Logged {
			return capture.UnloggedPart(t, p)
		}
		if err := t.CheckVirtual(p); err != nil {
			return err
		}
	}
	return nil
}

// firstUserOID is the lowest OID of an object that is not built in.
const firstUserOID = 16384

// loggedKeys returns the keys that come with every update and delete, the best one first.
func (t *table) loggedKeys() [][]string {
	return lists.Filter([][]string{t.Key, t.Parts[0].Indexed}, func(key []string) bool {
		return len(key) > 0 && !slices.ContainsFunc(t.Parts, func(p capture.Part) bool { return !p.Logs(key) })
	})
}

// takePlannedKey makes the plan's key the key of the table, if it still identifies the table's changes.
func (t *table) takePlannedKey() error {
	want := slices.Sorted(slices.Values(t.plan.keyNames()))
	if len(want) == 0 && (t.InsertsOnly || len(t.WithoutFormerRows()) == 0) {
		t.Key = nil
		return nil
	}
	for _, key := range t.loggedKeys() {
		if slices.Equal(want, slices.Sorted(slices.Values(key))) {
			t.Key = key
			return nil
		}
	}
	err := misfit.Errorf("the key or the replica identity of %s is no longer (%s)", t.Name, strings.Join(t.plan.keyNames(), ", "))
	if len(want) == 0 {
		err = misfit.Errorf("the job knows no key of %s, and %s lacks REPLICA IDENTITY FULL", t.Name, t.WithoutFormerRows()[0])
	}
	if slices.ContainsFunc(t.Parts, func(p capture.Part) bool { return p.Identity != capture.IdentityFull && len(p.Indexed) == 0 }) {
		return capture.Unpublishable{Cause: err, Table: t.Table}
	}
	return err
}

// checkPlannedColumns refuses a table in which a column is no longer what the plan has assumed.
func (t *table) checkPlannedColumns(columns []postgres.PlanColumn) error {
	byName := map[string]postgres.PlanColumn{}
	for _, c := range columns {
		byName[c.Name] = c
	}
	for _, was := range t.plan.Columns {
		switch now, exists := byName[was.Name]; {
		case !exists:
			return misfit.Errorf("the column %q of %s was dropped or renamed", was.Name, t.Name)
		case !sameType(withoutLength(was.Type), withoutLength(now.Type)) && !proto.Equal(was.Type, now.PassedOn):
			return misfit.Errorf("the type or the collation of the column %q of %s has changed", was.Name, t.Name)
		case was.NotNull && !now.NotNull:
			return misfit.Errorf("the column %q of %s has lost NOT NULL, on which the job relies", was.Name, t.Name)
		}
	}
	for name, expression := range t.plan.Generated {
		if byName[name].Expression != expression {
			return misfit.Errorf("the column %q of %s is no longer generated by the same expression", name, t.Name)
		}
	}
	return nil
}

// varcharLength returns the n of varchar(n), or 0 for any other type.
func varcharLength(t *planv1.Type) int {
	if t.Kind != planv1.Kind_KIND_VARCHAR || t.Modifier == nil {
		return 0
	}
	return int(t.GetModifier() - value.ModifierBias)
}

// withoutLength drops the length of a varchar. Another length does not matter until a value exceeds the planned one.
func withoutLength(t *planv1.Type) *planv1.Type {
	if varcharLength(t) == 0 {
		return t
	}
	return &planv1.Type{Kind: t.Kind, Collation: t.Collation}
}

// checkOlderPlan stands in for the assumptions that a plan of release 0.4.0 lacks. Such a plan may name any label, and does not say which
// types its generated columns had. `was` may be nil.
func (t *table) checkOlderPlan(was *capture.Shape) error {
	if was == nil {
		return nil
	}
	for _, m := range t.Types {
		_, isEnum := t.labels[m.Column]
		if version, known := was.Types[m.ID]; isEnum && known && version != m.Version && t.lacksPlannedLabel(m.Column) {
			return misfit.Errorf("a label of the enum %s was renamed, and the query may name that label", m.Type)
		}
	}
	if name := t.rewrittenColumn(was); name != "" {
		return capture.NeedsUser("the generated column %q of %s was altered; submit the query again with `holdfast sql --rebuild`", name, t.Name)
	}
	return nil
}

func (t *table) lacksPlannedLabel(column string) bool {
	isGone := func(label string) bool { return !slices.Contains(t.labels[column], label) }
	return slices.ContainsFunc(t.plan.Columns, func(c *planv1.Column) bool { return c.Name == column && slices.ContainsFunc(c.Type.Labels, isGone) })
}

// sameType reports whether a plan for one type also fits the other. The labels of an enum may differ, if the common ones keep their order.
func sameType(a, b *planv1.Type) bool {
	if a.Element != nil && b.Element != nil {
		a, b = value.ElementOf(a), value.ElementOf(b)
	}
	common := func(t, other *planv1.Type) *planv1.Type {
		t = proto.CloneOf(t)
		t.Labels = slices.DeleteFunc(t.Labels, func(label string) bool { return !slices.Contains(other.Labels, label) })
		return t
	}
	return proto.Equal(common(a, b), common(b, a))
}

// namingType matches the types whose text is the current name of some object.
var namingType = regexp.MustCompile(`^(reg[a-z]+|aclitem)(\[\])?$`)

// whyUnreadable says why a SQL job cannot use a column, or returns "".
func (c *rules) whyUnreadable(t *capture.Table, col capture.Column, typ *planv1.Type) string {
	switch {
	case !col.Readable:
		return fmt.Sprintf("the user may not read the column %q of %s; have its owner run: GRANT SELECT ON %[2]s TO %s;", col.Name, t.Name, c.QuotedUser())
	case namingType.MatchString(typ.Name):
		return fmt.Sprintf("the column %q of %s has the type %s, whose text changes without a change of the row; leave the column out", col.Name, t.Name, typ.Name)
	}
	return ""
}
