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

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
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
		r := plan.Request{Text: job.Script, Database: login, Catalog: openDatabase{db: db}, FormerEdition: released.hasFormerEdition()}
		switch script, err := compileFitting(t.Context(), r, released.fitting()); {
		case err != nil:
			t.Errorf("%s is refused: %v", job.Script, err)
		case !continues(script.Plan, released.plan):
			t.Errorf("%s has the plan\n%v\nwant\n%v", job.Script, stateful(script.Plan), stateful(released.plan))
		}
		r.Text = strings.Replace(job.Script, "agg(DISTINCT ", "agg(", 1)
		if r.Text == job.Script {
			continue
		}
		if script, err := compileFitting(t.Context(), r, released.fitting()); err == nil && continues(script.Plan, released.plan) {
			t.Errorf("%s continues the state of a list with DISTINCT", r.Text)
		}
	}
}
