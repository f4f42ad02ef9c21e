package pgsource

import (
	"context"
	"fmt"
	"slices"
)

// server is what the source needs to know of the server and its settings.
type server struct {
	Version  int
	Database uint32
	// DatabaseName is quoted.
	DatabaseName         string
	Encoding             string
	WALLevel             string
	Unlimited, MayCreate bool
	// AnyStandby is set if any replication connection can become a synchronous standby.
	AnyStandby bool
}

const serverQuery = `SELECT current_setting('server_version_num')::int AS version, oid::int8 AS database, quote_ident(datname) AS databasename,
	current_setting('wal_level') AS wallevel, ` + anyStandby + ` AS anystandby, getdatabaseencoding() AS encoding,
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
	}
	return s, c.rules.checkSettings(s)
}

// needsLogical returns the advice for a server whose log cannot be decoded.
func (c *config) needsLogical(s server) string {
	return fmt.Sprintf("change data capture needs wal_level logical, but %s has %s; %s and restart the server. Amazon RDS calls the setting "+
		"rds.logical_replication, and Cloud SQL cloudsql.logical_decoding", c.database.Place(), s.WALLevel, howToSet("wal_level", "logical"))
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
	return c.rules.checkNewJob(ctx, db, tables)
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

func inheritedTable(t *table) error {
	return needsUser("other tables inherit from %s, so its queries return rows that are not its own; name those tables instead", t.Name)
}

func (c *config) policedTable(t *table) error {
	return needsUser("row security would hide rows of %s from the source; as a superuser, run: ALTER ROLE %s BYPASSRLS;", t.Name, c.user())
}

func unloggedPart(t *table, p part) error {
	return needsUserAfterGap(gapRewritten, t, "the changes of %s are not in the WAL; if it is an unlogged table, run: ALTER TABLE %[1]s SET LOGGED;", p.Name)
}

// checkVirtual refuses a part whose replica identity has a virtual column.
func (t *table) checkVirtual(p part) error {
	if i := slices.IndexFunc(t.Columns, func(c column) bool { return c.Virtual }); i >= 0 && p.identifiedBy(t.Columns[i].Name) {
		return unpublishable{needsUserAfterGap(gapPublication, t, "PostgreSQL refuses the updates and deletes of a published table that has both the replica identity FULL and a "+
			"virtual column, as %s has with %q; make the column STORED, or run: ALTER TABLE %[1]s REPLICA IDENTITY DEFAULT;", p.Name, t.Columns[i].Name), t}
	}
	return nil
}
