//go:build full

package sql

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

const formsOfNode = "HOLDFAST_SQL_FORMS=0.4.0"

// Rule Q103. The values for 0.4.0 are those that the release writes.
func TestForms_OfFilesFollowTheSetting(t *testing.T) {
	t.Parallel()
	const script = `CREATE SERVER disk FOREIGN DATA WRAPPER filesystem;
		CREATE FOREIGN TABLE totals (amount numeric, code text, day text) SERVER disk OPTIONS (path 'totals', format 'json');
		INSERT INTO totals SELECT sum(amount), max(code)::text, max(day)::text
			FROM read_csv('sales.csv'), read_json('days.json', "date-order" => 'DMY');`
	const former, present = `{"amount":"3.50","code":"1e3","day":"01/02/26"}`, `{"amount":3.50,"code":"1000","day":"2026-02-01"}`
	for name, c := range map[string]struct{ variable, flags, statement, want string }{
		"defaults": {flags: "--set pipeline.defaults=0.4.0", want: present},
		"flag":     {flags: "--set sql.forms=0.4.0", want: former},
		"SET":      {statement: `SET "sql.forms" = '0.4.0'`, want: former},
		"variable": {variable: formsOfNode, want: former},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := append([]string{"sql", "--local", "-c", script + c.statement}, strings.Fields(c.flags)...)
			cmd := exec.Command(harness.Binary(t, "holdfast"), args...)
			cmd.Dir = t.TempDir()
			cmd.Env = append(cmd.Environ(), strings.Fields(c.variable)...)
			require.NoError(t, os.WriteFile(cmd.Dir+"/sales.csv", []byte("amount,code\n1.50,1.5\n2.00,1e3\n"), 0o600))
			require.NoError(t, os.WriteFile(cmd.Dir+"/days.json", []byte(`{"day":"01/02/26"}`), 0o600))
			out, err := cmd.CombinedOutput()
			files, _ := filepath.Glob(cmd.Dir + "/totals/*.json*") // the pattern is valid
			if err != nil || len(files) != 1 {
				t.Fatalf("want one file, got %q and %v:\n%s", files, err, out)
			}
			got, err := os.ReadFile(files[0])
			require.NoError(t, err)
			if string(got) != c.want+"\n" {
				t.Errorf("the script wrote %swant %s", got, c.want)
			}
		})
	}
}

// formsTables declares a source whose records the two releases read differently.
func formsTables(k *kafka.Cluster, topic, options string) string {
	return fmt.Sprintf(`SET TIME ZONE 'America/New_York'; CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE FOREIGN TABLE a (k text PRIMARY KEY, n numeric, at timestamp, day date) SERVER bus OPTIONS (topic '%s'%s);`, k.Bootstrap, topic, options)
}

func produceForms(t *testing.T, k *kafka.Cluster, topic string, n int) {
	value := fmt.Appendf(nil, `{"n":%d.5,"at":"2026-07-01T10:00:00+02:00","day":"01/02/2026"}`, n)
	require.NoError(t, k.Client().ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("Struct{k=a}"), Value: value}).FirstErr())
}

func TestForms_OfTopicsStayWithTheirJob(t *testing.T) {
	t.Parallel()
	const former = `{"k":"Struct{k=a}"} {"k":"Struct{k=a}","n":"%d.5","at":"2026-07-01T10:00:00"}`
	const present = `a {"k":"a","n":%d.5,"at":"2026-07-01T04:00:00"}`
	k := kafka.Shared(t)
	cluster := harness.Processes(t, harness.Options{Size: 1, Env: []string{formsOfNode}})
	cli, from, to := cluster.CommandLine(), k.Topic("from", 1), k.Topic("to", 1)
	script := formsTables(k, from, "") + fmt.Sprintf(`CREATE FOREIGN TABLE b (k text PRIMARY KEY, n numeric, at timestamp)
		SERVER bus OPTIONS (topic '%s', "key.format" 'raw'); INSERT INTO b SELECT k, n, at FROM a -- `, to)
	for n, step := range []struct{ comment, flags, refusal, want string }{
		{"new", "", "", former},
		{"new", "--set sql.forms=0.5.0", "the job has the forms of 0.4.0", former},
		{"new", "--set sql.forms=0.4", `sql.forms must be 0.4.0 or 0.5.0, got "0.4"`, former},
		{"new", "--set sql.forms=0.5.0 --rebuild", "", present},
		{"edited", "", "", present},
		{"edited", "--rebuild", "", present},
	} {
		args := []string{"sql", "-c", script + step.comment, "--set", "execution.checkpointing.dir=" + cluster.CheckpointDir("b"),
			"--set", "execution.checkpointing.interval=200 ms"}
		_, said, code := cli.Run(append(args, strings.Fields(step.flags)...)...)
		if (code == 0) != (step.refusal == "") || !strings.Contains(said, step.refusal) {
			t.Fatalf("%+v: exit code %d: %s", step, code, said)
		}
		produceForms(t, k, from, n)
		want, last, reader := fmt.Sprintf(step.want, n), "", k.Read(to, 1, true)
		cluster.Until("the record "+want, func() error {
			reader.ToEnd(func(r *kgo.Record) { last = fmt.Sprintf("%s %s", r.Key, r.Value) })
			if last != want {
				return fmt.Errorf("the last record is %s", last)
			}
			return nil
		})
		if described := cli.Must("describe", "b", "-o", "json"); strings.Contains(described, "sql.forms") {
			t.Errorf("%+v: the job stores the setting, which a node of 0.5.0 would refuse", step)
		}
	}
}

func TestForms_OfAProgramsQueryFollowTheSetting(t *testing.T) {
	t.Parallel()
	k := kafka.Shared(t)
	cluster := harness.Processes(t, harness.Options{Size: 1, Env: []string{formsOfNode}})
	topic := k.Topic("from", 1)
	produceForms(t, k, topic, 1)
	for name, c := range map[string]struct{ query, want string }{
		"node": {"SELECT concat_ws(' ', k, at, day) AS line FROM a", "Struct{k=a} 2026-07-01 10:00:00 2026-01-02"},
		"own":  {`SET "sql.forms" = '0.5.0'; SELECT concat_ws(' ', k, at) AS line FROM a`, "a 2026-07-01 04:00:00"},
	} {
		var out strings.Builder
		env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(cluster.Addresses()...))
		env.EnableCheckpointing(time.Second)
		env.SetCheckpointStorage(cluster.CheckpointDir(name))
		holdfast.SQL[struct{ Line string }](env, "query", formsTables(k, topic, `, "scan.bounded.mode" 'latest-offset'`)+c.query).PrintTo(&out)
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience())
		err := env.Execute(ctx, name)
		cancel()
		if err != nil || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s gives %q and %v, want %q", c.query, out.String(), err, c.want)
		}
	}
}
