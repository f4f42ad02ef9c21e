package pgsource

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/spelling"
)

// server is what the source needs to know of the server and its settings.
type server struct {
	Version  int
	Database uint32
	// DatabaseName is quoted.
	DatabaseName         string
	Encoding             string
	WALLevel, Standbys   string
	Unlimited, MayCreate bool
}

const serverQuery = `SELECT current_setting('server_version_num')::int AS version, oid::int8 AS database, quote_ident(datname) AS databasename,
	current_setting('wal_level') AS wallevel, current_setting('synchronous_standby_names') AS standbys, getdatabaseencoding() AS encoding,
	current_setting('max_slot_wal_keep_size', true) = '-1' AS unlimited, has_database_privilege(oid, 'CREATE') AND ` + mayWrite + ` AS maycreate
FROM pg_database WHERE datname = current_database()`

// mayWrite is the condition that the user's sessions are not read-only.
const mayWrite = "NOT current_setting('default_transaction_read_only')::bool"

// Versions of PostgreSQL.
const oldestVersion, withFailoverSlots, withGeneratedIdentity = 130000, 170000, 180000

// checkServer reads the server's settings, and checks that they allow the source's mode.
func (c *config) checkServer(ctx context.Context, db *session) (s server, _ error) {
	switch err := db.get(ctx, &s, serverQuery); {
	case err != nil:
		return s, err
	case s.Version < oldestVersion:
		return s, needsUser("the source needs PostgreSQL 13 or newer, but %s has version %d", c.database.Place(), s.Version/10000)
	case s.Encoding != "UTF8" && c.forSQL():
		return s, needsUser("%s has the encoding %s, in which text has another order and other lengths; a SQL job needs a database with the "+
			"encoding UTF8, but a program can read this one", c.database.Place(), s.Encoding)
	case s.WALLevel != "logical" && !c.bounded():
		otherwise := ". A source that reads the table only once does not need this"
		if c.forSQL() {
			otherwise = ""
		}
		return s, needsUser("following a table needs wal_level logical, but %s has %s; %s and restart the server. Amazon RDS calls the setting "+
			"rds.logical_replication, and Cloud SQL cloudsql.logical_decoding%s",
			c.database.Place(), s.WALLevel, howToSet("wal_level", "logical"), otherwise)
	}
	return s, nil
}

// checkSetUp checks everything that a new job needs, and changes nothing (P9).
func (c *config) checkSetUp(ctx context.Context) error {
	db, err := c.dial(ctx)
	if err != nil {
		return err
	}
	defer db.close()
	s, err := c.checkServer(ctx, db)
	if err != nil {
		return err
	}
	tables, err := c.describeAll(ctx, db)
	if err == nil {
		err = c.checkExcluded(tables)
	}
	if err != nil || c.bounded() {
		return err
	}
	replication, err := c.dialReplication(ctx)
	if err != nil {
		return err
	}
	hangUp(replication)
	_, err = c.eachPublication(tables, func(p share) (publication, error) {
		_, err := p.planPublication(ctx, db, s, p.tables)
		return publication{}, err
	})
	if err != nil {
		return err
	}
	if c.forSQL() {
		return c.checkSlots(ctx, db)
	}
	found, err := c.readSlot(ctx, db)
	if err != nil || c.Slot == "" {
		return err
	}
	return c.checkGivenSlot(found)
}

// checkExcluded refuses a misspelled name in exclude-columns, which would let the column through.
func (c *config) checkExcluded(tables []*table) error {
	for _, name := range c.Excluded {
		if !slices.ContainsFunc(tables, func(t *table) bool { return t.column(name) != nil }) {
			return needsUser("exclude-columns names the column %q, which none of the source's tables has; write the name as the table does", name)
		}
	}
	return nil
}

// checkTable refuses a table whose rows the source could not copy. In particular, no table gets into a publication if that would
// make its updates fail.
func (c *config) checkTable(t *table) error {
	switch {
	case t.Kind != "r" && !t.partitioned():
		return needsUser("%s is a view, a foreign table or another relation that is not a table; name an ordinary or partitioned table", t.Name)
	case t.Inherited:
		return inheritedTable(t)
	case len(t.Key) == 0:
		return needsUserAfterGap(gapKey, t, "the table %s has no primary key, by which the source tells its rows apart; run: ALTER TABLE %[1]s ADD PRIMARY KEY (COLUMNS); "+
			"or: ALTER TABLE %[1]s ADD COLUMN row_id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY; "+
			"or, for a unique index of NOT NULL columns: ALTER TABLE %[1]s REPLICA IDENTITY USING INDEX NAME;", t.Name)
	case t.Policed:
		return c.policedTable(t)
	case c.bounded():
		return nil
	case t.Deferrable:
		return needsUserAfterGap(gapKey, t, "the primary key of %s is deferrable, so two rows can have the same key for a while; drop the constraint, and run: "+
			"ALTER TABLE %[1]s ADD PRIMARY KEY (%s);", t.Name, t.keyList())
	}
	for _, p := range t.Parts {
		if !p.Logged {
			return unloggedPart(t, p)
		}
		if !p.logs(t.Key) {
			identity := "DEFAULT"
			if t.Parts[0].Identity == identityIndex && len(t.Parts[0].Indexed) > 0 && t.allowsFull() {
				identity = "FULL"
			}
			return needsUserAfterGap(gapKey, t, "the replica identity of %s lacks the key (%s); run: ALTER TABLE %[1]s REPLICA IDENTITY %[3]s;", p.Name, t.keyList(), identity)
		}
		if err := t.checkVirtual(p); err != nil {
			return err
		}
	}
	return nil
}

func inheritedTable(t *table) error {
	return needsUser("other tables inherit from %s, so its queries return rows that are not its own; name those tables instead", t.Name)
}

func (c *config) policedTable(t *table) error {
	return needsUser("row security would hide rows of %s from the source; as a superuser, run: ALTER ROLE %s BYPASSRLS;", t.Name, c.user())
}

func unloggedPart(t *table, p part) error {
	return needsUserAfterGap(gapRewritten, t, "the changes of %s are not in the write-ahead log; if it is an unlogged table, run: ALTER TABLE %[1]s SET LOGGED;", p.Name)
}

// checkVirtual refuses a part whose replica identity has a virtual column.
func (t *table) checkVirtual(p part) error {
	if i := slices.IndexFunc(t.Columns, func(c column) bool { return c.Virtual }); i >= 0 && p.identifiedBy(t.Columns[i].Name) {
		return unpublishable{needsUserAfterGap(gapPublication, t, "PostgreSQL refuses the updates and deletes of a published table that has both the replica identity FULL and a "+
			"virtual column, as %s has with %q; make the column STORED, or run: ALTER TABLE %[1]s REPLICA IDENTITY DEFAULT;", p.Name, t.Columns[i].Name), t}
	}
	return nil
}

// `wanted` reports whether the rows have the given column.
func (c *config) wanted(column string) bool {
	return !slices.Contains(c.Excluded, column) && (c.fields == nil || c.fields.Find(column) >= 0)
}

// `reads` reports whether the source needs the values of a column.
func (c *config) reads(t *table, column string) bool {
	if t.plan != nil {
		return t.plan.uses(column)
	}
	return c.wanted(column) || slices.Contains(t.Key, column) || slices.ContainsFunc(c.timeColumns(t), sameColumn(column))
}

// timeColumns returns the columns of event time, as the property spells them.
func (c *config) timeColumns(t *table) []string {
	if c.EventTime == "" {
		return nil
	}
	return rows.TimeColumns(c.EventTime, func(name string) bool {
		return slices.ContainsFunc(t.Columns, func(col column) bool { return sameColumn(name)(col.Name) })
	})
}

// sameColumn returns a function that reports whether a name is a spelling of `column`.
func sameColumn(column string) func(string) bool {
	return func(name string) bool { return rows.Fold(name) == rows.Fold(column) }
}

// checkColumns refuses columns that the source cannot read, and fields of the program that have no column.
func (c *config) checkColumns(t *table) error {
	var names []string
	for _, col := range t.Columns {
		switch {
		case !c.reads(t, col.Name):
			continue
		case !col.Readable:
			return needsUser("the user may not read the column %q of %s; have its owner run: GRANT SELECT ON %[2]s TO %s;", col.Name, t.Name, c.user())
		case col.Generated && !c.bounded():
			return needsUser("the column %q of %s is generated, so its changes are not decoded; leave it out of the program's type, or name it in "+
				"the property exclude-columns. It cannot be part of the key", col.Name, t.Name)
		}
		names = append(names, col.Name)
	}
	for _, name := range c.timeColumns(t) {
		if !slices.ContainsFunc(names, sameColumn(name)) {
			return needsUser("event-time names the column %q, which the table %s does not have%s", name, t.Name, spelling.Suggest(name, names))
		}
	}
	for i, f := range c.fields {
		if len(c.spec.Topics) > 1 && i == c.fields.Find(tableField) {
			continue
		}
		n := len(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return c.fields.Find(name) != i || !c.wanted(name) }))
		if n > 1 {
			return needsUser("several columns of %s match the program's field %q; name all but one in the property exclude-columns", t.Name, f.Name)
		}
		if n == 0 && (f.Type.NotNull || len(c.spec.Topics) == 1 && !slices.Contains(c.Excluded, f.Name)) {
			return missingColumn{needsUser("the program's rows have the field %q, but the table %s has no such column; rename or remove the field in a "+
				"new version of the program, or run: ALTER TABLE %[2]s ADD COLUMN %s TYPE;", f.Name, t.Name, quote(f.Name)), t}
		}
	}
	return nil
}

// missingColumn is the refusal of a table that has no column for a field.
type missingColumn struct {
	error
	table *table
}

func (e missingColumn) Unwrap() error { return e.error }
