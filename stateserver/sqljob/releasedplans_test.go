//go:build full

package sqljob

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// openDatabase is a catalog with one real database.
type openDatabase struct {
	catalog.Catalog
	db *pgcatalog.Database
}

func (c openDatabase) Database(context.Context, map[string]string) (catalog.Database, error) {
	return c.db, nil
}

// Rule Q115. plans.jsonl has scripts with the plans that plan.Compile of release 0.4.0 gave them, for schema.sql and another login.
func TestReleasedPlans_ContinueWithAnotherLogin(t *testing.T) {
	schema, err := os.ReadFile("testdata/6708fdef/schema.sql")
	require.NoError(t, err)
	plans, err := os.ReadFile("testdata/6708fdef/plans.jsonl")
	require.NoError(t, err)
	server := postgrestest.StartLogical(t, "timezone=Europe/Berlin")
	server.Query(t, string(schema))
	t.Setenv("HOLDFAST_SECRET_PG", postgrestest.Password)
	login := map[string]string{"url": server.URL(), "password": "${env:HOLDFAST_SECRET_PG}"}
	db, err := pgcatalog.Open(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	defer db.Close()
	for line := range bytes.SplitSeq(bytes.TrimSpace(plans), []byte("\n")) {
		var job struct {
			Script string
			Plan   json.RawMessage
		}
		released := &stored{plan: &planv1.Plan{}}
		require.NoError(t, json.Unmarshal(line, &job))
		require.NoError(t, protojson.Unmarshal(job.Plan, released.plan))
		released.plan.Session = db.Info().Session // the server's version and locale depend on the machine
		storedplan.NameTopLayouts(released.plan)
		former := map[string]string{"url": "postgres://former@db/shop", "password": login["password"]}
		released.script = &holdfastv1.SqlScript{Digest: digestOf(&holdfastv1.SubmitSqlRequest{Text: job.Script, Database: former})}
		submit := func(text string) *stored {
			script, err := plan.Compile(t.Context(), plan.Request{Text: text, Database: login, Catalog: openDatabase{db: db}})
			require.NoError(t, err)
			next := &stored{plan: script.Plan}
			keepPlan(&holdfastv1.SubmitSqlRequest{Text: text, Database: login}, next, released)
			return next
		}
		next := submit(job.Script)
		if !continues(next.plan, released.plan) {
			t.Errorf("%s has the plan\n%v\nwant\n%v", job.Script, stateful(next.plan), stateful(released.plan))
		}
		if next.has(func(o *planv1.Operator) bool { return reachedBy(o).GetProperties()["url"] == former["url"] }) {
			t.Errorf("%s keeps its former login", job.Script)
		}
		if edited := strings.Replace(job.Script, "agg(DISTINCT ", "agg(", 1); edited != job.Script && continues(submit(edited).plan, released.plan) {
			t.Errorf("%s continues the state of a list with DISTINCT", edited)
		}
	}
}
