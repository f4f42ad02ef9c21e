//go:build full

package rights

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// sqlPeople starts a secured node that has the database's password. The user may only run another job.
func sqlPeople(t *testing.T) (admin, user person) {
	t.Setenv("HOLDFASTD", harness.Binary(t, "holdfastd"))
	admin = newPerson(t).with("HOLDFAST_SECRET_PG=" + postgrestest.Password)
	admin.stopsLater("hf")
	var cluster struct{ Address string }
	admin.json("init --dir hf --nodes 1", &cluster)
	user = newPerson(t).with("HOLDFAST_ADDRESS="+cluster.Address, "HOLDFAST_TLS_CA_FILE="+admin.file("hf", "tls", "ca.crt"), "HOLDFAST_TOKEN_FILE=token")
	user.write("token", admin.must("token create ann"))
	admin.must("rules grant --user ann --role run-jobs --jobs other")
	return admin, user
}

func TestSQL_InAProgramNeedsTheSameGrants(t *testing.T) {
	admin, user := sqlPeople(t)
	db := postgrestest.StartLogical(t)
	db.Query(t, "CREATE TABLE products (id int PRIMARY KEY); CREATE TABLE purchases (id int PRIMARY KEY)")
	db.Query(t, "CREATE TABLE totals (product text PRIMARY KEY, sold bigint)")
	user = user.with("QUERY_OVER=tables", "QUERY=SELECT id::text AS product, id AS sold FROM products", "DATABASE="+db.URL(), "TABLE=totals")
	command := "run -- " + harness.Binary(t, harness.ConnectorsOperator)
	place := "postgres://" + db.Address + "/shop"
	admin.must("rules grant --user ann --role run-jobs --jobs queries")
	admin.must("rules grant --write " + place + " --jobs queries")
	for _, grant := range []string{"--secret env:HOLDFAST_SECRET_PG", "--read " + place} {
		user.says(command, 1, grant+" --jobs queries")
		admin.must("rules grant " + grant + " --jobs queries")
	}
	user.with("QUERY=SELECT hidden FROM products").says(command, 1, "line 1, column 8")
}

func TestSQL_NeedsTheRoleAndTheGrantsOfItsJob(t *testing.T) {
	admin, user := sqlPeople(t)
	db := postgrestest.StartLogical(t)
	db.Query(t, "CREATE TABLE sales (id int PRIMARY KEY); INSERT INTO sales VALUES (1)")
	user.write("view.sql", "CREATE MATERIALIZED VIEW copy AS TABLE sales")
	user.write("drop.sql", "DROP MATERIALIZED VIEW copy")
	command := "sql --database " + db.URL() + " --password ${env:HOLDFAST_SECRET_PG} "
	place := "postgres://" + db.Address + "/shop"
	for _, grant := range []string{"--user ann --role run-jobs", "--secret env:HOLDFAST_SECRET_PG", "--read " + place, "--write " + place} {
		user.says(command+"view.sql", refused, grant+" --jobs copy")
		admin.must("rules grant " + grant + " --jobs copy")
	}
	user.must(command + "view.sql")
	await.Until(t, harness.Patience(), "the view", func() bool { return db.Query(t, "SELECT to_regclass('copy') IS NOT NULL")[0] == "t" })
	user.says("sql verify third", refused, "needs the role")
	for _, ending := range []string{"drop.sql", "--rebuild view.sql", "--remove --name copy"} {
		user.says(command+ending, refused, "needs the role operate")
	}
}
