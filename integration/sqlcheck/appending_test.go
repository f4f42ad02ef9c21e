//go:build full

package sqlcheck_test

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Operators keep less if the planner has proved that their input only appends. Here the job reads each table as files of JSON.
func TestAppending_EqualsPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	for n := range max(1, *queryCount/queriesPerSchema/3) {
		seed := *firstSeed + n
		g := sqlcheck.NewAppending(seed)
		g.Subqueries = seed%2 == 0
		g.Windows = seed%3 == 0
		d.reset(g.Schema(), g.Tables()...)
		var views string
		for _, name := range g.Tables() {
			views += fmt.Sprintf(`CREATE VIEW %s AS SELECT * FROM read_json('/%[1]s', "source.monitor-interval" => '1 s');`, name)
		}
		var all []*comparison
		for i := range uint64(queriesPerSchema) {
			query := d.withinLimits(g)
			all = append(all, d.compare(seed*queriesPerSchema+i, views+asView(query), query))
		}
		d.follow(fmt.Sprint("-sql.seed=", seed), all, transactions(g))
	}
}

func (d *database) FileColumns(ctx context.Context, files *planv1.Connector) ([]*planv1.Column, error) {
	table, err := d.catalog.Table(ctx, "", filepath.Base(files.Topics[0]))
	if err != nil {
		return nil, err
	}
	return table.Columns, nil
}

func (c *comparison) feedFiles(changes []change) error {
	for _, change := range changes {
		for i, op := range c.plan.Operators {
			if relations := op.GetSource().GetRelations(); len(relations) > 0 && relations[0].Name == change.table {
				if err := c.job.Feed(i, nil, c.asJSON(change.row, relations[0].Columns)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (c *comparison) asJSON(row map[string][]byte, columns []*planv1.Column) []byte {
	object := map[string]any{}
	for _, column := range columns {
		switch text := row[column.Name]; {
		case text == nil:
		case value.IsDocument(column.Type):
			object[column.Name] = json.RawMessage(text)
		case column.Type.Kind == planv1.Kind_KIND_BYTEA:
			decoded, err := hex.DecodeString(strings.TrimPrefix(string(text), `\x`))
			require.NoError(c.t, err)
			object[column.Name] = decoded
		default:
			object[column.Name] = string(text)
		}
	}
	encoded, err := json.Marshal(object)
	require.NoError(c.t, err)
	return encoded
}
