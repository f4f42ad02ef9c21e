package pgsource

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/spelling"
)

// server is what the source needs to know of the server and its settings.
type server struct {
	Version  int
	Database uint32
	// DatabaseName is quoted.
	DatabaseName         string
	WALLevel, Standbys   string
	Unlimited, MayCreate bool
}

const serverQuery = `SELECT current_setting('server_version_num')::int AS version, oid::int8 AS database, quote_ident(datname) AS databasename,
	current_setting('wal_level') AS wallevel, current_setting('synchronous_standby_names') AS standbys,
	current_setting('max_slot_wal_keep_size', true) = '-1' AS unlimited, has_database_privilege(oid, 'CREATE') AS maycreate
FROM pg_database WHERE datname = current_database()`

// Versions of PostgreSQL.
const oldestVersion, withFailoverSlots = 130000, 170000

// checkServer reads the server's settings, and checks that they allow the source's mode.
func (c *config) checkServer(ctx context.Context, db *session) (s server, _ error) {
	switch err := db.get(ctx, &s, serverQuery); {
	case err != nil:
		return s, err
	case s.Version < oldestVersion:
		return s, needsUser("the source needs PostgreSQL 13 or newer, but %s has version %d", c.database.Place(), s.Version/10000)
	case s.WALLevel != "logical" && !c.bounded():
		return s, needsUser("following a table needs wal_level logical, but %s has %s; as a superuser, run: ALTER SYSTEM SET wal_level = logical; "+
			"and restart the server. A source that reads the table only once does not need this", c.database.Place(), s.WALLevel)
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
	if _, err := c.planPublication(ctx, db, s, tables); err != nil {
		return err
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
		return needsUser("other tables inherit from %s, so its queries return rows that are not its own; name those tables instead", t.Name)
	case len(t.Key) == 0:
		return needsUser("the table %s has no primary key, by which the source tells its rows apart; run: ALTER TABLE %[1]s ADD PRIMARY KEY (COLUMNS); "+
			"or: ALTER TABLE %[1]s ADD COLUMN row_id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY; "+
			"or, for a unique index of NOT NULL columns: ALTER TABLE %[1]s REPLICA IDENTITY USING INDEX NAME;", t.Name)
	case t.Policed:
		return needsUser("row security would hide rows of %s from the source; as a superuser, run: ALTER ROLE %s BYPASSRLS;", t.Name, c.user())
	case c.bounded():
		return nil
	case t.Deferrable:
		return needsUser("the primary key of %s is deferrable, so two rows can have the same key for a while; drop the constraint, and run: "+
			"ALTER TABLE %[1]s ADD PRIMARY KEY (%s);", t.Name, t.keyList())
	}
	for _, p := range t.Parts {
		if !p.Logged {
			return needsUser("the changes of %s are not in the write-ahead log; if it is an unlogged table, run: ALTER TABLE %[1]s SET LOGGED;", p.Name)
		}
		if !p.logs(t.Key) {
			identity := "DEFAULT"
			if t.Parts[0].Identity == identityIndex && len(t.Parts[0].Indexed) > 0 {
				identity = "FULL"
			}
			return needsUser("the replica identity of %s lacks the key (%s); run: ALTER TABLE %[1]s REPLICA IDENTITY %[3]s;", p.Name, t.keyList(), identity)
		}
	}
	return nil
}

// `wanted` reports whether the rows have the given column.
func (c *config) wanted(column string) bool {
	return !slices.Contains(c.Excluded, column) && (c.fields == nil || c.fields.Find(column) >= 0)
}

// `reads` reports whether the source needs the values of a column.
func (c *config) reads(t *table, column string) bool {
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
			return needsUser("the program's rows have the field %q, but the table %s has no such column; remove the field in a new version of the "+
				"program, or run: ALTER TABLE %[2]s ADD COLUMN %s TYPE;", f.Name, t.Name, quote(f.Name))
		}
	}
	return nil
}

// publication is what the catalog says about the source's publication.
type publication struct {
	// Version changes when the publication is created again, or its options change. It is empty if there is no publication.
	Version           string
	Complete, ViaRoot bool
	Owned             bool
	// Members has an entry for each of the source's tables that is published.
	Members map[uint32]member
}

type member struct {
	// Version changes when the table is added again.
	Version string
	// Filtered is set if only some rows are published. Columns has the numbers of the published columns, or is nil for all.
	Filtered bool
	Columns  []int
}

// publicationQuery reads newer columns through JSON, and finds the entries for schemas through pg_depend, because older servers lack them.
const publicationQuery = `SELECT format('%s/%s', p.oid, p.xmin) AS version, pubinsert AND pubupdate AND pubdelete AND pubtruncate AS complete,
	pubviaroot AS viaroot, pg_has_role(pubowner, 'USAGE') AS owned,
	(SELECT json_object_agg(c.oid, json_build_object(
		'version', (SELECT string_agg(d.objid::text, ',' ORDER BY d.objid) FROM pg_depend d JOIN pg_depend e USING (classid, objid)
			WHERE d.refclassid = 'pg_publication'::regclass AND d.refobjid = p.oid AND e.refobjsubid = 0 AND e.refobjid IN (c.oid, c.relnamespace)),
		'filtered', EXISTS (SELECT FROM pg_publication_rel r WHERE prpubid = p.oid AND prrelid = c.oid AND to_json(r) ->> 'prqual' IS NOT NULL),
		'columns', (SELECT json_agg(n::int) FROM pg_publication_rel r, json_array_elements_text((to_json(r) ->> 'prattrs')::json) n
			WHERE prpubid = p.oid AND prrelid = c.oid)))
	FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = ANY ($2::oid[])
		AND (n.nspname, c.relname) IN (SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = $1)) AS members
FROM pg_publication p WHERE pubname = $1`

func (c *config) readPublication(ctx context.Context, db *session, tables []*table) (p publication, _ error) {
	var oids []string
	for _, t := range tables {
		oids = append(oids, fmt.Sprint(t.OID))
	}
	err := db.get(ctx, &p, publicationQuery, c.publication(), "{"+strings.Join(oids, ",")+"}")
	if errors.Is(err, errNoRow) {
		return p, nil
	}
	return p, err
}

// checkMember refuses a publication that leaves out rows of a table, or columns that the job may need.
func (c *config) checkMember(t *table, m member) error {
	name := quote(c.publication())
	all := fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s; ALTER PUBLICATION %[1]s ADD TABLE %[2]s;", name, t.Name)
	switch {
	case m.Filtered:
		return needsUser("the publication %s has only some rows of %s; filter them in the program, and run: %s", name, t.Name, all)
	case m.Columns == nil:
		return nil
	case c.fields == nil:
		return needsUser("the publication %s has only some columns of %s; give the program's rows a type with those columns, or run: %s", name, t.Name, all)
	}
	for _, col := range t.Columns {
		if c.reads(t, col.Name) && !slices.Contains(m.Columns, col.Number) {
			return needsUser("the publication %s lacks the column %q of %s, which the job reads; to publish all columns, run: %s", name, col.Name, t.Name, all)
		}
	}
	return nil
}

// planPublication returns the statements that make the publication fit, or an error with those statements if the source may not run
// them.
func (c *config) planPublication(ctx context.Context, db *session, s server, tables []*table) (statements string, _ error) {
	p, err := c.readPublication(ctx, db, tables)
	if err != nil {
		return "", err
	}
	name, may := quote(c.publication()), c.Publication == "" && (p.Owned || p.Version == "" && s.MayCreate)
	const options = "(publish = 'insert, update, delete, truncate', publish_via_partition_root = true)"
	var missing []string
	for _, t := range tables {
		m, published := p.Members[t.OID]
		if err := c.checkMember(t, m); err != nil {
			return "", err
		}
		if !published {
			missing, may = append(missing, t.Name), may && t.Owned
		}
	}
	switch {
	case p.Version == "":
		statements = fmt.Sprintf("CREATE PUBLICATION %s FOR TABLE %s WITH %s;", name, strings.Join(missing, ", "), options)
	case !p.Complete || !p.ViaRoot && slices.ContainsFunc(tables, (*table).partitioned):
		statements = fmt.Sprintf("ALTER PUBLICATION %s SET %s;", name, options)
	case missing != nil:
		statements = fmt.Sprintf("ALTER PUBLICATION %s ADD TABLE %s;", name, strings.Join(missing, ", "))
	}
	if statements != "" && !may {
		return "", needsUser("the source needs a publication with all changes of its tables, and may not set that up itself; have the owner of "+
			"the tables run this, with the privilege CREATE on the database %s: %s", s.DatabaseName, statements)
	}
	return statements, nil
}

// ensurePublication creates or completes the source's own publication, and returns the publication's state afterwards.
func (c *config) ensurePublication(ctx context.Context, db *session, s server, tables []*table) (publication, error) {
	for range 3 { // the options, the tables, and a last look
		statements, err := c.planPublication(ctx, db, s, tables)
		if err != nil {
			return publication{}, err
		}
		if statements == "" {
			return c.readPublication(ctx, db, tables)
		}
		if err := db.exec(ctx, statements); err != nil && !hasCode(err, duplicateObject, uniqueViolation) { // a zombie was faster
			return publication{}, err
		}
	}
	return publication{}, needsUser("the publication %s does not list all tables of the source; if one is a partition of a published table, name that table instead",
		quote(c.publication()))
}
