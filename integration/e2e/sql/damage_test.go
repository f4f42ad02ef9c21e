//go:build full

package sql

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func flipBit(name string, content []byte) error {
	content[len(content)/2] ^= 4
	return os.WriteFile(name, content, 0)
}

// Rule Q177. Each round damages some files of all checkpoints, or of the node, while `serve` is down.
func TestDamage_ServedViewsAreRebuilt(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	t.Parallel()
	const query = "SELECT account, sum(cents) AS cents, count(DISTINCT note) AS notes FROM entries GROUP BY 1"
	db, dir := postgrestest.StartLogical(t), t.TempDir()
	start := func() localCommand {
		return startLocalCommand(t, dir, "serve", "DATABASE_URL="+db.URL(), "PGPASSWORD="+postgrestest.Password)
	}
	db.Query(t, ledger+"; INSERT INTO entries SELECT i, i % 50, i, md5(i::text) FROM generate_series(101, 30000) i")
	serve := start()
	serve.says("no views yet")
	db.Query(t, "SELECT holdfast.create_view('totals', $$"+query+"$$)")
	keepsUp := func(when string) {
		t.Helper()
		db.Query(t, "UPDATE entries SET cents = cents + 1 WHERE id % 3 = 0")
		harness.Until(t, "the view "+when, func() error {
			return checkRows(t, db, "TABLE totals", query)
		})
	}
	keepsUp("at first")
	isTable := func(name string) bool { return strings.HasSuffix(name, ".sst") }
	for _, c := range []struct {
		what   string
		hits   func(name string) bool
		damage func(name string, content []byte) error
	}{
		{"a flipped bit in the state", isTable, flipBit},
		{"a flipped bit in the other files", func(name string) bool { return !isTable(name) }, flipBit},
		{"short files", func(string) bool { return true }, func(name string, content []byte) error { return os.Truncate(name, int64(len(content)/2)) }},
		{"missing files", func(string) bool { return true }, func(name string, _ []byte) error { return os.Remove(name) }},
	} {
		serve.Kill()
		damaged := 0
		require.NoError(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || !strings.Contains(name, "/checkpoints/") || !c.hits(name) {
				return err
			}
			content, err := os.ReadFile(name)
			if err != nil || len(content) == 0 {
				return err
			}
			damaged++
			return c.damage(name, content)
		}))
		t.Logf("%s: %d files", c.what, damaged)
		serve = start()
		keepsUp("after " + c.what)
	}
	for _, c := range []struct {
		file   string
		damage func(content []byte) []byte
	}{
		{"n1/raft.db", func(content []byte) []byte { return bytes.ReplaceAll(content, []byte("entries"), []byte("entrier")) }},
		{"n1/raft.db", func(content []byte) []byte { return content[:len(content)/4] }},
		{"n1/node.json", func([]byte) []byte { return nil }},
		{"cluster.json", func([]byte) []byte { return nil }},
	} {
		serve.Kill()
		names, _ := filepath.Glob(dir + "/.holdfast/*/" + c.file) // the pattern is valid
		content, err := os.ReadFile(names[0])
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(names[0], c.damage(content), 0))
		serve = start()
		serve.says("the views are rebuilt")
		keepsUp("after damage to " + c.file)
	}
	if got := db.Query(t, "SELECT count(*) FROM pg_replication_slots")[0]; got != "1" {
		t.Errorf("the database has %s slots, want 1", got)
	}
}

// checkRows returns an error with the state of the views unless two queries have the same rows.
func checkRows(t *testing.T, db *postgrestest.Server, a, b string) error {
	if db.Query(t, equal(a, b))[0] == "t" {
		return nil
	}
	return errors.New(strings.Join(db.Query(t, "SELECT state, error FROM holdfast.views"), "; "))
}
