//go:build full

package operating

import (
	"fmt"
	"slices"
	"strings"
)

// These need a stored table, further columns, duplicates, the database's functions, another view, or recomputation.
var extraQueries = []string{
	"SELECT max(id) FROM orders",
	"SELECT customer FROM orders",
	"SELECT c.name, c.country, o.id, o.state FROM customers c LEFT JOIN orders o ON o.customer = c.id",
	"SELECT id, to_tsvector('english', name) AS words FROM customers",
	"SELECT count(*), max(id) FROM names",
	"WITH RECURSIVE r (n) AS (SELECT max(id) FROM orders UNION ALL SELECT n / 2 FROM r WHERE n > 0) SELECT n FROM r",
}

func (h *history) newView() view {
	h.lastID++
	return view{fmt.Sprintf(pick(h, "extra_%d", `"It's; a.b %d"`), h.lastID), pick(h, extraQueries...)}
}

// These work whether or not Holdfast runs.
var changes = []step{
	{"create a view", func(h *history) {
		v := h.newView()
		h.exec(v.create(pick(h, "with_data => true", "with_data => false")))
		h.views = append(h.views, v)
	}},
	{"replace a view", func(h *history) {
		for range 1 + h.random.IntN(2) {
			h.views[0].query = strings.Replace(pick(h, h.views[0].query, pick(h, revenueQueries...)), "o.parts", pick(h, "o.parts", "o.parts * 2"), 1)
			h.exec(h.views[0].create("replace => true", pick(h, "with_data => true", "with_data => false")))
			h.write()
		}
	}},
	{"refresh a view", func(h *history) {
		v := pick(h, h.views[:2]...)
		h.write()
		h.exec(call("refresh_view", v.name))
		if err := compare(h.app, v); err != nil {
			h.t.Fatalf("after a refresh, %v", err)
		}
	}},
	{"adopt a view", func(h *history) {
		v := h.newView()
		h.exec(scriptOf(v))
		h.write()
		h.exec(call("adopt_view", v.name))
		h.views = append(h.views, v)
	}},
	{"restore a view and adopt it", func(h *history) {
		h.exec(call("restore_view", "revenue"))
		h.write()
		h.exec("REFRESH MATERIALIZED VIEW revenue")
		h.expectEqual(h.app, h.views[0])
		h.exec(call("adopt_view", "revenue"))
	}},
	{"drop a view", func(h *history) {
		if len(h.views) == 2 {
			h.exec(call("drop_view", "revenue") + h.views[0].create())
			return
		}
		h.exec(call("drop_view", h.views[2].name))
		h.views = slices.Delete(h.views, 2, 3)
	}},
}

var declarations = append([]step{
	{"roll a migration back", (*history).rollBack},
	{"create a view with a mistyped query", func(h *history) {
		if _, err := h.app.query(view{pick(h, "revenue", "other"), "SELECT cnets FROM orders"}.create("replace => true")); !strings.Contains(fmt.Sprint(err), "cnets") {
			h.t.Fatalf("got %v, want PostgreSQL's error about the column", err)
		}
	}},
	{"drop and create all views", func(h *history) {
		h.undeclareAll()
		h.declareAll()
	}},
}, changes...)

// rollBack also checks that an open migration does not stop the views that it leaves alone.
func (h *history) rollBack() {
	const relations = "SELECT concat_ws(' ', oid, relname, relkind, relnatts) FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relname !~ '^holdfast_' ORDER BY 1"
	migrator, before := h.open("app", "shop"), h.exec(relations)
	h.must(migrator, "BEGIN;"+pick(h, h.newView().create(), view{"revenue", pick(h, revenueQueries...)}.create("replace => true"),
		call("refresh_view", "revenue"), call("restore_view", "revenue"), call("drop_view", "revenue")))
	h.write()
	h.expectWait(h.app, h.views[1])
	h.must(migrator, "ROLLBACK")
	migrator.close()
	if after := h.exec(relations); after != before {
		h.t.Fatalf("a migration that was rolled back has changed the relations from\n%s\nto\n%s", before, after)
	}
}

// renaming returns a step that renames something, which the views must follow, and then renames it back. In `statement`, the two %s are
// the names. In the text of a view, they follow `prefix`.
func renaming(what, statement, prefix, from, to string) step {
	return step{"rename " + what, func(h *history) {
		h.write()
		h.exec(fmt.Sprintf(statement, from, to))
		h.exec("UPDATE customers SET country = country || 'x', name = name || 'x' WHERE id = 1")
		renamed := strings.NewReplacer(prefix+from, prefix+to)
		for _, v := range h.views {
			h.expectWait(h.app, view{renamed.Replace(v.name), renamed.Replace(v.query)})
		}
		h.exec(fmt.Sprintf(statement, to, from) + "; UPDATE customers SET country = 'de' WHERE id = 1")
	}}
}

var servedMigrations = append([]step{
	renaming("a column", "ALTER TABLE orders RENAME %s TO %s", "o.", "cents", "amount"),
	renaming("a table", "ALTER TABLE %s RENAME TO %s", "", "orders", "sales"),
	renaming("a label", "ALTER TYPE state RENAME VALUE '%s' TO '%s'", "", "paid", "done"),
	renaming("a view", "ALTER TABLE %s RENAME TO %s", "", "revenue", "income"),
	{"change a type under a view", func(h *history) {
		change := "ALTER TABLE orders ALTER cents TYPE " + pick(h, "bigint;", "numeric(12, 2);")
		if _, err := h.app.query(change); err == nil {
			h.t.Fatal("PostgreSQL has changed the type of a column that a view reads")
		}
		h.exec(call("drop_view", "revenue") + change + h.views[0].create())
	}},
}, compatible...)
