package capture

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// The kinds of gaps: those of the slot, and those of a table.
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
	GapRewritten         source.Gap = "table_rewritten"
	gapKey               source.Gap = "key_changed"
	gapColumn            source.Gap = "column_filled"
	gapColumnMissing     source.Gap = "column_missing"
	GapType              source.Gap = "type_altered"
	gapPartitionAttached source.Gap = "partition_attached"
	gapPartitionRemoved  source.Gap = "partition_removed"
	gapPartitionRewrite  source.Gap = "partition_truncated"
	gapSnapshotLost      source.Gap = "snapshot_lost"
	GapNotInserted       source.Gap = "row_changed"
	gapMisfit            source.Gap = "change_unusable"
)

// A Gap is a reason why the job would miss changes.
type Gap struct {
	Kind source.Gap
	What string
}

// GapOf returns a gap with a formatted description.
func GapOf(kind source.Gap, format string, args ...any) *Gap {
	return &Gap{kind, fmt.Sprintf(format, args...)}
}

// gapError suspends the job until the user accepts the gap.
type gapError struct {
	text string
	at   *source.OffsetOutOfRangeError
}

func (e *gapError) Error() string { return e.text }
func (e *gapError) Unwrap() error { return e.at }

// An Obstacle is an error that only a person can resolve. It refuses a new job, and suspends a running job. Its cause may be nil.
type Obstacle struct {
	text  string
	cause error
	// `gap` is set if a job that has followed Table may miss changes of that table until the obstacle is removed.
	gap   source.Gap
	Table *Table
}

// needsUserAfterGap is like NeedsUser, for an obstacle that comes with a gap.
func needsUserAfterGap(kind source.Gap, t *Table, format string, args ...any) error {
	return &Obstacle{text: fmt.Sprintf(format, args...), gap: kind, Table: t}
}

// FormerShape returns the shape that the state has for a table, or nil.
func (r *Reader) FormerShape(t *Table) *Shape {
	for _, s := range r.shapes {
		if s.OID == t.OID {
			return s
		}
	}
	return nil
}

func (e *Obstacle) Error() string { return e.text }
func (e *Obstacle) Unwrap() error { return e.cause }

// Is makes the engine suspend the job.
func (e *Obstacle) Is(target error) bool { return target == source.ErrNeedsRepair }

// NeedsUser returns an [Obstacle] with a formatted text.
func NeedsUser(format string, args ...any) error {
	return &Obstacle{text: fmt.Sprintf(format, args...)}
}

// howToSet returns the advice for changing a setting of the server. Managed services forbid ALTER SYSTEM.
func howToSet(name, value string) string {
	return fmt.Sprintf("on a managed service, set %s in the service's parameters; elsewhere, run as a superuser: ALTER SYSTEM SET %[1]s = %s;", name, value)
}

// `undecodable` is an error with which the server has ended the slot's changes, and which may come again at the same place in the log.
type undecodable struct{ error }

func (e undecodable) Unwrap() error { return e.error }

// InTable is an error of a query for a table's rows.
type InTable struct {
	Cause error
	Name  string
}

func (e InTable) Error() string { return e.Cause.Error() }
func (e InTable) Unwrap() error { return e.Cause }

// StopsJob reports whether an error is a gapError, or comes from NeedsUser.
func StopsJob(err error) bool {
	return errors.As(err, new(*gapError)) || errors.Is(err, source.ErrNeedsRepair)
}

// Error codes of PostgreSQL.
const (
	duplicateObject = "42710"
	uniqueViolation = "23505"
	limitExceeded   = "53400"
	invalidBytes    = "22021"
	untranslatable  = "22P05"
)

// mayLast reports whether the same request would probably fail again, although the database is available.
func mayLast(err error) bool {
	if errors.As(err, new(*pgproto3.ExceededMaxBodyLenErr)) {
		return true
	}
	return errors.As(err, new(*pgconn.PgError)) && !pgquery.HasCode(err, "08", "25", "28", "3D", "40", "53", "55", "57")
}

// Explain describes an error of the database without quoting any row. It reports whether the error needs the user's attention.
func (c *Config) Explain(err error) (text string, lasting bool) {
	cause, lasting := postgres.CauseOf(err)
	server, _ := errors.AsType[*pgconn.PgError](err)
	switch {
	case pgquery.HasCode(err, pgquery.NoPrivilege):
		cause = server.Message
	case pgquery.HasCode(err, invalidBytes, untranslatable): // the message has only the bytes of one character
		cause = "a value cannot be converted to UTF-8: " + server.Message
	}
	place := c.Database.Place()
	if table, ok := errors.AsType[InTable](err); ok {
		place = "the table " + table.Name + " in " + place
	} else if errors.As(err, new(undecodable)) {
		place = "a change of " + strings.Join(c.Spec.Topics, " or ") + " from the WAL of " + place
	}
	if errors.As(err, new(*publish.Problem)) { // a secret or a certificate is missing
		lasting = true
	}
	return fmt.Sprintf("cannot read %s: %s", place, cause), lasting
}

// `refusal` converts an error of the set-up check. Discovery is retried after any error that is not permanent.
func (c *Config) refusal(err error) error {
	if StopsJob(err) {
		return fmt.Errorf("%w: %v", source.ErrPermanent, err.Error())
	}
	text, lasting := c.Explain(err)
	if lasting {
		return fmt.Errorf("%w: %s", source.ErrPermanent, text)
	}
	return errors.New(text)
}

// refusedLogin returns the source's login if the error means that this login is refused or lacks a secret, and otherwise nil.
func (c *Config) refusedLogin(err error) *connector.Access {
	_, lasting := c.Explain(err)
	if !lasting || !errors.As(err, new(*pgconn.ConnectError)) && !errors.As(err, new(*publish.Problem)) {
		return nil
	}
	return &connector.Access{
		Job: c.Spec.Owner.JobName, Connector: c.Spec.Connector, What: "log in to " + c.Database.Place(), Properties: c.Spec.Properties,
	}
}
