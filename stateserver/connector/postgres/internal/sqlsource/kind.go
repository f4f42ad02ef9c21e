package sqlsource

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// This is the only file of the source that asks whether a job is served, and whether its views are independent.

// choices has what depends on the kind of job.
type choices struct {
	// proxyRole returns the role as which the rows of a table are read, or "" for the job's user.
	proxyRole func(*capture.Table) string
	// restAfter is how long the log must stand still before the source asks the database less often.
	restAfter time.Duration
	// triesLogin is set if the planner may open connections on trial.
	triesLogin bool
	// ownPublication returns the end of a message that advises a publication of the user, or "" if the job cannot have one.
	// maintainToo says how Holdfast takes over a materialized view of PostgreSQL.
	ownPublication func(table string) string
	maintainToo    string

	// `hold` converts an error of one relation into the cause that holds its readers. Without a cause, the error stops the job.
	hold func(error) cause.Cause
	// checkPremises runs a check of the premises, and decides whom a failure concerns.
	checkPremises func(*consumer, func(premises) error) error
	// defersChecks is set if the premises need no check while the source connects, because none could stop the job.
	defersChecks bool
	viewLocks    lockPatience
}

const never = 100 * 365 * 24 * time.Hour

// choose sets the choices, and the policy of the reader.
func (c *rules) choose() {
	plan := c.Spec.SQL.GetSource()
	c.Policy = capture.Policy{
		Parameters: map[string]string{"IntervalStyle": "postgres"}, RowsMode: capture.ReadOnly,
		Probed: true, Prepares: true, Heals: true, TakesWideRows: true, Prunes: true, Separate: plan.GetSeparate(),
		Temporary: c.Spec.Temporary, Streams: !c.Spec.Temporary, // a streamed change ends its connection
	}
	c.choices = choices{
		proxyRole: func(*capture.Table) string { return "" }, restAfter: never, triesLogin: true,
		ownPublication: advisePublication, maintainToo: "adding its definition to the script",
		hold: func(error) cause.Cause { return cause.Cause{} }, checkPremises: (*consumer).checkTogether, viewLocks: lockPatience{wait: capture.GivingWay},
	}
	if plan.GetIndependent() {
		c.hold = misfit.CauseOf
		c.checkPremises = (*consumer).checkApart
		c.defersChecks = true
		c.viewLocks = lockPatience{wait: "SET LOCAL lock_timeout = '2ms'; ", halves: true} // the other views wait meanwhile
	}
	if c.Spec.Serves {
		c.chooseServing()
	}
}

// chooseServing sets the choices of a job whose views any user of the database may declare, and which is idle most of the time.
func (c *rules) chooseServing() {
	c.Parameters["search_path"] = pgdeclare.SafePath
	c.RowsMode = "READ WRITE" // a proxy is a temporary function
	c.proxyRole = func(t *capture.Table) string { return t.LesserOwner }
	c.restAfter = c.Catalog
	c.triesLogin = false
	c.ownPublication = func(string) string { return "" }
	c.maintainToo = "calling holdfast.adopt_view"
}

func advisePublication(table string) string {
	return "; or have the owner run: CREATE PUBLICATION NAME FOR TABLE " + table + " WITH (publish_via_partition_root = true); " +
		`and give CREATE SERVER the option "publication.name"`
}
