//go:build full

package soak

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const (
	servedJob = "served"

	schema = `CREATE TABLE customers (id int PRIMARY KEY, country int);
		CREATE TABLE orders (id int PRIMARY KEY, customer int, cents int);
		CREATE TABLE discounts (customer int PRIMARY KEY, percent int);
		INSERT INTO customers SELECT i, i % 7 FROM generate_series(0, 49) i;
		INSERT INTO orders SELECT i, i % 50, i FROM generate_series(0, 999) i;
		INSERT INTO discounts SELECT i, i FROM generate_series(0, 49) i`

	// passingQuery takes a number. It is the only view that reads `discounts`, so that table comes and goes too.
	passingQuery = "SELECT customer, sum(cents * percent + %d) FROM orders JOIN discounts USING (customer) GROUP BY 1"
)

var lastingViews = []struct{ name, mode, query string }{
	{"revenue", "incremental", `SELECT country, count(*), sum(cents), max(cents), count(DISTINCT customer) AS buyers
		FROM orders LEFT JOIN customers c ON c.id = customer GROUP BY 1`},
	{"medians", "recomputed", "SELECT customer, percentile_disc(0.5) WITHIN GROUP (ORDER BY cents) FROM orders GROUP BY 1"},
}

// database has tables that keep changing, and served views.
type database struct {
	*rig
	name string
	// The embedded session is the application's, and `admin` is a superuser's.
	*session
	admin *session
	// The load holds `writing` during each transaction.
	writing sync.Mutex
}

func (r *rig) newDatabase(name string) *database {
	d := &database{rig: r, name: name}
	d.session = d.open("app")
	d.admin = d.open("postgres")
	d.must(schema)
	writer, random := d.open("app"), rand.New(rand.NewPCG(harness.Seed(), 1))
	repeat(r.t, 2*time.Second, func() {
		d.writing.Lock()
		defer d.writing.Unlock()
		_, _ = writer.query(transaction(random)) // the server may be down; lockView fails if nothing is written
	})
	return d
}

func transaction(r *rand.Rand) string {
	return fmt.Sprintf(`INSERT INTO orders SELECT %d + i, (%d + i) %% 50, %d + i FROM generate_series(0, 9) i
			ON CONFLICT (id) DO UPDATE SET customer = excluded.customer, cents = excluded.cents;
		DELETE FROM orders WHERE id = %d;
		UPDATE customers SET country = %d WHERE id = %d;
		UPDATE discounts SET percent = %d WHERE customer = %d`,
		r.IntN(991), r.IntN(50), r.IntN(10_000), r.IntN(1000), r.IntN(7), r.IntN(50), r.IntN(100), r.IntN(50))
}

func (d *database) url(user string) string {
	return "postgres://" + user + "@" + d.postgres.Address + "/" + d.name
}

func (d *database) open(user string) *session {
	s := &session{url: d.url(user)}
	d.t.Cleanup(s.close)
	return s
}

// must repeats a transaction until it succeeds, because a session learns only by an error that its server was killed.
func (d *database) must(sql string) {
	d.t.Helper()
	d.until(sql, func() error {
		_, err := d.query(sql)
		return err
	})
}

func (d *database) declareViews() {
	for _, v := range lastingViews {
		d.must(fmt.Sprintf("SELECT holdfast.create_view('%s', $$%s$$, mode => '%s')", v.name, v.query, v.mode))
	}
}

// The passing view has another name in each period, so whatever is kept by its name piles up.
func passingView(period int) string { return fmt.Sprint("passing_", period) }

func (d *database) createPassingView(period int) goal {
	d.must(fmt.Sprintf("SELECT holdfast.create_view('%s', $$%s$$)", passingView(period), fmt.Sprintf(passingQuery, 0)))
	return d.equalsQuery(passingView(period), fmt.Sprintf(passingQuery, 0))
}

func (d *database) replacePassingView(period int) goal {
	query := fmt.Sprintf(passingQuery, period)
	d.must(fmt.Sprintf("SELECT holdfast.create_view('%s', $$%s$$, replace => true, with_data => false)", passingView(period), query))
	return d.equalsQuery(passingView(period), query)
}

func (d *database) dropPassingView(period int) goal {
	d.must(fmt.Sprintf("SELECT holdfast.drop_view('%s')", passingView(period)))
	return func() error {
		return d.expectNone("SELECT pubname FROM pg_publication_tables WHERE tablename = 'discounts'")
	}
}

// lockView holds a lock until changes of the view wait in holdfast_backlog.
func (d *database) lockView() {
	holder := &session{url: d.url("app")}
	defer holder.close()
	_, err := holder.query("BEGIN; LOCK revenue IN SHARE MODE")
	require.NoError(d.t, err)
	d.until("a backlog", func() error { return d.expectNone("SELECT 'none' WHERE NOT EXISTS (TABLE holdfast.holdfast_backlog)") })
}

func (d *database) awaitViews() error {
	var errs []error
	for _, v := range lastingViews {
		errs = append(errs, d.await(v.name))
	}
	return errors.Join(errs...)
}

func (d *database) await(view string) error {
	_, err := d.query(fmt.Sprintf("SELECT holdfast.wait('%s', '10 s')", view))
	return err
}

// equalsQuery holds the load back while it compares a view with PostgreSQL's answer. A difference after `wait` is final.
func (d *database) equalsQuery(view, query string) goal {
	isEqual := false
	return func() error {
		if isEqual {
			return nil
		}
		if err := d.expectNone(fmt.Sprintf("SELECT state, error FROM holdfast.views WHERE name = '%s' AND state <> 'current'", view)); err != nil {
			return err
		}
		d.writing.Lock()
		defer d.writing.Unlock()
		if err := d.await(view); err != nil {
			return err
		}
		differences, err := d.query(fmt.Sprintf("(TABLE %s EXCEPT ALL %s) UNION ALL (%[2]s EXCEPT ALL TABLE %[1]s)", view, query))
		if len(differences) > 0 {
			d.t.Fatalf("the view %s of %s differs from its query in %s", view, d.name, differences)
		}
		isEqual = err == nil
		return err
	}
}

func (d *database) compareViews() {
	for _, v := range lastingViews {
		d.until(v.name+" to equal its query", d.equalsQuery(v.name, v.query))
	}
}

// serveCommand is `holdfast sql serve --local`.
type serveCommand struct {
	*harness.Process
	// `dir` has the files of the private node, whose first process was `node`.
	dir  string
	node nodeProcess
}

func (r *rig) startServeCommand(d *database) *serveCommand {
	home := filepath.Join(r.cluster.Dir(), "command")
	require.NoError(r.t, os.Mkdir(home, 0o700))
	c := &serveCommand{dir: filepath.Join(home, ".holdfast", "local-sql-"+servedJob)}
	c.Process = r.spawn("command", harness.Command{
		Path: harness.Binary(r.t, "holdfast"), Args: []string{"sql", "serve", "--local", "--name", servedJob, "--database", d.url("app")},
		Env: []string{pprofIsOn, "PGPASSWORD=" + postgrestest.Password, "XDG_CONFIG_HOME=" + home}, Dir: home,
	})
	d.must("TABLE holdfast.views")
	c.node = r.findNode(filepath.Join(c.dir, "n1"))
	return c
}
