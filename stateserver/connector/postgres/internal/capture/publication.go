package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// publication is what the catalog says about the source's publication.
type publication struct {
	// Version changes when the publication is created again, or its options change. It is empty if there is no publication.
	Version           string
	Complete, ViaRoot bool
	// Owned is set if the user may alter the publication. Shared is set if it has other tables than those of the source.
	Owned, Shared bool
	// LacksGenerated is set if the server could publish stored generated columns, and does not.
	LacksGenerated bool
	// Members has an entry for each of the source's tables that is published.
	Members map[uint32]member
	// OnlyInserts is set if the publication has inserts and truncations, and nothing else.
	OnlyInserts bool
	// `names` lists the quoted publications that eachPublication has combined.
	names []string
}

type member struct {
	// Version changes when the table is added again.
	Version string
	// Filtered is set if only some rows are published. Columns has the numbers of the published columns, or is nil for all.
	Filtered bool
	Columns  []int
}

// publicationQuery reads newer columns through JSON, and finds the entries for schemas through pg_depend, because older servers lack them.
// A comment that was written together with the options can hold the version.
var publicationQuery = `SELECT coalesce((SELECT substring(description FROM '^` + sameVersion + `([0-9/]+)$') FROM pg_description d
		WHERE objoid = p.oid AND classoid = 'pg_publication'::regclass AND d.xmin = p.xmin), format('%s/%s', p.oid, p.xmin)) AS version,
	pubinsert AND pubupdate AND pubdelete AND pubtruncate AS complete, to_json(p) ->> 'pubgencols' = 'n' AS lacksgenerated,
	pubinsert AND pubtruncate AND NOT pubupdate AND NOT pubdelete AS onlyinserts,
	pubviaroot AS viaroot, pg_has_role(pubowner, 'USAGE') AND ` + mayWrite + ` AS owned,
	puballtables OR EXISTS (` + pgquery.ListedSchemas + `)
		OR EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid <> ALL ($2::oid[])) AS shared,
	(SELECT json_object_agg(c.oid, json_build_object(
		'version', (SELECT string_agg(d.objid::text, ',' ORDER BY d.objid) FROM pg_depend d JOIN pg_depend e USING (classid, objid)
			WHERE d.refclassid = 'pg_publication'::regclass AND d.refobjid = p.oid AND e.refobjsubid = 0 AND e.refobjid IN (c.oid, c.relnamespace)),
		'filtered', EXISTS (SELECT FROM pg_publication_rel r WHERE prpubid = p.oid AND prrelid = c.oid AND to_json(r) ->> 'prqual' IS NOT NULL),
		'columns', (SELECT json_agg(n::int) FROM pg_publication_rel r, json_array_elements_text((to_json(r) ->> 'prattrs')::json) n
			WHERE prpubid = p.oid AND prrelid = c.oid)))
	FROM pg_class c WHERE c.oid = ANY ($2::oid[]) AND ` + pgquery.Publishes("c.oid") + `) AS members
FROM pg_publication p WHERE pubname = $1`

// sameVersion begins the comment of a publication whose options have changed without a gap.
const sameVersion = "Holdfast continues the version "

func (c *Config) readPublication(ctx context.Context, db *Session, tables []*Table) (p publication, _ error) {
	err := db.Get(ctx, &p, publicationQuery, c.publication(), oidList(tables))
	if errors.Is(err, ErrNoRow) {
		return p, nil
	}
	if c.publishesInserts {
		p.Complete = p.OnlyInserts
	}
	return p, err
}

// checkMember refuses a publication that leaves out rows of a table, or columns that the job may need.
func (c *Config) checkMember(t *Table, m member) error {
	name := pgquery.Quote(c.publication())
	all := fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s; ALTER PUBLICATION %[1]s ADD TABLE %[2]s;", name, t.Alone())
	switch {
	case m.Filtered:
		return needsUserAfterGap(gapPublication, t, "the publication %s has only some rows of %s; filter them in the program, and run: %s", name, t.Name, all)
	case m.Columns == nil:
		return nil
	case c.takesAnyRow:
		return needsUserAfterGap(gapPublication, t, "the publication %s has only some columns of %s; give the program's rows a type with those columns, or run: %s", name, t.Name, all)
	}
	for _, col := range t.Columns {
		if c.Rules.Reads(t, col.Name) && !slices.Contains(m.Columns, col.Number) {
			return needsUserAfterGap(gapPublication, t, "the publication %s lacks the column %q of %s, which the job reads; to publish all columns, run: %s", name, col.Name, t.Name, all)
		}
	}
	return nil
}

const withGenerated = "publish_generated_columns = stored"

// breaksUpdates reports whether the server refuses the updates of a table while the table is in the publication. From PostgreSQL 18 on,
// a publication must have the generated columns of the replica identity.
func (p publication) breaksUpdates(tables []*Table) bool {
	return p.LacksGenerated && slices.ContainsFunc(tables, func(t *Table) bool { return p.Members[t.OID].Columns == nil && t.identifiedByGenerated() })
}

// needsGenerated reports whether the publication must get the stored generated columns, for the application's updates or for the job.
func (c *Config) needsGenerated(p publication, tables []*Table) bool {
	return p.breaksUpdates(tables) || p.LacksGenerated && slices.ContainsFunc(tables, func(t *Table) bool {
		return slices.ContainsFunc(t.Columns, func(col Column) bool { return col.Generated && c.Rules.Reads(t, col.Name) })
	})
}

// PlanPublication returns the statements that make the publication fit, or an error with those statements if the source may not run
// them.
func (c *Config) PlanPublication(ctx context.Context, db *Session, s Server, tables []*Table) (statements string, _ error) {
	p, err := c.readPublication(ctx, db, tables)
	if err != nil {
		return "", err
	}
	name, may := pgquery.Quote(c.publication()), c.Publication == "" && (p.Owned || p.Version == "" && s.MayCreate)
	options := "publish = 'insert, update, delete, truncate', publish_via_partition_root = true"
	if c.publishesInserts {
		options = "publish = 'insert, truncate', publish_via_partition_root = true"
	}
	var missing []string
	unpublished := tables[0]
	for _, t := range tables {
		m, published := p.Members[t.OID]
		if err := c.checkMember(t, m); err != nil {
			return "", err
		}
		if !published && !slices.Contains(missing, t.Alone()) {
			missing, may, unpublished = append(missing, t.Alone()), may && t.Owned, t
		}
	}
	list := strings.Join(missing, ", ")
	switch {
	case p.Version == "" && s.Version >= withGeneratedIdentity: // the application may add a generated column at any time
		statements = fmt.Sprintf("CREATE PUBLICATION %s FOR TABLE %s WITH (%s, %s);", name, list, options, withGenerated)
	case p.Version == "":
		statements = fmt.Sprintf("CREATE PUBLICATION %s FOR TABLE %s WITH (%s);", name, list, options)
	case !p.Complete && p.Shared && c.Publication != "": // the other tables may have no replica identity
		return "", needsUserAfterGap(gapPublication, tables[0], "the publication %s lacks some kinds of changes, and adding them could make the updates of "+
			"its other tables fail; name another publication, or remove the property publication.name.", name)
	default:
		var steps []string
		fits := p.Complete && (p.ViaRoot || !slices.ContainsFunc(tables, (*Table).Partitioned))
		if c.needsGenerated(p, tables) {
			steps = append(steps, fmt.Sprintf("ALTER PUBLICATION %s SET (%s);", name, withGenerated))
			if fits && may { // no change was missed, so no reader may take this for a gap
				steps = append(steps, fmt.Sprintf("COMMENT ON PUBLICATION %s IS '%s';", name, sameVersion+p.Version))
			}
		}
		if !fits {
			steps = append(steps, fmt.Sprintf("ALTER PUBLICATION %s SET (%s);", name, options))
		}
		if missing != nil {
			steps = append(steps, fmt.Sprintf("ALTER PUBLICATION %s ADD TABLE %s;", name, list))
		}
		statements = strings.Join(steps, " ")
	}
	if statements != "" && !may {
		return "", needsUserAfterGap(gapPublication, unpublished, "the source needs a publication with all changes of its tables, and may not set that up "+
			"itself; have the owner of the tables run this, with the privilege CREATE on the database %s: %s", s.DatabaseName, statements)
	}
	return statements, nil
}

// `briefly` limits how long the following statements wait for a table's lock. A waiting statement keeps its locks on other tables, which
// blocks the application's schema changes. Two seconds exceed the default deadlock_timeout, after which autovacuum releases its lock.
// The commit waits for no standby, since it would keep the locks meanwhile.
const briefly = "SET LOCAL lock_timeout = '2s'; SET LOCAL synchronous_commit = local; "

// ensurePublication creates or completes the source's own publication, and returns the publication's state afterwards.
func (c *Config) ensurePublication(ctx context.Context, db *Session, s Server, tables []*Table) (publication, error) {
	for range 3 { // the statements, those after a race with a zombie, and a last look
		statements, err := c.PlanPublication(ctx, db, s, tables)
		if err != nil {
			return publication{}, err
		}
		if statements == "" {
			return c.readPublication(ctx, db, tables)
		}
		if restoring, err := pgquery.Value[bool](ctx, db.Get, "SELECT "+postgres.IsRestoring); err != nil || restoring {
			return publication{}, cmp.Or[error](err, Waiting("the publication is not changed while pg_restore is connected"))
		}
		if err := db.Exec(ctx, briefly+statements); err != nil && !pgquery.HasCode(err, duplicateObject, uniqueViolation) { // a zombie was faster
			return publication{}, err
		}
	}
	return publication{}, NeedsUser("the publication %s does not list all tables of the source; if one is a partition of a published table, name that table instead",
		pgquery.Quote(c.publication()))
}

// Unpublishable is the refusal of a table whose updates fail for as long as the table is published.
type Unpublishable struct {
	Cause error
	Table *Table
}

func (e Unpublishable) Error() string { return e.Cause.Error() }
func (e Unpublishable) Unwrap() error { return e.Cause }

// `withdraw` takes a table that has become unpublishable out of the source's own publication, because the application's updates matter
// more than a gap. It returns the refusal, unless the attempt must be repeated.
func (c *Config) withdraw(ctx context.Context, db *Session, refusal Unpublishable) error {
	if err := db.Exec(ctx, "ROLLBACK"); err != nil { // a chunk's transaction is read-only
		return err
	}
	p, err := c.readPublication(ctx, db, []*Table{refusal.Table})
	if err != nil {
		return err
	}
	if _, published := p.Members[refusal.Table.OID]; !published || !p.Owned || c.Publication != "" {
		return refusal
	}
	err = db.Exec(ctx, briefly+fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s", pgquery.Quote(c.name), refusal.Table.Alone()))
	if err != nil && !mayLast(err) {
		return err
	}
	return refusal
}

// brokenQuery lists the tables of a publication whose updates fail because their replica identity has an unpublished generated column.
// It finds none before PostgreSQL 18, or if the user may not alter the publication.
const brokenQuery = `SELECT string_agg(DISTINCT concat('ONLY ', prrelid::regclass), ', ') FILTER (WHERE attgenerated = 'v') AS virtual,
	bool_or(attgenerated = 's' AND to_json(p) ->> 'pubgencols' = 'n') AS stored
FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid, LATERAL (
	WITH RECURSIVE tree (oid) AS (VALUES (prrelid) UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid) TABLE tree) tree
JOIN pg_class c ON c.oid = tree.oid AND relkind = 'r' JOIN pg_attribute ON attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped
WHERE pubname = $1 AND (c.oid = prrelid OR relispartition) AND to_json(p) ->> 'pubgencols' IS NOT NULL AND pg_has_role(pubowner, 'USAGE') AND ` + mayWrite + `
	AND (relreplident = 'f' OR EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND attnum = ANY (indkey)
		AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END))`

// keylessQuery lists the tables of a publication whose updates fail because they, or their partitions, have no replica identity.
const keylessQuery = `SELECT string_agg(DISTINCT concat('ONLY ', prrelid::regclass), ', ') AS keyless
FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid, LATERAL (
	WITH RECURSIVE tree (oid) AS (VALUES (prrelid) UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid) TABLE tree) tree
JOIN pg_class c ON c.oid = tree.oid AND relkind = 'r' AND relreplident <> 'f'
WHERE pubname = $1 AND (c.oid = prrelid OR relispartition) AND pg_has_role(pubowner, 'USAGE') AND ` + mayWrite + `
	AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate
		AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END)`

// keepUpdatesWorking repairs the source's own publication as a reader would, but without the job's state. So it also works while the job
// is stalled, suspended or cancelled, and for tables that the job no longer reads.
func (c *Config) keepUpdatesWorking(ctx context.Context, db *Session) error {
	var broken struct {
		Virtual, Keyless string
		Stored           bool
	}
	if c.Publication == c.name { // it belongs to the user
		return nil
	}
	if err := db.Get(ctx, &broken, brokenQuery, c.name); err != nil {
		return err
	}
	if err := db.Get(ctx, &broken, keylessQuery, c.name); err != nil {
		return err
	}
	if tables := cmp.Or(broken.Virtual, broken.Keyless); tables != "" {
		return db.Exec(ctx, briefly+fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s", pgquery.Quote(c.name), tables))
	}
	if !broken.Stored {
		return nil
	}
	var p publication
	if err := db.Get(ctx, &p, publicationQuery, c.name, "{}"); err != nil {
		return err
	}
	return db.Exec(ctx, briefly+fmt.Sprintf("ALTER PUBLICATION %s SET (%s); COMMENT ON PUBLICATION %[1]s IS '%[3]s'", pgquery.Quote(c.name), withGenerated, sameVersion+p.Version))
}
