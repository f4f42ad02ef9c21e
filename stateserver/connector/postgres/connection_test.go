//go:build full

package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/tlstest"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func TestCheck_Addresses(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://app@DB/shop":                                 "postgres://db:5432/shop",
		" jdbc:postgresql://app@[::1]:6432/shop?sslmode=require": "postgres://[::1]:6432/shop",
		"postgres://app@db/shop/../other":                        "postgres://db:5432/shop%2F..%2Fother",
		"postgres://app:hunter2@db/shop":                         "must not contain a password",
		"postgres://app@db/shop?password=hunter2":                "must not contain a password",
		"postgres://app:hunter2#@db/shop":                        "must have the form",
		"host=db password=hunter2":                               "must have the form",
		"postgres://app@db/shop?host=/run/postgresql":            "only the parameter sslmode",
		"postgres://app@db/shop?sslmode=prefer":                  "only the parameter sslmode",
		"postgres://app@a,b/shop":                                "one host",
		"postgres://db/shop":                                     "needs a user",
	} {
		places, err := postgres.Sink{}.Check(connector.Spec{Topics: []string{"t"}, Properties: map[string]string{"url": url}}, nil)
		if got := fmt.Sprint(places, err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestProbe_NamesTheRemedy(t *testing.T) {
	d := start(t)
	d.Query(t, `CREATE TABLE t (id int, n int, UNIQUE (n) INCLUDE (id)); RESET ROLE; CREATE TABLE closed (id int);
		CREATE USER guest PASSWORD '`+postgrestest.Password+`'; GRANT INSERT ON t TO guest; REVOKE CREATE ON SCHEMA public FROM PUBLIC`)
	t.Setenv("PGPASSWORD", postgrestest.Password) // nothing of the node may log in
	t.Setenv("PGOPTIONS", "-c search_path=nowhere")
	probe := func(want, table string, properties ...string) {
		t.Helper()
		got := fmt.Sprint(postgres.Sink{}.Probe(t.Context(), d.sink(table, properties...).Spec, d.env))
		if !strings.Contains(got, want) || strings.Contains(got, postgrestest.Password) {
			t.Errorf("%s %v: got %s, want %s", table, properties, got, want)
		}
	}
	probe("CREATE TABLE IF NOT EXISTS holdfast_markers", "t", "username", "guest")
	probe("<nil>", "public.t", "key", "n")
	probe("<nil>", `public."t"`, "key", "n")
	probe("<nil>", "T", "key", "N") // as in SQL
	probe("GRANT INSERT ON public.closed", "closed")
	probe(`CREATE UNIQUE INDEX ON public.t ("id")`, "t", "key", "id")
	probe(`no column "absent"`, "t", "key", "absent")
	probe("check the user, the password", "t", "password", "")
	probe("must refer to a secret", "t", "password", postgrestest.Password)
	probe(`database "shops" does not exist`, "t", "url", d.url+"s")
	probe("has no TLS", "t", "sslmode", "require")
	probe("asks for no password", "t", "username", "postgres")
	d.env.AllowNoLogin = true
	probe("has no table", "absent", "username", "postgres")

	ca := tlstest.NewCA(t, "ca")
	cert, key := ca.Issue(tlstest.Leaf{Name: "db", Hosts: []string{"127.0.0.1"}})
	d.WriteFile("data/server.crt", string(cert))
	d.WriteFile("data/server.key", string(key))
	d.Kill()
	d.Restart("ssl=on")
	probe("set ssl.ca.pem", "t", "sslmode", "verify-full")
	probe("set ssl.ca.pem", "t", "ssl.ca.pem", string(tlstest.NewCA(t, "other").PEM))
	probe("has no table", "absent", "ssl.ca.pem", string(ca.PEM))
	probe("has no table", "absent", "sslmode", "require")

	cert, key = ca.Issue(tlstest.Leaf{Name: "project:instance"}) // as Cloud SQL's certificates, it has no host name
	d.WriteFile("data/server.crt", string(cert))
	d.WriteFile("data/server.key", string(key))
	d.Kill()
	d.Restart()
	probe("set sslmode to verify-ca", "t", "ssl.ca.pem", string(ca.PEM))
	probe("has no table", "absent", "sslmode", "verify-ca", "ssl.ca.pem", string(ca.PEM))
	probe("set ssl.ca.pem", "t", "sslmode", "verify-ca", "ssl.ca.pem", string(tlstest.NewCA(t, "other").PEM))
	probe("verify-ca needs ssl.ca.pem", "t", "sslmode", "verify-ca")
}
