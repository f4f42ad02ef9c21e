package postgres

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// `raised` reports whether an error comes from RAISE in a function, which may choose any code and message.
func raised(e *pgconn.PgError) bool { return e.Routine == "exec_stmt_raise" }

// CausedByData reports whether a statement may have failed because of the values that the statement contains. Types and triggers
// can raise any error code, so CausedByData returns true for all codes except those about the connection, the transaction, the
// server's resources and the user's privileges.
func CausedByData(err error) bool {
	e, fromServer := errors.AsType[*pgconn.PgError](err)
	switch {
	case errors.As(err, new(*publish.Problem)):
		return false
	case !fromServer:
		return errors.Is(err, errSameKey)
	case raised(e):
		return !pgquery.HasCode(err, "40", pgquery.LockNotAvailable) // these errors call for a retry
	}
	return !pgquery.HasCode(err, "08", "25", "28", "3B", "3D", "40", pgquery.NoPrivilege, "53", "55", "57", "58", "72", "F0", "HV", "XX001", "XX002")
}

// mayBeOfSchema reports whether e may be caused by the schema, such as a broken trigger or default. For some types, a bad value
// causes the same errors.
func mayBeOfSchema(e *pgconn.PgError) bool {
	return !raised(e) && pgquery.HasCode(e, "0A", "3F", "42", "XX")
}

// `reasons` holds replacements for the server's messages, which often quote values.
var reasons = map[string]string{
	"22001": "the value is too long",
	"22003": "the number is out of range",
	"22P02": "the value is not valid for the column's type",
	"22P05": "the database cannot store one of the characters",
	"23502": "the value must not be null or absent",
	"23503": "it violates a foreign key",
	"23505": "it duplicates a unique key",
	"23514": "it violates a check",
	"23P01": "it violates an exclusion constraint",
	"54000": "it is too large for the table or an index",
	"P0001": "a trigger raised an exception",
}

// reasonOf says why the server rejected a row, without quoting any of the row's values.
func reasonOf(e *pgconn.PgError, t *table) string {
	reason, name := cmp.Or(reasons[e.Code], "PostgreSQL does not accept it"), e.ColumnName
	for _, c := range t.columns {
		if name == "" && strings.Contains(e.Where, "line 1, column "+c.name+":") {
			name = c.name
		}
	}
	if e.ConstraintName != "" {
		reason += fmt.Sprintf(", %q", e.ConstraintName)
	}
	return (&rows.Rejection{Column: name, Reason: reason + " (SQLSTATE " + e.Code + ")"}).Error()
}

// `explain` converts err into the form that the publisher expects.
func (c config) explain(err error) error {
	if _, ok := errors.AsType[*publish.Problem](err); ok || err == nil || errors.Is(err, publish.ErrRetry) {
		return err
	}
	if m, ok := errors.AsType[*rows.Mismatch](err); ok {
		return publish.Misfit(c.table, "the rows do not fit the table %q: %v", c.table, m)
	}
	cause, lasting := CauseOf(err)
	problem := &publish.Problem{Message: fmt.Sprintf("cannot write to %s: %s", c.Place(), cause), Transient: !lasting, Err: err}
	if errors.As(err, new(*pgconn.ConnectError)) {
		problem.Metadata = map[string]string{traits.ConnectionFailed: "true"}
	}
	return problem
}

// refusesLogin reports whether a server has checked the credentials, and has refused them. PgBouncer has no code for that.
func refusesLogin(err error) bool {
	server, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (server.Code == invalidPassword || strings.Contains(server.Message, "authentication failed"))
}

const invalidPassword = "28P01"

// CauseOf describes an error, and reports whether the error needs the user's attention. pgx has no types for some errors.
func CauseOf(err error) (cause string, lasting bool) {
	server, _ := errors.AsType[*pgconn.PgError](err)
	unverified, _ := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case server != nil && (raised(server) || server.Where != "" && mayBeOfSchema(server) && server.Code != pgquery.NoPrivilege): // it may quote a value
		return "a trigger or another function failed with SQLSTATE " + server.Code + "; the server's log has the message", pgquery.HasCode(err, "0A", "42")
	case pgquery.HasCode(err, "28"), refusesLogin(err):
		return server.Message + "; check the user, the password and pg_hba.conf", true
	case server != nil && strings.HasPrefix(server.Message, "unsupported startup parameter"): // these are PgBouncer's words
		return server.Message + "; the URL seems to lead to a pooler, so connect to the database directly", true
	case pgquery.HasCode(err, pgquery.NoPrivilege):
		return server.Message + "; grant the sink's user the missing privilege", true
	case pgquery.HasCode(err, "0A", "3D", "42"):
		return server.Message, true
	case pgquery.HasCode(err, "08", "25", "40", "53", "55", "57", "58"):
		return server.Message, false
	case server != nil:
		return "the server answered with SQLSTATE " + server.Code + "; its log has the message", false
	case unverified != nil && errors.As(err, new(x509.HostnameError)):
		return unverified.Error() + "; use a name of the certificate in the URL, or set sslmode to verify-ca and ssl.ca.pem to the server's CA", true
	case unverified != nil:
		return unverified.Error() + "; set ssl.ca.pem to the server's CA", true
	case strings.Contains(err.Error(), "read only connection"):
		return "the server is read-only for this user; if it is a replica, promote it or let the URL lead to the primary, and otherwise turn " +
			"default_transaction_read_only off for the user", false
	case strings.Contains(err.Error(), "server is in standby mode"):
		return "the server is a read-only replica; promote it, or let the URL lead to the primary", false
	case strings.Contains(err.Error(), "server refused TLS"):
		return "the server has no TLS; set sslmode to disable to connect without it", true
	case strings.Contains(err.Error(), "server did not complete authentication"):
		return "the server asks for no password; require one in pg_hba.conf, or set connector.allow-no-login on the nodes", true
	}
	return strings.Join(strings.Fields(err.Error()), " "), false
}
