package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/spelling"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// programRules implements [Rules] for the source of a program.
type programRules struct{ *Config }

// ParseProgram validates the specification of a program's source.
func ParseProgram(spec connector.Spec, env *connector.Env) (*Config, error) {
	c, err := Parse(spec, env, MaxTables)
	if err != nil {
		return nil, err
	}
	c.Rules = programRules{c}
	c.Policy = Policy{Parameters: map[string]string{"IntervalStyle": "iso_8601"}, RowsMode: ReadOnly}
	c.fields, err = c.declaredFields()
	c.takesAnyRow = c.fields == nil
	return c, err
}

// declaredFields returns the fields of the program's rows. The type of a change has them in its field `after`.
func (c *Config) declaredFields() (rows.Columns, error) {
	if c.Spec.RowType == "" {
		return nil, nil
	}
	fields, err := rows.ParseColumns(c.Spec.RowType)
	if err != nil || c.Emit == EmitInserts {
		return fields, err
	}
	if after := fields.Find("after"); after >= 0 {
		return fields[after].Type.Fields, nil
	}
	if fields.Find("op") >= 0 || fields.Find("key") >= 0 {
		return nil, nil
	}
	return nil, errors.New("the source emits changes, but the program's type has no field after; read it as a Change of that type, or let the source emit inserts")
}

// CheckSettings implements [Rules].
func (c programRules) CheckSettings(s Server) error {
	if s.WALLevel != "logical" && !c.bounded() {
		return NeedsUser("%s. A source that reads the table only once does not need this", c.NeedsLogical(s))
	}
	return nil
}

// QueryRows implements [Rules].
func (programRules) QueryRows(ctx context.Context, db *Session, _ *Table, q RowQuery, take func(values [][]byte)) error {
	return db.EachRow(ctx, q, take)
}

// Describe reads a table from the catalog, and checks that the source can read the table.
func (c programRules) Describe(ctx context.Context, db *Session, name string) (*Table, error) {
	var t Table
	err := db.ReadTable(ctx, &t, postgres.TableNames(name)...)
	switch {
	case errors.Is(err, ErrNoRow):
		return nil, &Obstacle{cause: source.ErrSourceNotFound, text: fmt.Sprintf("%s has no table %q; create it, or correct the name. If a table that the job "+
			"has read was dropped, the job then reports a gap", c.Database.Place(), name)}
	case pgquery.HasCode(err, pgquery.NoPrivilege):
		return nil, NeedsUser("the user may not use the schema of the table %q; have its owner run: GRANT USAGE ON SCHEMA %s TO %s;",
			name, pgquery.Quote(strings.Trim(strings.Split(name, ".")[0], `"`)), c.QuotedUser())
	case err != nil:
		return nil, err
	}
	t.chooseKey()
	if err := c.checkTable(&t); err != nil {
		return nil, err
	}
	return &t, c.checkColumns(&t)
}

// chooseKey takes the index of the replica identity as the key of a table without a primary key. It never replaces a primary key, because a
// copy with that key would keep rows whose primary key has changed.
func (t *Table) chooseKey() {
	if len(t.Key) == 0 {
		t.Key = t.Parts[0].Indexed
	}
}

// CheckNewJob implements [Rules].
func (c programRules) CheckNewJob(ctx context.Context, db *Session, _ []*Table) error {
	if c.Slot == "" {
		return nil
	}
	return c.CheckSlot(ctx, db)
}

// checkTable refuses a table whose rows the source could not copy. In particular, no table gets into a publication if that would
// make its updates fail.
func (c programRules) checkTable(t *Table) error {
	switch {
	case t.Kind != "r" && !t.Partitioned():
		return NeedsUser("%s is a view, a foreign table or another relation that is not a table; name an ordinary or partitioned table", t.Name)
	case t.Inherited:
		return NeedsUser("other tables inherit from %s, so its queries return rows that are not its own; name those tables instead", t.Name)
	case len(t.Key) == 0:
		return needsUserAfterGap(gapKey, t, "the table %s has no primary key, by which the source tells its rows apart; run: ALTER TABLE %[1]s ADD PRIMARY KEY (COLUMNS); "+
			"or: ALTER TABLE %[1]s ADD COLUMN row_id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY; "+
			"or, for a unique index of NOT NULL columns: ALTER TABLE %[1]s REPLICA IDENTITY USING INDEX NAME;", t.Name)
	case t.Policed:
		return c.PolicedTable(t)
	case c.bounded():
		return nil
	case t.Deferrable:
		return needsUserAfterGap(gapKey, t, "the primary key of %s is deferrable, so two rows can have the same key for a while; drop the constraint, and run: "+
			"ALTER TABLE %[1]s ADD PRIMARY KEY (%s);", t.Name, t.keyList())
	}
	for _, p := range t.Parts {
		if !p.Logged {
			return UnloggedPart(t, p)
		}
		if !p.Logs(t.Key) {
			identity := "DEFAULT"
			if t.Parts[0].Identity == IdentityIndex && len(t.Parts[0].Indexed) > 0 && t.allowsFull() {
				identity = "FULL"
			}
			return needsUserAfterGap(gapKey, t, "the replica identity of %s lacks the key (%s); run: ALTER TABLE %[1]s REPLICA IDENTITY %[3]s;", p.Name, t.keyList(), identity)
		}
		if err := t.CheckVirtual(p); err != nil {
			return err
		}
	}
	return nil
}

// `wanted` reports whether the rows have the given column.
func (c programRules) wanted(column string) bool {
	return !slices.Contains(c.Excluded, column) && (c.fields == nil || c.fields.Find(column) >= 0)
}

// Reads reports whether the source needs the values of a column.
func (c programRules) Reads(t *Table, column string) bool {
	return c.wanted(column) || slices.Contains(t.Key, column) || slices.ContainsFunc(c.timeColumns(t), sameColumn(column))
}

// timeColumns returns the columns of event time, as the property spells them.
func (c programRules) timeColumns(t *Table) []string {
	if c.EventTime == "" {
		return nil
	}
	return rows.TimeColumns(c.EventTime, func(name string) bool {
		return slices.ContainsFunc(t.Columns, func(col Column) bool { return sameColumn(name)(col.Name) })
	})
}

// sameColumn returns a function that reports whether a name is a spelling of `column`.
func sameColumn(column string) func(string) bool {
	return func(name string) bool { return rows.Fold(name) == rows.Fold(column) }
}

// checkColumns refuses columns that the source cannot read, and fields of the program that have no column.
func (c programRules) checkColumns(t *Table) error {
	var names []string
	for _, col := range t.Columns {
		switch {
		case !c.Reads(t, col.Name):
			continue
		case !col.Readable:
			return NeedsUser("the user may not read the column %q of %s; have its owner run: GRANT SELECT ON %[2]s TO %s;", col.Name, t.Name, c.QuotedUser())
		case col.Generated && !c.bounded():
			return NeedsUser("the column %q of %s is generated, so its changes are not decoded; leave it out of the program's type, or name it in "+
				"the property exclude-columns. It cannot be part of the key", col.Name, t.Name)
		}
		names = append(names, col.Name)
	}
	for _, name := range c.timeColumns(t) {
		if !slices.ContainsFunc(names, sameColumn(name)) {
			return NeedsUser("event-time names the column %q, which the table %s does not have%s", name, t.Name, spelling.Suggest(name, names))
		}
	}
	for i, f := range c.fields {
		if len(c.Spec.Topics) > 1 && i == c.fields.Find(tableField) {
			continue
		}
		n := len(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return c.fields.Find(name) != i || !c.wanted(name) }))
		if n > 1 {
			return NeedsUser("several columns of %s match the program's field %q; name all but one in the property exclude-columns", t.Name, f.Name)
		}
		if n == 0 && (f.Type.NotNull || len(c.Spec.Topics) == 1 && !slices.Contains(c.Excluded, f.Name)) {
			return missingColumn{NeedsUser("the program's rows have the field %q, but the table %s has no such column; rename or remove the field in a "+
				"new version of the program, or run: ALTER TABLE %[2]s ADD COLUMN %s TYPE;", f.Name, t.Name, pgquery.Quote(f.Name)), t}
		}
	}
	return nil
}

// missingColumn is the refusal of a table that has no column for a field.
type missingColumn struct {
	error
	table *Table
}

func (e missingColumn) Unwrap() error { return e.error }
