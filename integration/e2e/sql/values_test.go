//go:build full

package sql

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/lists"
)

// extremes has texts for each type. A text that the server's version does not know is left out.
var extremes = map[string][]string{
	"bool": {"t", "f"}, "int2": {"-32768", "32767"}, "int4": {"-2147483648", "2147483647"}, "int8": {"-9223372036854775808", "9223372036854775807"},
	"float4":  {"NaN", "Infinity", "-Infinity", "-0", "3.4028235e38", "1e-45"},
	"float8":  {"NaN", "Infinity", "-Infinity", "-0", "1.7976931348623157e308", "5e-324"},
	"numeric": {"NaN", "Infinity", "-Infinity", "9e131071", "-1e-16383", "-9223372036854775808"}, "numeric(3, 1)": {"NaN", "-99.9"},
	"numeric(2, -3)": {"99000"}, "numeric(2, 5)": {"0.00099"}, "money": {"-92233720368547758.08", "92233720368547758.07"},
	"text": {"", "NULL", " {\"\\,}\n\t", "\x01\U0010ffff\ufffe"}, "varchar": {"", " "}, "varchar(2)": {"éé"}, "bpchar": {"", "a  "}, "char(3)": {"", "é"},
	`"char"`: {"", "a", `\377`}, "name": {"", strings.Repeat("n", 63)}, "bytea": {"", `\x00ff5c`},
	"uuid": {"00000000-0000-0000-0000-000000000000", "ffffffff-ffff-ffff-ffff-ffffffffffff"},
	"date": {"infinity", "-infinity", "4714-11-24 BC", "5874897-12-31", "0001-01-01 BC", "0001-02-29 BC"},
	"time": {"00:00", "24:00", "23:59:59.999999"}, "time(0)": {"23:59:59.9"}, "timetz": {"24:00-15:59:59", "00:00+15:59:59"},
	"timestamp":   {"infinity", "-infinity", "4714-11-24 00:00 BC", "294276-12-31 23:59:59.999999"},
	"timestamptz": {"infinity", "-infinity", "4714-11-24 00:00Z BC", "294276-12-31 23:59:59.999999Z", "1850-01-01 00:00Z"}, "timestamp(0)": {"294276-12-31 23:59:59"},
	"interval": {"infinity", "-infinity", "0", "178956970 years 7 mons", "-178956970 years -8 mons", "2147483647 days", "-2147483648 days",
		"9223372036854775807 us", "-9223372036854775807 us", "-1 mon +1 day -00:00:00.000001"},
	"interval year": {"infinity", "178956970 years"}, "interval minute to second(0)": {"-infinity", "-2562047788:00:54"},
	"json":     {"null", ` {"a": 1, "a": "\u0000\ud800"} `, "1e999999", strings.Repeat("[", 2000) + strings.Repeat("]", 2000)},
	"jsonb":    {"null", `{"": "\u0001\ud83d\ude00"}`, "[9e131071, -1e-16383]", strings.Repeat("[", 1000) + strings.Repeat("]", 1000)},
	"jsonpath": {`strict $.a[*] ? (@ > 1e100)`}, "xml": {"", "<a b='&lt;'/>text"}, "tsvector": {"", "'a b':16383A"}, "tsquery": {"", "!a <16384> b:*"},
	"bit": {"1"}, "varbit": {"", "0101"}, "inet": {"::/0", "255.255.255.255"}, "cidr": {"0.0.0.0/0"}, "macaddr": {"ff:ff:ff:ff:ff:ff"},
	"macaddr8": {"ff:ff:ff:ff:ff:ff:ff:ff"}, "point": {"(NaN,-Infinity)"}, "line": {"{1e308,1,0}"}, "lseg": {"[(0,0),(NaN,1)]"}, "box": {"(1,1),(Infinity,0)"},
	"path": {"[(0,0)]"}, "polygon": {"((0,0))"}, "circle": {"<(0,0),Infinity>"}, "oid": {"0", "4294967295"}, "xid": {"4294967295"},
	"xid8": {"18446744073709551615"}, "cid": {"4294967295"}, "tid": {"(4294967295,65535)"}, "pg_lsn": {"FFFFFFFF/FFFFFFFF"}, "pg_snapshot": {"1:9:2"},
	"txid_snapshot": {"1:9:2"}, "refcursor": {""}, "int2vector": {"", "-32768 1"}, "oidvector": {"", "1 2"},
	"int4range": {"empty", "(,)"}, "int8range": {"[-9223372036854775808,)"}, "numrange": {"[-Infinity,NaN]"}, "daterange": {"[-infinity,infinity]"},
	"tsrange": {"(,infinity]"}, "tstzrange": {"[-infinity,)"}, "int4multirange": {"{}", "{(,1),(2,)}"}, "int8multirange": {"{(,)}"},
	"nummultirange": {"{[1,NaN]}"}, "datemultirange": {"{[-infinity,)}"}, "tsmultirange": {"{(,)}"}, "tstzmultirange": {"{(,)}"},
	"int4[]": {"{}", "{NULL}", "[-2147483648:-2147483648]={1}", "[2147483646:2147483646]={1}", "{{{{{{1}}}}}}"},
	"mood":   {"", "NULL"}, "span": {"infinity", "-1 day"}, "pair": {"(,)", `("",1 day)`, "(a,infinity)"},
}

// sortable lists the types whose extremes are also keys and groups.
var sortable = []string{"int8", "float8", "numeric", "date", "time", "timestamp", "timestamptz", "interval", "uuid", "bytea"}

// unlistedTypes returns the built-in types that lack extremes. Holdfast refuses those that name an object.
const unlistedTypes = `SELECT string_agg(typname, ' ') FROM pg_type WHERE oid < 10000 AND typtype IN ('b', 'r', 'm') AND typarray <> 0
	AND typname !~ '^(reg|aclitem|gtsvector)' AND oid NOT IN (SELECT atttypid FROM pg_attribute WHERE attrelid = 'keyed'::regclass)`

func asTexts(query string) string { return "SELECT q::text FROM (" + query + ") q" }

// The values arrive in the initial snapshot, as new rows, as keys and as old rows.
func TestValues_ExtremesOfAllTypesAreRead(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	types := slices.Sorted(maps.Keys(extremes))
	column := func(typ string) string { return fmt.Sprint("c", slices.Index(types, typ)) }
	r.run("CREATE TYPE mood AS ENUM ('', 'NULL'); CREATE DOMAIN span AS interval; CREATE TYPE pair AS (a text, b interval)")
	r.run("CREATE TABLE keyed (id serial PRIMARY KEY, %s)", lists.Join(types, ", ", func(typ string) string {
		return fmt.Sprintf("%s %s, a%[1]s %[2]s[]", column(typ), typ)
	}))
	r.returns("", unlistedTypes)
	views := served{"all_keyed": "TABLE keyed", "all_bag": "TABLE bag"}
	for _, typ := range types {
		known := lists.Filter(extremes[typ], func(text string) bool {
			_, err := r.session.query(t.Context(), fmt.Sprintf("INSERT INTO keyed (%s, a%[1]s) VALUES ($v$%s$v$, ARRAY[$v$%[2]s$v$::%s])", column(typ), text, typ))
			return err == nil
		})
		if len(known) < len(extremes[typ]) {
			t.Logf("the server knows %d of the %d values of %s", len(known), len(extremes[typ]), typ)
		}
		if len(known) == 0 {
			t.Errorf("the server knows no value of %s", typ)
		}
	}
	tables := []string{"keyed", "bag"}
	r.run("CREATE TABLE bag AS TABLE keyed")
	for _, typ := range sortable {
		tables = append(tables, "by_"+typ)
		r.run("CREATE TABLE by_%s AS SELECT %s AS k, id FROM keyed WHERE length(%[2]s::text) < 100; ALTER TABLE by_%[1]s ADD PRIMARY KEY (k)", typ, column(typ))
		views["of_"+typ] = fmt.Sprintf("SELECT k, max(id), rank() OVER (ORDER BY k) FROM by_%s GROUP BY k", typ)
	}
	r.serve()
	r.declare(views)
	for _, change := range []string{"CREATE TABLE old_@ AS TABLE @", "UPDATE @ SET id = id + 1000", "DELETE FROM @", "INSERT INTO @ TABLE old_@"} {
		r.run("%s", lists.Join(tables, "; ", func(table string) string { return strings.ReplaceAll(change, "@", table) }))
		for name, query := range views {
			r.run("SELECT holdfast.wait('%s', '3 min')", name)
			r.returns("t", equal(asTexts("TABLE "+name), asTexts(query)))
		}
	}
	r.returns("", "SELECT string_agg(name || ': ' || reason, ', ') FROM holdfast.views WHERE mode <> 'incremental'")
}

// Rule Q175.
func TestValues_AnUnreadableOneFailsOnlyItsReaders(t *testing.T) {
	t.Parallel()
	const deep, long = "(repeat('[', 1100) || repeat(']', 1100))::jsonb", "repeat('x', 17 << 20)"
	r := newRigWith(t, harness.Options{Size: 1})
	r.run(`CREATE TABLE docs (id int PRIMARY KEY, doc jsonb, list jsonb[], note text, n int); CREATE TABLE named (k interval PRIMARY KEY, n int);
		CREATE TABLE bag (doc jsonb, note text, n int); CREATE TABLE huge (id int PRIMARY KEY, note text); CREATE TABLE vast (LIKE huge INCLUDING ALL);
		INSERT INTO docs VALUES (1, '1', '{1}', 'a', 0); INSERT INTO named VALUES ('1', 0); INSERT INTO bag VALUES ('1', 'a', 0)`)
	others := served{"numbers": "SELECT id, n FROM docs", "first_doc": "SELECT doc, n FROM docs WHERE id = 1", "bag_total": "SELECT sum(n) FROM bag",
		"named_total": "SELECT sum(n) FROM named", "huge_ids": "SELECT id FROM huge"}
	readers := served{"all_docs": "SELECT id, doc FROM docs", "lists": "SELECT id, cardinality(list) FROM docs", "notes": "SELECT sum(length(note)) FROM docs",
		"bag_docs": "SELECT doc FROM bag", "bag_notes": "SELECT max(length(note)) FROM bag"}
	key := "interval 'infinity'"
	if r.run("SELECT current_setting('server_version_num')::int < 170000") == "t" { // later versions write this value as infinity
		key = "interval '2147483647 mons 2147483647 days' + '9223372036854775807 us'"
		readers["names"] = "TABLE named"
	}
	spoil := func() {
		r.run("INSERT INTO docs VALUES (2, %[1]s, ARRAY[%[1]s], %[2]s, 0); INSERT INTO bag VALUES (%[1]s, %[2]s, 0); INSERT INTO named VALUES (%[3]s, 0)", deep, long, key)
	}
	spoil()
	r.run("INSERT INTO huge VALUES (1, repeat('x', 70 << 20)); INSERT INTO vast VALUES (1, repeat('x', 260 << 20))")
	r.serve()
	r.run(`SELECT holdfast.create_view('huge_notes', 'SELECT length(note) FROM huge', with_data => false),
		holdfast.create_view('vast_notes', 'SELECT length(note) FROM vast', with_data => false)`)
	r.declare(others)
	for name, query := range readers {
		r.run("SELECT holdfast.create_view('%s', $$%s$$, with_data => false)", name, query)
	}
	r.awaitView("huge_notes", "failed", "at most 16 MiB")
	r.awaitView("vast_notes", "failed", "shorten or delete that row")
	r.readOwnWrites(others)
	r.run("DELETE FROM huge; DELETE FROM vast")
	r.awaitView("vast_notes", "current", "")
	r.awaitView("huge_notes", "current", "")
	for round, repair := range []string{
		"DELETE FROM docs WHERE id = 2; DELETE FROM named WHERE k <> '1'; DELETE FROM bag WHERE doc <> '1'",
		"UPDATE docs SET doc = '2', list = NULL, note = 'b'; UPDATE named SET k = '2' WHERE k <> '1'; UPDATE bag SET doc = '2', note = 'b'",
	} {
		if round > 0 {
			spoil()
		}
		for name := range readers {
			r.awaitView(name, "failed", "correct or delete the rows")
		}
		r.awaitView("all_docs", "failed", `the column "doc" cannot be read: a jsonb may be nested at most 1000 deep, for the row (id)=(2) of docs`)
		r.awaitView("notes", "failed", "at most 16 MiB")
		if round > 0 {
			r.cluster.Restart(0)
		}
		r.run("UPDATE docs SET n = n + 1; UPDATE named SET n = n + 1; UPDATE bag SET n = n + 1")
		r.readOwnWrites(others)
		r.run("%s", repair)
		for name := range readers {
			r.awaitView(name, "current", "")
		}
		r.readOwnWrites(readers)
	}
	r.returns("0", "SELECT count(*) FROM holdfast.views WHERE mode <> 'incremental'")
}
