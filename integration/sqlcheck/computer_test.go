//go:build full

package sqlcheck_test

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcompute"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const english, icu = postgrestest.English, postgrestest.ICU

// computer is the part of a database that answers delegated calls. It remembers names and types until the next reset.
type computer struct {
	catalog.Computer
	pool       *pgcompute.Pool
	everything bool
	names      map[string]func() ([]catalog.Object, string, error)
	types      map[string]*planv1.Type
	// `sent` counts the rows of all batches, and `skipped` the generated queries that were refused.
	sent, skipped int
}

type computingCatalog struct {
	cachedCatalog
	*computer
}

func (c *computer) Objects(ctx context.Context, name *planv1.Definition) ([]catalog.Object, string, error) {
	key := name.String()
	if c.names[key] == nil {
		objects, digest, err := c.Computer.Objects(ctx, name)
		c.names[key] = func() ([]catalog.Object, string, error) { return objects, digest, err }
	}
	return c.names[key]()
}

func (c *computer) TypeOf(ctx context.Context, call *planv1.DelegatedCall) (_ *planv1.Type, err error) {
	key := pgcompute.Statement(call)
	if c.types[key] == nil {
		c.types[key], err = c.Computer.TypeOf(ctx, call)
	}
	return proto.CloneOf(c.types[key]), err
}

// startComputing starts a database that computes. Its user may create any extension.
func startComputing(t testing.TB, locale string) *database {
	server := startServer(t)
	server.UseLocale(locale)
	server.Query(t, "RESET ROLE; ALTER ROLE app SUPERUSER")
	d := openDatabase(t, server.URL())
	d.computer = &computer{
		Computer: d.catalog.Database.(catalog.Computer), names: map[string]func() ([]catalog.Object, string, error){},
		types: map[string]*planv1.Type{}, pool: pgcompute.NewPool(t.Context(), &connector.Env{}, await.Patience()),
	}
	return d
}

func (d *database) compute(b *catalog.Batch) error {
	d.computer.sent += len(b.Rows)
	return d.computer.pool.Compute(d.t.Context(), b)
}

func (c *comparison) delegates() bool {
	return slices.ContainsFunc(c.plan.GetOperators(), func(o *planv1.Operator) bool { return o.GetDelegate() != nil })
}

// undelegable matches the refusals of generated queries that only the database could recompute.
var undelegable = regexp.MustCompile(`only the database|ordering text by the collation`)

// delegable returns the first of some generated queries that is not refused for such a cause.
func (d *database) delegable(g *sqlcheck.Generator) (query string) {
	for range 20 {
		query = g.Query()
		_, err := d.compile(asView(query))
		if r, ok := errors.AsType[*refusal.Error](err); !ok || r.Code != "54001" && !undelegable.MatchString(r.Message) {
			break
		}
		d.computer.skipped++
	}
	return query
}
