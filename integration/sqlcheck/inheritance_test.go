//go:build full

package sqlcheck_test

import "testing"

// Rule Q53. The table mixed has two parents, and its columns in another order.
func TestInheritance_EqualsPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	d.reset(`CREATE TABLE base (id int PRIMARY KEY, s text);
		CREATE TABLE one (n int, PRIMARY KEY (id)) INHERITS (base); CREATE TABLE two () INHERITS (base);
		CREATE TABLE mixed (n int, s text, id int PRIMARY KEY); ALTER TABLE mixed INHERIT one, INHERIT two`, "base", "one", "two", "mixed")
	var all []*comparison
	for i, query := range []string{
		"TABLE base", "TABLE ONLY base", "TABLE one", "SELECT s, count(*) FROM two GROUP BY 1", "SELECT id, b.s FROM ONLY one JOIN base b USING (id)",
	} {
		all = append(all, d.compare(uint64(i), asView(query), query))
	}
	d.follow("inheritance", all, []string{
		"INSERT INTO base VALUES (1, 'a'); INSERT INTO one VALUES (1, 'a', 5), (2, 'b', 6); INSERT INTO two VALUES (1, 'c'); INSERT INTO mixed VALUES (7, 'c', 2)",
		"UPDATE base SET s = 'c' WHERE id = 1", "DELETE FROM ONLY one WHERE id = 2", "TRUNCATE two", "DELETE FROM base",
	})
}
