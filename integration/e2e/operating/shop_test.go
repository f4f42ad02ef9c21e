//go:build full

package operating

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// No step deletes the first three customers, or the first order.
const shop = `CREATE TYPE state AS ENUM ('new', 'paid');
CREATE TABLE customers (id int PRIMARY KEY, name text, country varchar(20) NOT NULL);
CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL, cents int NOT NULL, parts int NOT NULL DEFAULT 1, state state NOT NULL DEFAULT 'paid');
CREATE TABLE regions (customer int PRIMARY KEY);
CREATE VIEW served AS TABLE regions;
INSERT INTO customers VALUES (1, 'Ada', 'de'), (2, 'Bo', 'fr'), (3, 'Cy', 'pe');
INSERT INTO regions SELECT id FROM customers;
INSERT INTO orders SELECT i, 1 + (i - 1) % 3, i FROM generate_series(1, 30) i`

// The table `notes` refers to a view, so it loses a row that Holdfast deletes and inserts again.
const notes = "CREATE TABLE notes (customer int REFERENCES names ON DELETE CASCADE); INSERT INTO notes VALUES (1), (2), (3)"

const paidOrders = " FROM orders o JOIN customers c ON c.id = o.customer JOIN served s ON s.customer = c.id WHERE o.state = 'paid'"

// These differ in their columns, types and keys.
var revenueQueries = []string{
	"SELECT c.country, sum(o.cents / o.parts) AS cents" + paidOrders + " GROUP BY 1",
	"SELECT c.country, count(*) AS n, sum(o.cents / o.parts) AS cents" + paidOrders + " GROUP BY 1",
	"SELECT upper(c.country) AS country, sum(o.cents / o.parts)::numeric AS cents" + paidOrders + " GROUP BY 1",
	"SELECT o.id, c.country, o.cents / o.parts AS cents" + paidOrders,
	"SELECT c.country, o.cents / o.parts AS cents" + paidOrders,
}

type view struct{ name, query string }

func scriptOf(views ...view) (script string) {
	for _, v := range views {
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS %s;\n", v.name, v.query)
	}
	return script
}

// write changes every view.
func (h *history) write() {
	h.lastID++
	h.exec(fmt.Sprintf(`UPDATE orders SET cents = %d WHERE id = 1; INSERT INTO orders (id, customer, cents) VALUES (%[1]d, %d, %d);
		DELETE FROM orders WHERE id = %d; DELETE FROM customers WHERE id > 3; INSERT INTO customers VALUES (%[1]d, 'Di', 'se')`,
		h.lastID, 1+h.random.IntN(3), h.random.IntN(20), 2+h.random.IntN(29)))
}

// session is a connection that comes back after the server has ended it.
type session struct {
	url string
	pg  *pgconn.PgConn
}

func (h *history) urlOf(user, database string) string {
	return fmt.Sprintf("postgres://%s@%s/%s", user, h.db.Address, database)
}

func (h *history) open(user, database string) *session {
	s := &session{url: h.urlOf(user, database) + "?sslmode=disable&password=" + postgrestest.Password}
	h.t.Cleanup(s.close)
	return s
}

func (s *session) close() {
	if s.pg != nil {
		s.pg.Close(context.Background())
	}
}

// query runs statements in one transaction, and returns the first column of the last one, with a line for each row.
func (s *session) query(sql string) (_ string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience())
	defer cancel()
	if s.pg == nil || s.pg.Ping(ctx) != nil {
		s.close()
		if s.pg, err = pgconn.Connect(ctx, s.url); err != nil {
			return "", err
		}
	}
	results, err := s.pg.Exec(ctx, sql).ReadAll()
	if err != nil {
		return "", err
	}
	var lines []string
	for _, row := range results[len(results)-1].Rows {
		lines = append(lines, string(row[0]))
	}
	return strings.Join(lines, "\n"), nil
}

func (h *history) must(s *session, sql string) string {
	h.t.Helper()
	answer, err := s.query(sql)
	if err != nil {
		h.t.Fatalf("%s: %v", sql, err)
	}
	return answer
}

// exec runs statements of the application, which must neither fail nor hang.
func (h *history) exec(sql string) string {
	h.t.Helper()
	return h.must(h.app, sql)
}
