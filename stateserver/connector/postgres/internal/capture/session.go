package capture

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// QueryTimeout bounds a statement, so that a server that has vanished is noticed.
const QueryTimeout = 2 * time.Minute

// idleLimit is how long the server keeps the locks of a source that has frozen or vanished inside a transaction. sendLimit is the
// same for a source that takes no more of a result.
const idleLimit, sendLimit = "8s", "5s"

// textForms fixes the text of values, whatever the defaults of the database and the user are. With row_security off, a policy that
// would hide rows causes an error instead.
var textForms = map[string]string{
	"DateStyle": "ISO, YMD", "TimeZone": "UTC", "extra_float_digits": "3", "bytea_output": "hex",
	"row_security": "off", "jit": "off",
}

// Session is a connection for queries.
type Session struct {
	Conn *pgconn.PgConn
	// knownLinks has the links of the partitions that ReadTable need not examine, by their OIDs.
	knownLinks map[uint32]string
}

// Connect opens a connection with the settings that all connections of the source share. `configure` may change them.
func (c *Config) Connect(ctx context.Context, configure func(*pgconn.Config)) (*pgconn.PgConn, error) {
	return c.Database.Connect(ctx, c.env, func(pc *pgconn.Config) {
		maps.Copy(pc.RuntimeParams, textForms)
		maps.Copy(pc.RuntimeParams, c.Parameters)
		pc.RuntimeParams["application_name"] = c.name
		pc.RuntimeParams["idle_in_transaction_session_timeout"] = idleLimit
		// The user may be read-only.
		pc.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
		if c.bounded() { // a replica will do
			pc.ValidateConnect = nil
		}
		configure(pc)
	})
}

// Dial opens a session for queries, and runs the given statements in it.
func (c *Config) Dial(ctx context.Context, setUp ...string) (*Session, error) {
	db, err := c.logIn(ctx, setUp, func(pc *pgconn.Config) {
		pc.RuntimeParams["tcp_user_timeout"] = sendLimit
		pc.DialFunc = gathering(pc.DialFunc, serverPacket, gatherBytes/2, rowsPause)
		if c.TakesWideRows {
			pc.MaxProtocolMessageBodyLen = max(pc.MaxProtocolMessageBodyLen, largestMessage())
		}
		if c.Separate { // such a source repeats its catalog queries whenever a view changes
			pc.RuntimeParams["plan_cache_mode"] = "force_generic_plan"
		}
	})
	if err == nil && c.Prepares {
		pgquery.KeepStatements(db.Conn)
	}
	return db, err
}

// logIn opens a session, and sets it up. From a database without an encoding it takes text as it is stored, because the server would end
// the whole query or stream at the first value that is not UTF-8.
func (c *Config) logIn(ctx context.Context, setUp []string, configure func(*pgconn.Config)) (*Session, error) {
	pg, err := c.Connect(ctx, configure)
	if err != nil {
		return nil, err
	}
	if lacksEncoding(pg) {
		setUp = append(slices.Clip(setUp), "SET client_encoding = 'SQL_ASCII'")
	}
	db := &Session{Conn: pg}
	for _, sql := range setUp {
		if err := db.Exec(ctx, sql); err != nil {
			db.Close()
			return nil, err
		}
	}
	return db, nil
}

func lacksEncoding(pg *pgconn.PgConn) bool {
	return pg.ParameterStatus("server_encoding") == "SQL_ASCII"
}

// Close ends the session.
func (s *Session) Close() { pgquery.HangUp(s.Conn) }

// `ended` reports whether the server has ended an idle session. It waits for no answer.
func (s *Session) ended() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	_, err := s.Conn.ReceiveMessage(ctx)
	return err != nil && s.Conn.IsClosed()
}

// Exec runs statements without parameters.
func (s *Session) Exec(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	return s.Conn.Exec(ctx, sql).Close()
}

// RowQuery is a query of one table, with Width columns.
type RowQuery struct {
	SQL   string
	Width int
	Args  []string
	// `formats` has the format of each column, or is nil for text. A proxy returns only text.
	formats []int16
}

// EachRow runs a query, and passes each row's values to `take`. The values are valid until `take` returns.
func (s *Session) EachRow(ctx context.Context, q RowQuery, take func(values [][]byte)) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	result := s.Conn.ExecParams(ctx, q.SQL, pgquery.Parameters(q.Args...), nil, nil, q.formats)
	for result.NextRow() {
		take(result.Values())
	}
	_, err := result.Close()
	return err
}

// ErrNoRow is the error of [Session.Get] for an empty result.
var ErrNoRow = errors.New("the query has returned no row")

// Get runs a query for one row, and decodes the row's columns into the fields of the struct `to`, by their names.
func (s *Session) Get(ctx context.Context, to any, sql string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	found, err := pgquery.Row(ctx, s.Conn, to, sql, args...)
	if !found && err == nil {
		return ErrNoRow
	}
	return err
}

// LSN is a position in the write-ahead log. Its JSON is PostgreSQL's text.
type LSN pglogrepl.LSN

func (l LSN) String() string { return pglogrepl.LSN(l).String() }

// MarshalText implements encoding.TextMarshaler.
func (l LSN) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *LSN) UnmarshalText(text []byte) error {
	parsed, err := pglogrepl.ParseLSN(string(text))
	*l = LSN(parsed)
	return err
}

// `flushed` returns how far the server's log is durable.
func (s *Session) flushed(ctx context.Context) (LSN, error) {
	return pgquery.Value[LSN](ctx, s.Get, "SELECT pg_current_wal_flush_lsn()")
}
