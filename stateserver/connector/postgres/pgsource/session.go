package pgsource

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// queryTimeout bounds a statement, so that a server that has vanished is noticed.
const queryTimeout = 2 * time.Minute

// idleLimit is how long the server keeps the locks of a source that has frozen or vanished inside a transaction. sendLimit is the
// same for a source that takes no more of a result.
const idleLimit, sendLimit = "8s", "5s"

// textForms fixes the text of values, whatever the defaults of the database and the user are. With row_security off, a policy that
// would hide rows causes an error instead.
var textForms = map[string]string{
	"DateStyle": "ISO, YMD", "TimeZone": "UTC", "extra_float_digits": "3", "bytea_output": "hex",
	"row_security": "off", "jit": "off",
}

// session is a connection for queries.
type session struct{ pg *pgconn.PgConn }

// connectionConfig returns the settings that all connections of the source share.
func (c *config) connectionConfig() (*pgconn.Config, error) {
	pc, err := c.database.Config(c.env)
	if err != nil {
		return nil, err
	}
	maps.Copy(pc.RuntimeParams, textForms)
	pc.RuntimeParams["IntervalStyle"] = c.rules.intervalStyle()
	pc.RuntimeParams["application_name"] = c.name
	pc.RuntimeParams["idle_in_transaction_session_timeout"] = idleLimit
	if c.spec.Serves {
		pc.RuntimeParams["search_path"] = pgdeclare.SafePath
	}
	// The user may be read-only.
	pc.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	if c.bounded() { // a replica will do
		pc.ValidateConnect = nil
	}
	return pc, nil
}

func (c *config) dial(ctx context.Context) (*session, error) {
	pc, err := c.connectionConfig()
	if err != nil {
		return nil, err
	}
	pc.RuntimeParams["tcp_user_timeout"] = sendLimit
	pc.DialFunc = gathering(pc.DialFunc, serverPacket, gatherBytes/2, rowsPause)
	if c.separate() { // it describes its tables anew with each change of a view
		pc.RuntimeParams["plan_cache_mode"] = "force_generic_plan"
	}
	pg, err := logIn(ctx, pc)
	if err != nil {
		return nil, err
	}
	if c.spec.SQL != nil { // its slot rules a pooler out
		postgres.KeepStatements(pg)
	}
	return &session{pg}, nil
}

// logIn opens a connection. From a database without an encoding it takes text as it is stored, because the server would end the whole
// query or stream at the first value that is not UTF-8.
func logIn(ctx context.Context, pc *pgconn.Config) (*pgconn.PgConn, error) {
	pg, err := pgconn.ConnectConfig(ctx, pc)
	if err != nil || !lacksEncoding(pg) {
		return pg, err
	}
	if err := (&session{pg}).exec(ctx, "SET client_encoding = 'SQL_ASCII'"); err != nil {
		hangUp(pg)
		return nil, err
	}
	return pg, nil
}

func lacksEncoding(pg *pgconn.PgConn) bool {
	return pg.ParameterStatus("server_encoding") == "SQL_ASCII"
}

func hangUp(pg *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = pg.Close(ctx) // the socket is closed in any case
}

func (s *session) close() { hangUp(s.pg) }

// `ended` reports whether the server has ended an idle session. It waits for no answer.
func (s *session) ended() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	_, err := s.pg.ReceiveMessage(ctx)
	return err != nil && s.pg.IsClosed()
}

// exec runs statements without parameters.
func (s *session) exec(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return s.pg.Exec(ctx, sql).Close()
}

func parameters(args []string) [][]byte {
	params := make([][]byte, len(args))
	for i, arg := range args {
		params[i] = []byte(arg)
	}
	return params
}

// `each` runs a query, and passes the text of each row's values to `take`. The values are valid until `take` returns.
func (s *session) each(ctx context.Context, sql string, args []string, take func(values [][]byte)) error {
	return s.eachRow(ctx, rowQuery{sql: sql, args: args}, take)
}

// eachRow is like `each`, with the formats of the query.
func (s *session) eachRow(ctx context.Context, q rowQuery, take func(values [][]byte)) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	result := s.pg.ExecParams(ctx, q.sql, parameters(q.args), nil, nil, q.formats)
	for result.NextRow() {
		take(result.Values())
	}
	_, err := result.Close()
	return err
}

var errNoRow = errors.New("the query has returned no row")

// `get` runs a query for one row, and decodes the row's columns into the fields of the struct `to`, by their names.
func (s *session) get(ctx context.Context, to any, sql string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	r := postgres.Query(ctx, s.pg, "SELECT to_json(q) FROM ("+sql+") q", args...)
	if r.Err != nil || len(r.Rows) == 0 {
		return cmp.Or(r.Err, errNoRow)
	}
	return json.Unmarshal(r.Rows[len(r.Rows)-1][0], to)
}

// lsn is a position in the write-ahead log. Its JSON is PostgreSQL's text.
type lsn pglogrepl.LSN

func (l lsn) String() string { return pglogrepl.LSN(l).String() }

// MarshalText implements encoding.TextMarshaler.
func (l lsn) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *lsn) UnmarshalText(text []byte) error {
	parsed, err := pglogrepl.ParseLSN(string(text))
	*l = lsn(parsed)
	return err
}

// `flushed` returns how far the server's log is durable.
func (s *session) flushed(ctx context.Context) (lsn, error) {
	var row struct{ Flushed lsn }
	err := s.get(ctx, &row, "SELECT pg_current_wal_flush_lsn() AS flushed")
	return row.Flushed, err
}

// quote returns a name as an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
