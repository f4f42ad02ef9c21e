package pgdeclare

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

const noPrivilege = "42501"

func parameters(args ...string) (all [][]byte) {
	for _, arg := range args {
		all = append(all, []byte(arg))
	}
	return all
}

// `get` decodes the JSON that a query returns. A null leaves `to` as it is.
func get(ctx context.Context, pg *pgconn.PgConn, to any, sql string, args ...string) error {
	r := pg.ExecParams(ctx, sql, parameters(args...), nil, nil, nil).Read()
	if r.Err != nil || len(r.Rows) == 0 || r.Rows[0][0] == nil {
		return r.Err
	}
	return json.Unmarshal(r.Rows[0][0], to)
}

func jsonOf(plain any) string {
	text, _ := json.Marshal(plain) // callers pass only strings, numbers and times
	return string(text)
}

// quote returns a name as an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// literal returns a text as an SQL constant.
func literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}
