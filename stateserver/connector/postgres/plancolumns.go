package postgres

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// planOIDs has the built-in type of each kind that has one.
var planOIDs = map[planv1.Kind]int{
	planv1.Kind_KIND_BOOL: pgtype.BoolOID, planv1.Kind_KIND_INT2: pgtype.Int2OID, planv1.Kind_KIND_INT4: pgtype.Int4OID,
	planv1.Kind_KIND_INT8: pgtype.Int8OID, planv1.Kind_KIND_FLOAT4: pgtype.Float4OID, planv1.Kind_KIND_FLOAT8: pgtype.Float8OID,
	planv1.Kind_KIND_NUMERIC: pgtype.NumericOID, planv1.Kind_KIND_TEXT: pgtype.TextOID, planv1.Kind_KIND_VARCHAR: pgtype.VarcharOID,
	planv1.Kind_KIND_CHAR: pgtype.BPCharOID, planv1.Kind_KIND_BYTEA: pgtype.ByteaOID, planv1.Kind_KIND_UUID: pgtype.UUIDOID,
	planv1.Kind_KIND_DATE: pgtype.DateOID, planv1.Kind_KIND_TIME: pgtype.TimeOID, planv1.Kind_KIND_TIMESTAMP: pgtype.TimestampOID,
	planv1.Kind_KIND_TIMESTAMPTZ: pgtype.TimestamptzOID, planv1.Kind_KIND_INTERVAL: pgtype.IntervalOID, planv1.Kind_KIND_JSONB: pgtype.JSONBOID,
}

// PlanTypeName is an SQL expression for the name of a type in plans. It needs the row of pg_type, and the columns `type` and `modifier`.
const PlanTypeName = `CASE WHEN typnamespace <> 'pg_catalog'::regnamespace AND pg_type_is_visible(CASE typcategory WHEN 'A' THEN typelem ELSE type END)
		THEN typnamespace::regnamespace::text || '.' ELSE '' END || format_type(type, modifier)`

// planColumnsQuery resolves domains, and qualifies the names of types whatever the search path is. It reads the
// locale of a collation through JSON, because the column's name depends on the server's version. 100 is the default collation.
const planColumnsQuery = `WITH RECURSIVE walk (number, type, modifier) AS (
	SELECT attnum, atttypid, atttypmod FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT number, typbasetype, greatest(modifier, typtypmod) FROM walk JOIN pg_type t ON t.oid = type WHERE typtype = 'd')
SELECT json_build_object('name', attname, 'oid', type::int8, 'modifier', nullif(modifier, -1), 'enum', typtype = 'e',
	'typename', ` + PlanTypeName + `,
	'labels', (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = type),
	'notnull', attnotnull AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = $1 AND contype = 'n' AND NOT convalidated AND attnum = ANY (conkey)),
	'expression', (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = $1 AND adnum = attnum AND attgenerated <> ''),
	'collation', (SELECT json_build_object('name', collname, 'provider', collprovider, 'nondeterministic', NOT collisdeterministic,
			'collate', coalesce(locale, collcollate), 'ctype', coalesce(locale, collctype))
		FROM pg_collation c, coalesce(to_json(c) ->> 'colllocale', to_json(c) ->> 'colliculocale') locale WHERE c.oid = attcollation AND c.oid <> 100))
FROM walk JOIN pg_type t ON t.oid = type AND typtype <> 'd' JOIN pg_attribute ON attrelid = $1 AND attnum = number ORDER BY number`

// PlanColumn is a column of a table or view, as the plan of a SQL job describes it.
type PlanColumn struct {
	*planv1.Column
	// Expression is set for a generated column.
	Expression string
}

// columnRow is a row of planColumnsQuery.
type columnRow struct {
	Name, TypeName, Expression string
	OID                        int
	Modifier                   *int32
	Enum, NotNull              bool
	Labels                     []string
	Collation                  *planv1.Collation
}

func (c columnRow) planType() *planv1.Type {
	if c.Enum {
		return &planv1.Type{Kind: planv1.Kind_KIND_ENUM, Name: c.TypeName, Labels: c.Labels}
	}
	for kind, oid := range planOIDs {
		if oid == c.OID {
			return &planv1.Type{Kind: kind, Modifier: c.Modifier, Collation: c.Collation}
		}
	}
	return &planv1.Type{Kind: planv1.Kind_KIND_OTHER, Name: c.TypeName, Modifier: c.Modifier, Collation: c.Collation}
}

// PlanType returns a type without its modifier, collation and labels.
func PlanType(oid int, name string, isEnum bool) *planv1.Type {
	return columnRow{OID: oid, TypeName: name, Enum: isEnum}.planType()
}

// PlanColumns returns the columns of the table or view with the given OID, in their order.
func PlanColumns(ctx context.Context, pg *pgconn.PgConn, oid uint32) (all []PlanColumn, _ error) {
	r := pg.ExecParams(ctx, planColumnsQuery, [][]byte{fmt.Append(nil, oid)}, nil, nil, nil).Read()
	for _, row := range r.Rows {
		var c columnRow
		if err := json.Unmarshal(row[0], &c); err != nil {
			return nil, err
		}
		all = append(all, PlanColumn{&planv1.Column{Name: c.Name, Type: c.planType(), NotNull: c.NotNull}, c.Expression})
	}
	return all, r.Err
}

// QualifiedName returns a name in SQL's notation. The schema may be empty.
func QualifiedName(schema, name string) string {
	if schema == "" {
		return quote(name)
	}
	return quote(schema) + "." + quote(name)
}
