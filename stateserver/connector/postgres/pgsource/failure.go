package pgsource

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// The kinds of gaps: those of the slot (P4), and those of a table (P8).
const (
	gapSlotMissing     source.Gap = "slot_missing"
	gapSlotInvalidated source.Gap = "slot_invalidated"
	gapSlotAhead       source.Gap = "slot_ahead"
	gapOtherSlot       source.Gap = "other_slot"
	gapOtherHistory    source.Gap = "other_history"
	gapUndecodable     source.Gap = "log_undecodable"

	gapPublication       source.Gap = "publication_changed"
	gapTruncated         source.Gap = "table_truncated"
	gapReplaced          source.Gap = "table_replaced"
	gapRewritten         source.Gap = "table_rewritten"
	gapKey               source.Gap = "key_changed"
	gapColumn            source.Gap = "column_filled"
	gapColumnMissing     source.Gap = "column_missing"
	gapType              source.Gap = "type_altered"
	gapPartitionAttached source.Gap = "partition_attached"
	gapPartitionRemoved  source.Gap = "partition_removed"
	gapPartitionRewrite  source.Gap = "partition_truncated"
	gapNotInserted       source.Gap = "row_changed"
	gapMisfit            source.Gap = "change_unusable"
)

// A gap is a reason why the job would miss changes.
type gap struct {
	kind source.Gap
	what string
}

func gapOf(kind source.Gap, format string, args ...any) *gap {
	return &gap{kind, fmt.Sprintf(format, args...)}
}

// gapError suspends the job until the user accepts the gap.
type gapError struct {
	text string
	at   *source.OffsetOutOfRangeError
}

func (e *gapError) Error() string { return e.text }
func (e *gapError) Unwrap() error { return e.at }

// An obstacle is an error that only a person can resolve. It refuses a new job, and suspends a running job. Its cause may be nil.
type obstacle struct {
	text  string
	cause error
	// `gap` is set if a job that has followed `table` may miss changes of that table until the obstacle is removed.
	gap   source.Gap
	table *table
}

// needsUserAfterGap is like needsUser, for an obstacle that comes with a gap.
func needsUserAfterGap(kind source.Gap, t *table, format string, args ...any) error {
	return &obstacle{text: fmt.Sprintf(format, args...), gap: kind, table: t}
}

// formerShape returns the shape that the state has for a table, or nil.
func (r *reader) formerShape(t *table) *shape {
	for _, s := range r.shapes {
		if s.OID == t.OID {
			return s
		}
	}
	return nil
}

func (e *obstacle) Error() string        { return e.text }
func (e *obstacle) Unwrap() error        { return e.cause }
func (e *obstacle) Is(target error) bool { return target == source.ErrNeedsRepair }

func needsUser(format string, args ...any) error {
	return &obstacle{text: fmt.Sprintf(format, args...)}
}

// howToSet returns the advice for changing a setting of the server. Managed services forbid ALTER SYSTEM.
func howToSet(name, value string) string {
	return fmt.Sprintf("on a managed service, set %s in the service's parameters; elsewhere, run as a superuser: ALTER SYSTEM SET %[1]s = %s;", name, value)
}

// `undecodable` is an error with which the server has ended the slot's changes, and which may come again at the same place in the log.
type undecodable struct{ error }

func (e undecodable) Unwrap() error { return e.error }

// inTable is an error of a query for a table's rows.
type inTable struct {
	error
	name string
}

func (e inTable) Unwrap() error { return e.error }

// stopsJob reports whether an error is a gapError, or comes from needsUser.
func stopsJob(err error) bool {
	return errors.As(err, new(*gapError)) || errors.Is(err, source.ErrNeedsRepair)
}

// Error codes of PostgreSQL.
const (
	noPrivilege     = "42501"
	duplicateObject = "42710"
	uniqueViolation = "23505"
	limitExceeded   = "53400"
	queryCanceled   = "57014"
	invalidBytes    = "22021"
	untranslatable  = "22P05"
)

func hasCode(err error, prefixes ...string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(e.Code, p) })
}

// mayLast reports whether the same request would probably fail again, although the database is available.
func mayLast(err error) bool {
	if errors.As(err, new(*pgproto3.ExceededMaxBodyLenErr)) {
		return true
	}
	return errors.As(err, new(*pgconn.PgError)) && !hasCode(err, "08", "25", "28", "3D", "40", "53", "55", "57")
}

// explain describes an error of the database without quoting any row. It reports whether the error needs the user's attention.
func (c *config) explain(err error) (text string, lasting bool) {
	cause, lasting := postgres.CauseOf(err)
	server, _ := errors.AsType[*pgconn.PgError](err)
	switch {
	case hasCode(err, noPrivilege):
		cause = server.Message
	case hasCode(err, invalidBytes, untranslatable): // the message has only the bytes of one character
		cause = "a value cannot be converted to UTF-8: " + server.Message
	}
	place := c.database.Place()
	if table, ok := errors.AsType[inTable](err); ok {
		place = "the table " + table.name + " in " + place
	} else if errors.As(err, new(undecodable)) {
		place = "a change of " + strings.Join(c.spec.Topics, " or ") + " from the WAL of " + place
	}
	if errors.As(err, new(*publish.Problem)) { // a secret or a certificate is missing
		lasting = true
	}
	return fmt.Sprintf("cannot read %s: %s", place, cause), lasting
}

// `refusal` converts an error of the set-up check. Discovery is retried after any error that is not permanent.
func (c *config) refusal(err error) error {
	if stopsJob(err) {
		return fmt.Errorf("%w: %v", source.ErrPermanent, err.Error())
	}
	text, lasting := c.explain(err)
	if lasting {
		return fmt.Errorf("%w: %s", source.ErrPermanent, text)
	}
	return errors.New(text)
}
