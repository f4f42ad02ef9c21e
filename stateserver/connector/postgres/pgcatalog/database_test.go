//go:build full

package pgcatalog

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func TestMain(m *testing.M) {
	if err := os.Setenv("HOLDFAST_SECRET_PG", postgrestest.Password); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

func open(t *testing.T, url string) catalog.Database {
	d, err := Open(t.Context(), map[string]string{"url": url, "password": "${env:HOLDFAST_SECRET_PG}"}, &connector.Env{})
	require.NoError(t, err)
	t.Cleanup(d.Close)
	return d
}

func table(t *testing.T, d catalog.Database, name string) *catalog.Table {
	t.Helper()
	found, err := d.Table(t.Context(), "", name)
	require.NoError(t, err)
	return found
}

func expectMessage(t *testing.T, got proto.Message, text string) {
	t.Helper()
	want := got.ProtoReflect().New().Interface()
	require.NoError(t, prototext.Unmarshal([]byte(text), want))
	if !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func expectIn(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want a text with %q", what, got, want)
	}
}

func TestDatabase(t *testing.T) {
	db := postgrestest.StartLogical(t)
	t.Run("Types", func(t *testing.T) { types(t, db) })
	t.Run("Pooler", func(t *testing.T) { pooler(t, db) })
	t.Run("Keys", func(t *testing.T) { keys(t, db) })
	t.Run("Unfollowable", func(t *testing.T) { unfollowable(t, db) })
	t.Run("Server", func(t *testing.T) { server(t, db) })
}

func types(t *testing.T, db *postgrestest.Server) {
	db.Query(t, `ALTER DATABASE shop SET TimeZone = 'Asia/Tokyo'; ALTER ROLE app SET DateStyle = 'SQL, DMY'; ALTER ROLE app SET bytea_output = escape;
		CREATE TYPE mood AS ENUM ('b', 'a'); CREATE DOMAIN code AS varchar(3) COLLATE "C" NOT NULL; CREATE DOMAIN subcode AS code;
		CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE "T" (id int PRIMARY KEY, c subcode, m mood, ms mood[], f text COLLATE folded, g int GENERATED ALWAYS AS (id + 1) STORED, r regclass);
		CREATE VIEW v AS SELECT date '2026-01-02' AS day FROM "T"`)
	d := open(t, db.URL())
	session := d.Info().Session
	session.ServerVersion = 0
	expectMessage(t, session, `time_zone: "Asia/Tokyo" date_style: "SQL, DMY" interval_style: "postgres" escapes_bytes: true
		collation {name: "default" provider: "c" collate: "C" ctype: "C"}`)
	found := table(t, d, "T")
	for i, want := range []string{
		`name: "id" not_null: true type {kind: KIND_INT4}`,
		`name: "c" type {kind: KIND_VARCHAR modifier: 7 collation {name: "C" provider: "c" collate: "C" ctype: "C"}}`,
		`name: "m" type {kind: KIND_ENUM name: "public.mood" labels: ["b", "a"]}`,
		`name: "ms" type {kind: KIND_ARRAY name: "public.mood[]" element {kind: KIND_ENUM name: "public.mood" labels: ["b", "a"]}}`,
		`name: "f" type {kind: KIND_TEXT collation {name: "folded" provider: "i" collate: "und-u-ks-level2" ctype: "und-u-ks-level2" nondeterministic: true}}`,
	} {
		expectMessage(t, found.Columns[i], want)
	}
	if db.Version(t) < 18 {
		expectIn(t, "generated", found.Generated["g"], "(id + 1)")
	}
	expectIn(t, "regclass", found.Unreadable["r"], "text changes")
	expectIn(t, "view", strings.Join(strings.Fields(table(t, d, "v").Definition), " "), `SELECT '2026-01-02'::date AS day FROM public."T"`)
	enum, err := d.Enum(t.Context(), "", "mood")
	require.NoError(t, err)
	expectMessage(t, enum, found.Columns[2].Type.String())
	if names, err := d.TableNames(t.Context(), ""); !slices.Equal(names, []string{"T", "v"}) || table(t, d, "t") != nil {
		t.Errorf("the names are %q, %v; want exactly T and v", names, err)
	}
}

func pooler(t *testing.T, db *postgrestest.Server) {
	d := open(t, db.URL())
	if other := open(t, db.StartPgBouncer()).Info(); other.Identity != d.Info().Identity || other.Schema != "public" {
		t.Errorf("through a pooler the database is %+v, want %+v", other, d.Info())
	}
}

func keys(t *testing.T, db *postgrestest.Server) {
	d := open(t, db.URL())
	generatedKey := "[] true"
	if db.Version(t) >= 18 {
		generatedKey = "[2] false"
	}
	for change, want := range map[string]string{
		"ADD PRIMARY KEY (b, a)":                                    "[1 0] false",
		"REPLICA IDENTITY DEFAULT":                                  "[] true",
		"REPLICA IDENTITY FULL":                                     "[] false",
		"REPLICA IDENTITY USING INDEX k_b_key":                      "[1] false",
		"ADD PRIMARY KEY (a), REPLICA IDENTITY USING INDEX k_b_key": "[1] false",
		"ADD PRIMARY KEY (a), REPLICA IDENTITY NOTHING":             "[] true",
		"ADD PRIMARY KEY (a) DEFERRABLE":                            "[] true",
		"ADD PRIMARY KEY (a) DEFERRABLE, REPLICA IDENTITY FULL":     "[] false",
		"ADD g int GENERATED ALWAYS AS (a) STORED PRIMARY KEY":      generatedKey,
	} {
		db.Query(t, "DROP TABLE IF EXISTS k; CREATE TABLE k (a int, b int NOT NULL UNIQUE); ALTER TABLE k "+change)
		if k := table(t, d, "k"); fmt.Sprint(k.Key, k.LacksIdentity)+k.Unfollowable != want {
			t.Errorf("%s: got %v %t %s, want %s", change, k.Key, k.LacksIdentity, k.Unfollowable, want)
		}
	}
}

func unfollowable(t *testing.T, db *postgrestest.Server) {
	db.Query(t, `CREATE UNLOGGED TABLE unlogged (id int PRIMARY KEY); CREATE MATERIALIZED VIEW stored AS SELECT 1;
		CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE UNLOGGED TABLE part PARTITION OF parted DEFAULT;
		CREATE TABLE policed (id int PRIMARY KEY); ALTER TABLE policed ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE VIEW filtered AS TABLE policed; CREATE TABLE loose (id int) PARTITION BY LIST (id); ALTER TABLE loose REPLICA IDENTITY FULL;
		RESET ROLE; CREATE TABLE secret (id int PRIMARY KEY); CREATE TABLE lent (id int PRIMARY KEY, hidden int); GRANT SELECT (id) ON lent TO app;
		CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; CREATE FOREIGN TABLE far (id int) SERVER s`)
	d := open(t, db.URL())
	for name, want := range map[string]string{
		"unlogged": "SET LOGGED", "stored": "materialized view", "parted": "public.part SET LOGGED", "policed": "row security",
		"filtered": "row security", "secret": "GRANT SELECT", "lent": "must own", "far": "foreign table", "pg_class": "of the system",
		"loose": "would not inherit",
	} {
		expectIn(t, name, table(t, d, name).Unfollowable, want)
	}
	expectIn(t, "a hidden column", table(t, d, "lent").Unreadable["hidden"], "GRANT SELECT")
}

func server(t *testing.T, db *postgrestest.Server) {
	db.Query(t, "RESET ROLE; CREATE DATABASE latin OWNER app TEMPLATE template0 ENCODING LATIN9;\n\\c latin\nSET ROLE app; CREATE TABLE t (id int PRIMARY KEY, s text)")
	expectIn(t, "another encoding", table(t, open(t, strings.Replace(db.URL(), "shop", "latin", 1)), "t").Unfollowable, "LATIN9")
	db.Query(t, "CREATE TABLE plain (id int PRIMARY KEY)")
	look := func() *catalog.Table { return table(t, open(t, db.URL()), "plain") }
	db.Query(t, "SELECT pg_create_physical_replication_slot('s' || g) FROM generate_series(1, 64) g")
	expectIn(t, "no free slot", look().Unfollowable, "max_replication_slots")
	db.Query(t, "RESET ROLE; ALTER ROLE app NOREPLICATION")
	expectIn(t, "no replication", look().Unfollowable, "REPLICATION")
	db.ShutDown(t, func() {})
	db.Restart("wal_level=replica")
	expectIn(t, "no logical log", look().Unfollowable, "wal_level")
}
