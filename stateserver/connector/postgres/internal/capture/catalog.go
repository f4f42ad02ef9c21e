package capture

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/region"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// Table is what the catalog says about a table at one moment.
type Table struct {
	OID uint32
	// Name is qualified and quoted.
	Name string
	// Kind is pg_class.relkind.
	Kind    string
	Columns []Column
	// Key names the columns that identify a row; see chooseKey. Deferrable is set if the table's primary key is deferrable.
	Key                                   []string
	Deferrable, Inherited, Policed, Owned bool
	// Readable is set if the user may read all columns, including those of the system.
	Readable bool
	// LesserOwner names the owner if the user has that role's privileges and more. OwnerReads is set if a proxy of the owner gets all rows.
	LesserOwner string
	OwnerReads  bool
	// PartlyPublished is set if some publication has a list of the table's columns, or lacks generated columns that it could have.
	PartlyPublished bool
	// Parts holds the table itself, and then its partitions at all levels.
	Parts []Part
	// Detaching lists the partitions whose DETACH PARTITION CONCURRENTLY has not finished. Parts lacks them.
	Detaching []uint32
	// Children names the tables that inherit directly from this one, except for temporary ones, which other sessions do not see.
	Children []catalog.Name
	// Grown is set if the slot has named a partition that Parts lacks.
	Grown bool
	// Types holds the labels of the enums and the composite types that the columns have, at any depth.
	Types []typeMark

	// The rules set the fields below. Only keeps statements from reaching the tables that will inherit from this one.
	Only bool
	// InsertsOnly is set for a table whose updates and deletes must not be published. Edits counts those.
	InsertsOnly bool
	Edits       int64
	// Extra belongs to the rules.
	Extra any
}

// A typeMark stands for a part of a type that can be altered so that stored values get another text.
type typeMark struct{ Column, Type, OID, ID, Version string }

// Column is what the catalog says about a column.
type Column struct {
	Name   string
	Number int
	Type   uint32
	// Version changes whenever the column is altered.
	Version string
	// Cast is the name of the column's type without a length. Collation is a COLLATE clause, or empty.
	Cast, Collation              string
	Generated, NotNull, Readable bool
	// Virtual is set for a generated column that is not stored.
	Virtual bool
	// Equal and Greater are the operators that agree with the order of the column's values.
	Equal, Greater string
	// Filled is set if rows that existed when the column was added have a default value in it.
	Filled bool
	// Definition is the OID of the expression, if the job computes the column itself. The rules set it.
	Definition uint32
}

// A Part is a table or one of its partitions.
type Part struct {
	OID  uint32
	Name string
	// File changes when the part is truncated or rewritten. It is 0 for a part that only has partitions.
	File uint32
	// Link changes when a partition is attached again.
	Link string
	// Attachments lists the transactions that have attached the partition and the partitions above it.
	Attachments []XID
	// Announced is set if no row can have entered the part unseen: it was created as a partition, or it is empty. For a part that
	// the reader already knows, only the first counts.
	Announced bool
	// Identity is pg_class.relreplident. Indexed names the columns of the index that is the replica identity, if there is one.
	Identity string
	Indexed  []string
	Logged   bool
	Rows     float64
	// Parent and Bound are set for a partition. DividedBy names the column that chooses among the part's own partitions, if that is
	// one column with its usual comparisons.
	Parent           uint32
	Bound, DividedBy string
	// Region is set if the consumer can remove the partition's rows. The rules set it.
	Region region.Region
}

// ownerColumns gives table.LesserOwner and table.OwnerReads for the row `c` of pg_class.
const ownerColumns = `CASE WHEN pg_has_role(c.relowner, 'USAGE') AND NOT pg_has_role(c.relowner, current_user, 'USAGE')
		THEN pg_get_userbyid(c.relowner) END AS lesserowner,
	has_table_privilege(c.relowner, c.oid, 'SELECT') AND has_schema_privilege(c.relowner, c.relnamespace, 'USAGE')
		AND NOT (c.relrowsecurity AND c.relforcerowsecurity)
		AND (current_setting('is_superuser')::bool OR has_database_privilege(c.relowner, current_database(), 'TEMPORARY')) AS ownerreads`

// tableQuery describes a table. A partition was created as one if some column's entry dates from the command that made the system
// columns, because ATTACH PARTITION updates the entries of all other columns. Types with an OID below 16384 are built in. Without a
// relation, pg_get_expr takes no lock. pg_relation_size does, so it skips the partitions whose links $4 has.
var tableQuery = `WITH RECURSIVE root AS (SELECT coalesce(to_regclass($1), to_regclass($2), to_regclass($3))::oid AS oid),
tree (oid, parent, depth, link, attachments, born) AS (
	SELECT oid, 0::oid, 0, '', '{}'::int8[], true FROM root
	UNION ALL
	SELECT inhrelid, inhparent, depth + 1, i.xmin::text, attachments || i.xmin::text::int8, born AND EXISTS (
		SELECT FROM pg_attribute a JOIN pg_attribute s ON s.attrelid = a.attrelid AND s.attnum = -1
		WHERE a.attrelid = inhrelid AND a.attnum > 0 AND NOT a.attisdropped AND a.xmin = s.xmin AND a.cmin = s.cmin)
	FROM tree JOIN pg_inherits i ON inhparent = tree.oid WHERE to_json(i) ->> 'inhdetachpending' IS DISTINCT FROM 'true'
		AND (SELECT relispartition FROM pg_class WHERE oid = inhrelid)),
used (attname, type) AS (
	SELECT attname, atttypid FROM root JOIN pg_attribute ON attrelid = root.oid WHERE attnum > 0 AND atttypid >= 16384
	UNION
	SELECT used.attname, inside FROM used JOIN pg_type t ON t.oid = type, LATERAL (
		VALUES (typbasetype), (typelem)
		UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0
		UNION ALL SELECT rngsubtype FROM pg_range r WHERE t.oid IN (rngtypid, (to_json(r) ->> 'rngmultitypid')::oid)) i (inside)
	WHERE inside >= 16384)
SELECT c.oid::int8 AS oid, format('%I.%I', n.nspname, c.relname) AS name, c.relkind AS kind, has_table_privilege(c.oid, 'SELECT') AS readable,
	row_security_active(c.oid) AS policed, pg_has_role(c.relowner, 'USAGE') AS owned, NOT k.indimmediate AS deferrable,
	` + ownerColumns + `,
	c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid) AS inherited,
	ARRAY(SELECT inhrelid::int8 FROM tree JOIN pg_inherits i ON inhparent = tree.oid WHERE to_json(i) ->> 'inhdetachpending' = 'true') AS detaching,
	ARRAY(SELECT json_build_object('schema', s.nspname, 'name', h.relname)
		FROM pg_inherits JOIN pg_class h ON h.oid = inhrelid JOIN pg_namespace s ON s.oid = h.relnamespace
		WHERE inhparent = c.oid AND c.relkind = 'r' AND h.relpersistence <> 't' ORDER BY s.nspname, h.relname) AS children,
	EXISTS (SELECT FROM tree JOIN pg_publication_rel r ON prrelid = tree.oid WHERE to_json(r) ->> 'prattrs' IS NOT NULL)
		OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped) AND EXISTS (
			SELECT FROM pg_publication p, tree WHERE to_json(p) ->> 'pubgencols' = 'n' AND ` + pgquery.Publishes("tree.oid") + `) AS partlypublished,
	ARRAY(SELECT attname FROM unnest((k.indkey::int2[])[0:k.indnkeyatts - 1]) WITH ORDINALITY u (number, place)
		JOIN pg_attribute ON attrelid = c.oid AND attnum = number ORDER BY place) AS key,
	ARRAY(SELECT json_build_object('name', attname, 'number', attnum, 'type', atttypid::int8, 'version', a.xmin::text,
			'cast', format_type(atttypid, -1), 'collation', ' COLLATE ' || nullif(attcollation, 0)::regcollation::text,
			'generated', attgenerated <> '', 'notnull', attnotnull, 'readable', has_column_privilege(c.oid, attnum, 'SELECT'),
			'virtual', attgenerated = 'v', 'equal', ` + postgres.OperatorOf("atttypid", postgres.Equal) + `,
			'greater', ` + postgres.OperatorOf("atttypid", postgres.Greater) + `,
			'filled', attname IN (SELECT attname FROM tree JOIN pg_attribute ON attrelid = tree.oid WHERE atthasmissing))
		FROM pg_attribute a WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum) AS columns,
	ARRAY(SELECT json_build_object('oid', p.oid::int8, 'name', format('%s.%I', p.relnamespace::regnamespace, p.relname),
			'file', p.relfilenode::int8, 'link', link, 'attachments', attachments,
			'announced', CASE WHEN born THEN true WHEN $4::jsonb ->> p.oid::text = link THEN false ELSE pg_relation_size(p.oid) = 0 END,
			'parent', parent::int8, 'bound', pg_get_expr(p.relpartbound, 0), 'dividedby', (
				SELECT attname FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = partattrs[0]
				WHERE partrelid = p.oid AND partnatts = 1 AND (SELECT opcdefault FROM pg_opclass WHERE oid = partclass[0])
					AND NOT EXISTS (SELECT FROM pg_collation WHERE oid IN (partcollation[0], attcollation) AND NOT collisdeterministic)),
			'identity', p.relreplident, 'indexed', ARRAY(
				SELECT attname FROM pg_index x, unnest((x.indkey::int2[])[0:x.indnkeyatts - 1]) WITH ORDINALITY u (number, place), pg_attribute
				WHERE x.indrelid = p.oid AND attrelid = p.oid AND attnum = number
					AND CASE p.relreplident WHEN 'd' THEN x.indisprimary WHEN 'i' THEN x.indisreplident END ORDER BY place),
			'logged', p.relpersistence = 'p' AND p.relkind IN ('r', 'p'), 'rows', CASE p.relkind WHEN 'r' THEN greatest(p.reltuples, 0) END)
		FROM tree JOIN pg_class p ON p.oid = tree.oid ORDER BY depth, p.oid) AS parts,
	ARRAY(SELECT json_build_object('column', attname, 'type', type::regtype::text, 'oid', type::text, 'id', id, 'version', version) FROM used, LATERAL (
		SELECT 'e' || e.oid::text, e.xmin::text FROM pg_enum e WHERE enumtypid = type
		UNION ALL SELECT 'c' || type::text, string_agg(a.attnum::text || ':' || a.atttypid::text, ',' ORDER BY a.attnum)
		FROM pg_type t JOIN pg_attribute a ON a.attrelid = typrelid WHERE t.oid = type AND a.attnum > 0 HAVING count(*) > 0) m (id, version)) AS types
FROM root JOIN pg_class c ON c.oid = root.oid JOIN pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_index k ON k.indrelid = c.oid AND k.indisprimary`

// ReadTable reads the first table that one of three names finds, in SQL's notation. It returns ErrNoRow if there is none.
func (s *Session) ReadTable(ctx context.Context, to *Table, names ...string) error {
	return s.Get(ctx, to, tableQuery, append(names, pgquery.JSON(s.knownLinks))...)
}

// describeTables describes the reader's tables. It does not wait for a lock on a partition that the reader already knows.
func (r *Reader) describeTables(ctx context.Context) ([]*Table, error) {
	r.DB.knownLinks = map[uint32]string{}
	defer func() { r.DB.knownLinks = nil }()
	for _, s := range r.shapes {
		for oid, mark := range s.Parts {
			r.DB.knownLinks[oid] = mark.Link
		}
	}
	return r.describeAll(ctx, r.DB)
}

// Logs reports whether updates and deletes come with the former values of the given columns.
func (p Part) Logs(columns []string) bool {
	return p.Identity == IdentityFull || !slices.ContainsFunc(columns, func(name string) bool { return !slices.Contains(p.Indexed, name) })
}

// identifiedBy reports whether the part holds rows whose replica identity has the given column.
func (p Part) identifiedBy(column string) bool { return p.File != 0 && p.Logs([]string{column}) }

// identifiedByGenerated reports whether the replica identity of some rows has a generated column.
func (t *Table) identifiedByGenerated() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool {
		return c.Generated && slices.ContainsFunc(t.Parts, func(p Part) bool { return p.identifiedBy(c.Name) })
	})
}

// allowsFull reports whether the source may advise REPLICA IDENTITY FULL. The updates of the table would fail if a publication lacked
// one of its columns.
func (t *Table) allowsFull() bool {
	return !t.PartlyPublished && !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Virtual })
}

// describeAll describes the source's tables, in the order of their names.
func (c *Config) describeAll(ctx context.Context, db *Session) (all []*Table, _ error) {
	for _, name := range c.TableKeys {
		t, err := c.Rules.Describe(ctx, db, name)
		if err != nil {
			return nil, err
		}
		for _, other := range all {
			if c.Separate && t.OID == other.OID { // another copy
				continue
			}
			if t.part(other.OID) != nil || other.part(t.OID) != nil {
				return nil, &Obstacle{Table: t, text: fmt.Sprintf("the source would read the rows of %s twice, also as %s; name only one of them", t.Name, other.Name)}
			}
		}
		all = append(all, t)
	}
	return all, nil
}

// QuotedUser returns the user as an SQL identifier.
func (c *Config) QuotedUser() string { return pgquery.Quote(c.Database.User()) }

// Partitioned reports whether the table has partitions instead of rows.
func (t *Table) Partitioned() bool { return t.Kind == "p" }

// Alone returns the table's name for a statement that must not reach the tables that inherit from it.
func (t *Table) Alone() string {
	if t.Inherited || t.Only {
		return "ONLY " + t.Name
	}
	return t.Name
}

// xmin returns the expression for the transaction that has written a row. It is null if the user may read only some columns.
func (t *Table) xmin() string {
	if t.Readable {
		return "xmin"
	}
	return "NULL"
}

func (t *Table) part(oid uint32) *Part {
	return lists.Pointer(t.Parts, func(p Part) bool { return p.OID == oid })
}

// ColumnNames returns the names of the columns, in their order.
func (t *Table) ColumnNames() []string {
	return lists.Map(t.Columns, func(c Column) string { return c.Name })
}

// Column returns the column with the given name, or nil.
func (t *Table) Column(name string) *Column {
	return lists.Pointer(t.Columns, func(c Column) bool { return c.Name == name })
}

// PartList returns the OIDs of the tables' parts, as an array.
func PartList(tables ...*Table) string {
	parts := lists.FlatMap(tables, func(t *Table) []Part { return t.Parts })
	return pgquery.Array(lists.Map(parts, func(p Part) uint32 { return p.OID }))
}

// oidList returns the OIDs of the tables themselves, as an array.
func oidList(tables []*Table) string {
	return pgquery.Array(lists.Map(tables, func(t *Table) uint32 { return t.OID }))
}
