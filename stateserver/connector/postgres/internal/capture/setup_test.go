//go:build full

package capture

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func (j *job) discover() error {
	_, err := j.source().DiscoverSplits(j.t.Context(), source.DiscoverOptions{})
	return err
}

func (j *job) expectRefusal(want string) {
	j.t.Helper()
	if err := j.discover(); !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), want) {
		j.t.Fatalf("the new job got %v, want a refusal with %q", err, want)
	}
}

// P9: each refusal names its remedy. If that is a statement, the test runs it, and expects the job to start.
func TestSetUp_Refusals(t *testing.T) {
	t.Parallel()
	db := postgrestest.StartLogical(t)
	const table, foreign = "CREATE TABLE @ (id int PRIMARY KEY)", "RESET ROLE; CREATE TABLE @ (id int PRIMARY KEY); "
	options := "publish = 'insert, update, delete, truncate', publish_via_partition_root = true"
	if db.Version(t) >= 18 {
		options += ", publish_generated_columns = stored"
	}
	for i, c := range []struct{ prepare, property, remedy string }{
		{"CREATE TABLE @ (n int)", "", "ALTER TABLE public.@ ADD COLUMN row_id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY;"},
		{table + "; ALTER TABLE @ REPLICA IDENTITY NOTHING", "", "ALTER TABLE public.@ REPLICA IDENTITY DEFAULT;"},
		{table + " PARTITION BY LIST (id); CREATE TABLE @_a PARTITION OF @ DEFAULT; ALTER TABLE @_a REPLICA IDENTITY NOTHING", "", "ALTER TABLE public.@_a REPLICA IDENTITY DEFAULT;"},
		{table + "; ALTER TABLE @ ADD n int NOT NULL; CREATE UNIQUE INDEX @_n ON @ (n); ALTER TABLE @ REPLICA IDENTITY USING INDEX @_n", "", "ALTER TABLE public.@ REPLICA IDENTITY FULL;"},
		{"CREATE UNLOGGED TABLE @ (id int PRIMARY KEY)", "", "ALTER TABLE public.@ SET LOGGED;"},
		{foreign + "CREATE PUBLICATION # FOR TABLE @", "", `GRANT SELECT ON public.@ TO "app";`},
		{foreign + "GRANT SELECT ON @ TO app", "", `CREATE PUBLICATION "#" FOR TABLE public.@ WITH (` + options + ");"},
		{table + "; CREATE PUBLICATION @", "publication.name=@", `ALTER PUBLICATION "@" ADD TABLE public.@;`},
		{table + "; CREATE PUBLICATION @ FOR TABLE @ WITH (publish = 'insert')", "publication.name=@", `ALTER PUBLICATION "@" SET (publish = 'insert, update, delete, truncate', publish_via_partition_root = true);`},
		{table, "slot.name=@", "SELECT pg_create_logical_replication_slot('@', 'pgoutput');"},
		{table + "; RESET ROLE; ALTER ROLE app NOREPLICATION", "", `ALTER ROLE "app" REPLICATION;`},
		{table + "; ALTER TABLE @ ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY", "", `ALTER ROLE "app" BYPASSRLS;`},
		{"", "", `has no table "@"`},
		{"CREATE VIEW @ AS SELECT 1", "", "name an ordinary or partitioned table"},
		{table + "; CREATE TABLE @_child () INHERITS (@)", "", "other tables inherit"},
		{"CREATE TABLE @ (id int PRIMARY KEY DEFERRABLE)", "", "is deferrable"},
		{"CREATE TABLE @ (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id) STORED)", "", "exclude-columns"},
		{table, "exclude-columns=ID", `exclude-columns names the column "ID"`},
		{table, "event-time=at", `event-time names the column "at"`},
		{table, "password=${env:HOLDFAST_SECRET_NONE}", "HOLDFAST_SECRET_NONE"},
		{table, "username=nobody", "check the user, the password and pg_hba.conf"},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			name := fmt.Sprint("t", i)
			j := newJob(t, db, name, strings.Fields(strings.ReplaceAll(c.property, "@", name))...)
			sql := strings.NewReplacer("@", name, "#", j.name()).Replace
			db.Query(t, sql(c.prepare))
			j.expectRefusal(sql(c.remedy))
			if strings.HasSuffix(c.remedy, ";") {
				db.Query(t, "RESET ROLE; "+sql(c.remedy))
				require.NoError(t, j.discover())
				j.start(false).catchUp()
			}
		})
	}
}

func TestSetUp_WALLevel(t *testing.T) {
	t.Parallel()
	db := postgrestest.Start(t)
	db.Query(t, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	newJob(t, db, "t").expectRefusal("ALTER SYSTEM SET wal_level = logical;")
	j := newJob(t, db, "t", "scan.startup.mode=snapshot")
	require.NoError(t, j.discover())
	j.start(false).readToEnd()
	j.expectCopy("t")
}

func TestCheck_RefusesBadProperties(t *testing.T) {
	for want, spec := range map[string]connector.Spec{
		"1 to 100 tables":        {},
		"must not be empty":      {Topics: []string{""}},
		"slot.name must":         {Topics: []string{"t"}, Properties: map[string]string{"slot.name": "a'b"}},
		"must refer to a secret": {Topics: []string{"t"}, Properties: map[string]string{"password": "plain"}},
		"read it as a Change":    {Topics: []string{"t"}, RowType: "id INT"},
	} {
		if spec.Properties == nil {
			spec.Properties = map[string]string{}
		}
		spec.Properties["url"] = "postgres://app@127.0.0.1/shop"
		if _, err := ParseProgram(spec, &connector.Env{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestSetUp_KeyOfTheReplicaIdentity(t *testing.T) {
	t.Parallel()
	db := postgrestest.StartLogical(t)
	const plain, identity = "CREATE TABLE @ (id int NOT NULL, n int NOT NULL)", "; ALTER TABLE @ REPLICA IDENTITY USING INDEX @_u"
	for i, c := range []struct{ create, key string }{
		{plain + "; CREATE UNIQUE INDEX @_u ON @ (n) INCLUDE (id)" + identity, `{"n":1}`},
		{plain + "; ALTER TABLE @ ADD PRIMARY KEY (id); CREATE UNIQUE INDEX @_u ON @ (n, id)" + identity, `{"id":1}`},
		{plain + " PARTITION BY HASH (n); CREATE TABLE @_a PARTITION OF @ FOR VALUES WITH (MODULUS 1, REMAINDER 0); CREATE UNIQUE INDEX @_u ON @ (n)" +
			identity + "; ALTER TABLE @_a REPLICA IDENTITY FULL", `{"n":1}`},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			name := fmt.Sprint("t", i)
			sql := strings.NewReplacer("@", name).Replace
			db.Query(t, sql(c.create+"; INSERT INTO @ SELECT g, g FROM generate_series(1, 5) g"))
			j := newJob(t, db, name, "chunk.max-rows=2").start(false).catchUp()
			db.Query(t, sql("UPDATE @ SET id = 11 WHERE id = 1; UPDATE @ SET n = 12 WHERE id = 2; DELETE FROM @ WHERE id = 3; INSERT INTO @ VALUES (6, 6)"))
			j.catchUp().expectCopy(name)
			if key := canonical(j.changes()[0].Key); key != c.key {
				t.Errorf("the first key is %s, want %s", key, c.key)
			}
		})
	}
}

func TestSetUp_PublicationWithSomeColumnsOrRows(t *testing.T) {
	t.Parallel()
	db := postgrestest.StartLogical(t)
	if db.Query(t, "SELECT current_setting('server_version_num')::int >= 150000")[0] != "t" {
		t.Skip("publications have lists and filters from PostgreSQL 15 on")
	}
	db.Query(t, `CREATE TABLE t (id int PRIMARY KEY, secret text, v int); INSERT INTO t VALUES (1, 's', 1);
		CREATE PUBLICATION listed FOR TABLE t (id, v); CREATE PUBLICATION filtered FOR TABLE t WHERE (id > 0)`)
	newJob(t, db, "t", "publication.name=filtered").expectRefusal("has only some rows")
	j := newJob(t, db, "t", "publication.name=listed")
	j.expectRefusal("give the program's rows a type")
	j.spec.RowType = "op STRING, after ROW<id INT, secret STRING>"
	j.expectRefusal(`lacks the column "secret"`)

	j.spec.RowType = "op STRING, after ROW<id INT, v INT>"
	j.start(false).catchUp()
	db.Query(t, "UPDATE t SET v = 2")
	j.catchUp().expectValues(1, `{"op":"u","key":{"id":1},"before":null,"after":{"id":1,"v":2}}`)
}

func TestSetUp_ASinkWithAnotherKeyNeedsFormerRows(t *testing.T) {
	t.Parallel()
	db := postgrestest.StartLogical(t)
	db.Query(t, "CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE); INSERT INTO users VALUES (1, 'old')")
	j := newJob(t, db, "users")
	j.spec.SinkKeys = func(string) map[string][]string { return map[string][]string{"by-id": {"ID"}, "by-email": {"email"}} }
	const remedy = "ALTER TABLE public.users REPLICA IDENTITY FULL;"
	if err := j.start(false).failure(); !StopsJob(err) || !strings.Contains(err.Error(), "by-email") || !strings.Contains(err.Error(), remedy) || len(j.values) > 0 {
		t.Fatalf("the source stopped with %q after %d rows, want the remedy before any row", err, len(j.values))
	}
	db.Query(t, remedy)
	j.start(false).catchUp().expectCopy("users")
}
