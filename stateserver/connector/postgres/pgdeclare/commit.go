package pgdeclare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// commit has what the tables of one transaction share. It runs each write as the table's owner (rule D8).
type commit struct {
	pg     *pgconn.PgConn
	tables []*Table
	// `size` is the memory of all changes.
	size    int
	scratch []byte

	// `settings` has the session's own settings as JSON. It is nil until the first proxy is created.
	settings json.RawMessage
	// proxyOwner is empty while there is no proxy. `state` is what its calls must leave unchanged.
	proxyOwner string
	state      proxyState
}

type proxyState struct{ Version, Deferring string }

const (
	writeSignature = "(regclass, text, text, boolean, text, text[], bigint[]) RETURNS void"
	writeArguments = "($1::regclass, $2::text, $3::text, $4::boolean, $5::text, $6::text[], $7::bigint[])"

	settingsQuery = "SELECT coalesce(json_object_agg(name, setting), '{}') FROM pg_settings WHERE source = 'session' AND name !~ '^transaction_[ird]'"
	stateQuery    = "SELECT to_json(holdfast.proxy_state())"
	// RESET ALL skips a setting whose new value is masked by SET LOCAL ... TO DEFAULT, and would appear after the commit.
	resetMasked = "SELECT count(set_config(name, NULL, false)) FROM pg_settings WHERE context = 'user' AND source <> 'session' AND name !~ '^transaction_[ird]'"
)

var writeFormats = []int16{5: pgtype.BinaryFormatCode, 6: pgtype.BinaryFormatCode}

// write calls holdfast.write_changes as an owner, or as the session's user if the owner is empty.
func (c *commit) write(ctx context.Context, owner string, args [][]byte) error {
	if err := c.switchProxy(ctx, owner); err != nil {
		return err
	}
	if owner == "" {
		return c.pg.ExecParams(ctx, "SELECT holdfast.write_changes"+writeArguments, args, nil, writeFormats, nil).Read().Err
	}
	err := c.callProxy(ctx, args)
	if err != nil && c.pg.Exec(ctx, "ROLLBACK TO holdfast_proxies; "+ForgetStatements).Close() != nil {
		_ = c.pg.Close(ctx) // the socket is closed in any case
	}
	return err
}

// writePlain reports whether it could write a table without a proxy (rule D13). It takes the arguments of holdfast.write_plain.
func (c *commit) writePlain(ctx context.Context, args [][]byte) (bool, error) {
	if err := c.switchProxy(ctx, ""); err != nil {
		return false, err
	}
	const sql = "SELECT 1 WHERE holdfast.write_plain($1::regclass, $2::text, $3::boolean, $4::text[], $5::bigint[])"
	result := c.pg.ExecParams(ctx, sql, args, nil, []int16{3: pgtype.BinaryFormatCode, 4: pgtype.BinaryFormatCode}, nil).Read()
	return len(result.Rows) > 0, result.Err
}

// switchProxy leaves only the given owner's proxy in the session, or none for an empty owner.
func (c *commit) switchProxy(ctx context.Context, owner string) error {
	if owner == c.proxyOwner {
		return nil
	}
	c.proxyOwner = owner
	if owner == "" {
		return c.pg.Exec(ctx, "DISCARD TEMP; "+resetMasked).Close()
	}
	if c.settings == nil {
		if err := decodeLast(c.pg.Exec(ctx, "SAVEPOINT holdfast_proxies; "+settingsQuery), &c.settings); err != nil {
			return err
		}
	}
	c.state = proxyState{}
	create := createProxy(owner, writeSignature, "BEGIN PERFORM holdfast.write_changes"+writeArguments+"; END")
	return decodeLast(c.pg.Exec(ctx, "DISCARD TEMP; "+create+"; "+stateQuery), &c.state)
}

// dropIdleProxy drops the proxy unless another table will need it.
func (c *commit) dropIdleProxy(ctx context.Context) error {
	if slices.ContainsFunc(c.tables, func(t *Table) bool { return t.owner == c.proxyOwner && t.hasChanges() }) {
		return nil
	}
	return c.switchProxy(ctx, "")
}

// callProxy removes whatever the owner's code has left in the session, and refuses what cannot be removed.
func (c *commit) callProxy(ctx context.Context, args [][]byte) error {
	var steps pgconn.Batch
	steps.ExecParams("SELECT pg_temp.holdfast_proxy"+writeArguments, args, nil, writeFormats, nil)
	for _, sql := range []string{"RESET ALL", "SET search_path = " + SafePath, "CLOSE ALL", ForgetStatements} {
		steps.ExecParams(sql, nil, nil, nil, nil)
	}
	steps.ExecParams("SELECT count(set_config(key, value, key <> 'search_path')) FROM json_each_text($1)", [][]byte{c.settings}, nil, nil, nil)
	steps.ExecParams(stateQuery, nil, nil, nil, nil)
	var now proxyState
	switch err := decodeLast(c.pg.ExecBatch(ctx, &steps), &now); {
	case err != nil:
		return err
	case now.Version != c.state.Version:
		return denial("the code of its table has altered the job's session")
	case now.Deferring != c.state.Deferring:
		return denial(fmt.Sprintf("a deferrable trigger or constraint of %s could run as the job's user; make it NOT DEFERRABLE", now.Deferring))
	}
	return nil
}

// denial returns the error that the server has for the same cause during a REFRESH.
func denial(message string) error {
	return &pgconn.PgError{Severity: "ERROR", Code: pgquery.NoPrivilege, Message: message}
}

// decodeLast decodes the JSON that the last of some statements returns.
func decodeLast(results *pgconn.MultiResultReader, to any) error {
	all, err := results.ReadAll()
	if err != nil {
		return err
	}
	if len(all) == 0 || len(all[len(all)-1].Rows) == 0 {
		return errors.New("expected a row from the database, got none")
	}
	return json.Unmarshal(all[len(all)-1].Rows[0][0], to)
}
