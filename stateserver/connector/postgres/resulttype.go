package postgres

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const resultTypeQuery = `SELECT json_build_object('oid', type::int8, 'modifier', nullif(modifier, -1), 'enum', typtype = 'e',
		'typename', ` + PlanTypeName + `, 'collation', CASE WHEN typcollation <> 0 THEN '{}'::json END,
		'labels', (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid IN (type, typelem)),
		'element', (SELECT json_build_object('oid', e.oid::int8, 'enum', e.typtype = 'e') FROM pg_type e WHERE e.oid = t.typelem AND e.typarray = t.oid))
	FROM (SELECT $1::oid, $2::int) result (type, modifier) JOIN pg_type t ON t.oid = type WHERE typtype <> 'p'`

// ResultType returns the type of a statement's column, or nil for a pseudo-type. A type that takes a collation has an empty one.
func ResultType(ctx context.Context, pg *pgconn.PgConn, f pgconn.FieldDescription) (*planv1.Type, error) {
	r := pg.ExecParams(ctx, resultTypeQuery, [][]byte{fmt.Append(nil, f.DataTypeOID), fmt.Append(nil, f.TypeModifier)}, nil, nil, nil).Read()
	if r.Err != nil || len(r.Rows) == 0 {
		return nil, r.Err
	}
	var c columnRow
	err := json.Unmarshal(r.Rows[0][0], &c)
	return c.planType(), err
}
