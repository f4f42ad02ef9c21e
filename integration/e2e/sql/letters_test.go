//go:build full

package sql

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// says repeats a command until it prints a text.
func (u terminal) says(want string, args ...string) {
	u.t.Helper()
	harness.Until(u.t, want, func() error {
		command := exec.CommandContext(u.t.Context(), harness.Binary(u.t, "holdfast"), args...)
		command.Dir = u.dir
		command.Env = []string{"XDG_CONFIG_HOME=" + u.dir}
		if out, _ := command.CombinedOutput(); !strings.Contains(string(out), want) {
			return errors.New(string(out))
		}
		return nil
	})
}

// Q113, Q114
func TestDeadLetters_AreWrittenAndReplayedOnce(t *testing.T) {
	t.Parallel()
	harness.RequireEnv(t, harness.EnvBin)
	k := kafka.Shared(t)
	p := newPartitioned(t, k)
	u := terminal{t, postgrestest.StartLogical(t), t.TempDir()}
	require.NoError(t, os.WriteFile(filepath.Join(u.dir, "pgpass"), []byte("*:*:*:app:"+postgrestest.Password), 0o600))
	dead := k.Topic("dead", 1)
	script := p.server + fmt.Sprintf(`SET "execution.record-errors.action" = 'dead-letter'; SET "execution.record-errors.dead-letter-topic" = '%s';
		CREATE FOREIGN TABLE orders (items jsonb, at timestamp) SERVER bus OPTIONS (topic '%s', "event-time" 'at');
		CREATE MATERIALIZED VIEW days AS SELECT at::date, count(*) FROM orders GROUP BY 1;
		CREATE MATERIALIZED VIEW prices AS SELECT sum(cents / qty) FROM orders, jsonb_to_recordset(items) item (cents int, qty int)`, dead, p.topic)
	awaitTotals := func(want string) {
		harness.Until(t, "the totals "+want, func() error {
			if got := u.db.Query(t, "SELECT concat(count, ' ', sum) FROM days, prices"); len(got) != 1 || got[0] != want {
				return fmt.Errorf("they are %q", got)
			}
			return nil
		})
	}
	<-u.start(strings.Replace(script, dead, p.topic, 1)).prints("would fail again").Done()
	first := u.start(script, "-p", "2").prints("the results are current")
	p.writeToAll(`{"at":"2024-01-01 10:00","items":[{"cents":4,"qty":2}]}`)
	p.writeToAll(`{"at":"2024-01-01 11:00","items":[{"cents":10,"qty":1},{"cents":100,"qty":0}]}`)
	awaitTotals("3 6")
	p.writeToAll(`{"at":`)
	first.Kill()
	second := u.start(script, "-p", "2")
	u.says("\n0 ready, 0 replayed earlier\n6 held: operator \"aggregate-1\" drops late", "dead-letters", "list", "--local", "days")
	second.interrupt()

	fixed := u.start(strings.Replace(script, "/ qty", "/ greatest(qty, 1)", 1), "--keep-history").prints("the results are current")
	u.says("6 replayed, 0 replayed earlier", "dead-letters", "replay", "--local", "--accept-late", "days")
	awaitTotals("6 336")
	u.says("\n0 ready, 6 replayed earlier\n3 held", "dead-letters", "list", "--local", "days")
	fixed.interrupt()
	u.lettersGoToFiles()
}

func (u terminal) lettersGoToFiles() {
	require.NoError(u.t, os.WriteFile(filepath.Join(u.dir, "in.csv"), []byte("k,n\na,1\nb,0\nc,2\n"), 0o600))
	<-u.start(`SET "execution.record-errors.action" = 'dead-letter'; SET "sql.dead-letter-path" = 'failed';
		SELECT k, 6 / (sum(2 / n) - 1) AS x FROM read_csv('in.csv') GROUP BY 1`).prints("(1 row)").Done()
	<-u.start(`SELECT concat_ws(' ', unit, "offset", message, value LIKE '%"c"%') FROM read_json('failed')`).
		prints("record 3 division by zero f").prints("row division by zero t").prints("(2 rows)").Done()
}
