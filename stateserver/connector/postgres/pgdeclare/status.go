package pgdeclare

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// IsAwaited is the SQL condition that a session of this database is in holdfast.wait.
const IsAwaited = `EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND classid = 1752132708 AND objid = 2002872692 AND objsubid = 2
	AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`

// Status is what the job says about a view. It counts only while the view has this Version and Token.
type Status struct {
	ID      string `json:"id"`
	Version string `json:"version"`
	Token   string `json:"token"`
	// Build names the view's row in holdfast_progress, or is empty.
	Build string `json:"build,omitempty"`
	Mode  string `json:"mode,omitempty"`
	// Reason says why the view is recomputed.
	Reason string `json:"reason,omitempty"`
	State  string `json:"state,omitempty"`
	// Error may quote values, so only the view's owner sees it.
	Error string `json:"error,omitempty"`
	// Follows has the IDs of the inputs that are not inlined.
	Follows []string `json:"follows,omitempty"`
	// Behind is the time of the oldest change that the view may lack, or zero if the view has the lag of the job.
	Behind time.Time `json:"behind,omitzero"`
}

// Report replaces all reports, and writes only the differences. It also drops the definitions of reported views whose tables are gone.
// Its transaction commits asynchronously.
func Report(ctx context.Context, pg *pgconn.PgConn, all []Status) error {
	storable := slices.Clone(all)
	for i, s := range all {
		storable[i].Error = strings.ReplaceAll(s.Error, "\x00", "?")
		storable[i].Reason = strings.ReplaceAll(s.Reason, "\x00", "?")
	}
	return pg.ExecParams(ctx, "SELECT holdfast.report($1::json)", pgquery.Parameters(pgquery.JSONArray(storable)), nil, nil, nil).Read().Err
}
