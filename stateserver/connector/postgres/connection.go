package postgres

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

const connectTimeout = 10 * time.Second

// address is a parsed URL of a database.
type address struct {
	host, database, user, sslMode string
	port                          uint16
}

// parseAddress reads the URL. Its errors do not quote the URL, which might contain a password.
func parseAddress(s Settings) (a address, _ error) {
	u, err := url.Parse(strings.TrimPrefix(strings.TrimSpace(s.URL), "jdbc:"))
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" || u.Hostname() == "" || strings.ContainsAny(u.Host, ",/") || len(u.Path) < 2 || u.Fragment != "" {
		return a, errors.New("url must have the form postgres://user@host:5432/database, with one host")
	}
	query, err := url.ParseQuery(u.RawQuery)
	if _, has := u.User.Password(); has || query.Has("password") {
		return a, errors.New("url must not contain a password; set the property password to ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}")
	}
	a = address{host: strings.ToLower(u.Hostname()), database: u.Path[1:], user: cmp.Or(s.User, u.User.Username())}
	a.sslMode = cmp.Or(s.SSLMode, query.Get("sslmode"))
	if a.sslMode == "" && s.CA+s.Certificate == "" && (a.host == "localhost" || net.ParseIP(a.host).IsLoopback()) {
		a.sslMode = "disable"
	}
	query.Del("sslmode")
	if err != nil || len(query) > 0 || !slices.Contains([]string{"", "disable", "require", "verify-full"}, a.sslMode) {
		return a, errors.New("url may have only the parameter sslmode, with the value disable, require or verify-full")
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), "5432"), 10, 16)
	a.port = uint16(port)
	switch {
	case err != nil:
		return a, errors.New("the port in url must be below 65536")
	case a.user == "":
		return a, errors.New("the sink needs a user: write postgres://user@host:5432/database, or set the property username")
	case strings.Contains(a.user+a.database, "${"):
		return a, errors.New("the user and the database cannot be secrets, because the server's messages quote them")
	case strings.ContainsRune(a.user+a.database, 0):
		return a, errors.New("the user and the database must not contain the character U+0000")
	}
	return a, nil
}

// `place` returns the name of the database as it appears in grants and messages.
func (a address) place() string {
	return "postgres://" + net.JoinHostPort(a.host, fmt.Sprint(a.port)) + "/" + url.PathEscape(a.database)
}

// The constant `neutral` is a connection string that overrides every setting that pgx would otherwise take from the node's PG*
// variables and home directory.
const neutral = "host=none port=5432 user=none dbname=none password=none passfile='' sslmode=disable sslcert='' sslkey='' sslrootcert='' sslpassword='' " +
	"sslcertmode=allow sslnegotiation=postgres connect_timeout=0 target_session_attrs=read-write channel_binding=prefer require_auth='' " +
	"min_protocol_version=3.0 max_protocol_version=3.0"

// connection is one database session. No session state is kept between transactions, so a connection also works through a
// connection pooler.
type connection struct {
	pg      *pgconn.PgConn
	user    string
	timeout time.Duration
}

// `connect` logs in with the current values of the secrets.
func connect(ctx context.Context, c config, env *connector.Env) (*connection, error) {
	secrets, err := env.Secrets.Resolve(map[string]string{
		"password": c.Password, "ssl.ca.pem": c.CA, "ssl.certificate.pem": c.Certificate, "ssl.key.pem": c.PrivateKey,
	})
	if err != nil {
		return nil, publish.Problemf("%v", err)
	}
	pc, err := pgconn.ParseConfig(neutral)
	if err != nil {
		return nil, publish.Problemf("the node's environment has a PG variable that is not valid; unset PGSERVICE")
	}
	pc.Host, pc.Port, pc.Database, pc.User, pc.Password = c.host, c.port, c.database, c.user, secrets["password"]
	pc.RuntimeParams = map[string]string{"application_name": "holdfast", "client_encoding": "UTF8"}
	pc.DialFunc, pc.ConnectTimeout, pc.Fallbacks, pc.MaxProtocolMessageBodyLen = env.Dial, connectTimeout, nil, 4*rows.MaxRecord
	if pc.TLSConfig, err = tlsConfig(c.address, secrets); err != nil {
		return nil, err
	}
	pc.RequireAuth = "password,md5,scram-sha-256"
	if env.AllowNoLogin {
		pc.RequireAuth += ",none"
	}
	pg, err := pgconn.ConnectConfig(ctx, pc)
	if err != nil {
		return nil, err
	}
	return &connection{pg, c.user, c.Timeout}, nil
}

func tlsConfig(a address, secrets map[string]string) (*tls.Config, error) {
	if a.sslMode == "disable" {
		return nil, nil
	}
	ca := secrets["ssl.ca.pem"]
	c := &tls.Config{ServerName: a.host, InsecureSkipVerify: a.sslMode == "require" && ca == ""}
	if ca != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM([]byte(ca)) {
			return nil, publish.Problemf("ssl.ca.pem has no certificate in PEM format")
		}
	}
	if cert, key := secrets["ssl.certificate.pem"], secrets["ssl.key.pem"]; cert+key != "" {
		pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
		if err != nil {
			return nil, publish.Problemf("ssl.certificate.pem and ssl.key.pem: %v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// close ends the session, which rolls back any open transaction.
func (c *connection) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.pg.Close(ctx) // the socket is closed in any case
}

// exec runs statements without parameters.
func (c *connection) exec(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.pg.Exec(ctx, sql).Close()
}

// query runs a statement with parameters in text format.
func (c *connection) query(ctx context.Context, sql string, args ...string) *pgconn.Result {
	params := make([][]byte, len(args))
	for i, arg := range args {
		params[i] = []byte(arg)
	}
	return c.run(ctx, sql, params, pgtype.TextFormatCode)
}

func (c *connection) run(ctx context.Context, sql string, params [][]byte, format int16) *pgconn.Result {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.pg.ExecParams(ctx, sql, params, nil, []int16{format}, nil).Read()
}

func (c *connection) runBatch(ctx context.Context, b *pgconn.Batch) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.pg.ExecBatch(ctx, b).Close()
}

func (c *connection) copy(ctx context.Context, sql string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	_, err := c.pg.CopyFrom(ctx, bytes.NewReader(data), sql)
	return err
}

// quote returns a name as an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
