//go:build full

package operating

import (
	"fmt"
	"strings"
)

// migration returns a step that runs one of some transactions. In them, # stands for a number that grows.
func migration(name string, choices ...string) step {
	return step{name, func(h *history) {
		h.lastID++
		h.exec(strings.ReplaceAll(pick(h, choices...), "#", fmt.Sprint(h.lastID)))
	}}
}

// mistake returns a step that stops the views until a second statement runs. Without one, the status must recommend it.
func mistake(name, statement, cause, remedy string) step {
	return step{name, func(h *history) {
		h.must(h.admin, statement)
		said := h.expectCause(cause)
		if h.random.IntN(4) == 0 {
			h.take(step{"kill the database meanwhile", (*history).killDatabase})
			said = h.expectCause(cause)
		}
		if remedy == "" {
			h.follow(said)
		} else {
			h.must(h.admin, remedy)
		}
	}}
}

// PostgreSQL allows these under a materialized view.
var compatible = []step{
	migration("drop or set NOT NULL", "ALTER TABLE orders ALTER cents DROP NOT NULL; UPDATE orders SET cents = NULL WHERE id % 7 = 0",
		"UPDATE orders SET cents = 1 WHERE cents IS NULL; ALTER TABLE orders ALTER cents SET NOT NULL"),
	migration("add a column or a label", "ALTER TABLE orders ADD unused_# int DEFAULT 1", "ALTER TYPE state ADD VALUE 'label #' BEFORE 'paid'"),
	migration("replace a plain view", "CREATE OR REPLACE VIEW served AS SELECT * FROM regions WHERE customer <> 2 + # % 3"),
	migration("truncate a table", "TRUNCATE orders; INSERT INTO orders (id, customer, cents) VALUES (1, 1, #)"),
}

// After these, the queries are still valid.
var harmless = append([]step{
	migration("widen a varchar", "ALTER TABLE customers ALTER country TYPE varchar(#); UPDATE customers SET country = repeat('x', #) WHERE id = 2"),
	migration("change the type of a key", "ALTER TABLE orders ALTER id TYPE bigint", "ALTER TABLE orders ALTER id TYPE int"),
	migration("change the type of a value", "ALTER TABLE orders ALTER cents TYPE bigint", "ALTER TABLE orders ALTER cents TYPE numeric(12, 2) USING cents * 1.5"),
	migration("replace a column", "ALTER TABLE orders DROP parts; ALTER TABLE orders ADD parts smallint NOT NULL DEFAULT 1; UPDATE orders SET parts = 2 WHERE id % 4 = 0"),
	migration("replace a table", `CREATE TABLE next (LIKE orders INCLUDING ALL); INSERT INTO next SELECT * FROM orders WHERE id % 9 > 0;
		DROP TABLE orders; ALTER TABLE next RENAME TO orders`),
}, compatible...)

var migrations = append([]step{
	mistake("rename a column", "ALTER TABLE orders RENAME cents TO amount", "cents", "ALTER TABLE orders RENAME amount TO cents"),
	mistake("rename a table", "ALTER TABLE orders RENAME TO sales", "orders", "ALTER TABLE sales RENAME TO orders"),
	mistake("rename a label", "ALTER TYPE state RENAME VALUE 'paid' TO 'done'", "paid", "ALTER TYPE state RENAME VALUE 'done' TO 'paid'"),
	mistake("drop a column and add it", "ALTER TABLE orders DROP parts", "parts", "ALTER TABLE orders ADD parts bigint DEFAULT 1"),
	mistake("divide by zero", "UPDATE orders SET parts = 0 WHERE id = 1", "division by zero", "UPDATE orders SET parts = 1"),
	{"rename a table under a view", func(h *history) {
		h.exec("ALTER TABLE regions RENAME TO areas")
		h.write()
		h.expectCurrent()
		h.exec("ALTER TABLE areas RENAME TO regions")
	}},
}, harmless...)

const endSessions = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"

var permissions = []step{
	mistake("revoke SELECT", "REVOKE SELECT ON orders FROM app", "GRANT SELECT", "GRANT SELECT ON orders TO app"),
	mistake("revoke REPLICATION", "BEGIN; ALTER ROLE app NOREPLICATION; COMMIT; "+endSessions, "REPLICATION", ""),
	mistake("revoke writing", "REVOKE INSERT ON names FROM app; INSERT INTO customers VALUES (5, 'Flo', 'it')", "GRANT", ""),
	mistake("force row security on a table", "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY", "row security",
		"ALTER TABLE orders DISABLE ROW LEVEL SECURITY"),
	{"force row security on a view", func(h *history) {
		h.write()
		h.expectCurrent()
		h.exec("ALTER TABLE names ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; DELETE FROM customers WHERE id > 3")
		h.follow(h.expectCause("row security"))
		h.expectCurrent()
		h.must(h.admin, "ALTER TABLE names DISABLE ROW LEVEL SECURITY; ALTER ROLE app NOBYPASSRLS")
	}},
}

var tampering = []step{
	{"write to a view", func(h *history) {
		_, _ = h.app.query(pick(h, "TRUNCATE revenue", "UPDATE names SET name = 'wrong'", "INSERT INTO names VALUES (0)")) // it may be refused or repaired
	}},
	migration("write to a view without triggers", "ALTER TABLE names DISABLE TRIGGER USER; UPDATE names SET name = 'wrong'; ALTER TABLE names ENABLE TRIGGER USER"),
	migration("rewrite a column of a view", "ALTER TABLE names ALTER name TYPE text USING 'wrong'", "ALTER TABLE names DROP name, ADD name text"),
	mistake("add a trigger to a view", `CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER skip BEFORE INSERT ON names FOR EACH ROW EXECUTE FUNCTION skip(); INSERT INTO customers VALUES (5, 'Flo', 'it')`,
		"trigger", "DROP FUNCTION skip CASCADE"),
	{"crash with an unlogged view", func(h *history) {
		h.exec("ALTER TABLE revenue SET UNLOGGED")
		h.killDatabase()
	}},
	{"rename a view", func(h *history) {
		h.exec("ALTER TABLE revenue RENAME TO income")
		h.write()
		h.expectEqual(h.admin, view{"income", h.views[0].query})
		h.exec("ALTER TABLE income RENAME TO revenue")
	}},
	{"drop the table of a view", func(h *history) {
		h.exec("DROP TABLE revenue")
		h.expectCause("command again")
		h.submit()
	}},
	{"lock a view", func(h *history) {
		holder := h.open("app", "shop")
		pid := h.must(holder, "BEGIN; LOCK revenue; SELECT pg_backend_pid()")
		h.write()
		h.expectCause("process " + pid)
		holder.close()
	}},
}
