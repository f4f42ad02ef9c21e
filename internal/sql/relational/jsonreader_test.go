package relational_test

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
)

func TestReader_ATombstoneOnAnAppendingTopicFails(t *testing.T) {
	run(t, "SELECT k FROM events", func(j *testJob) {
		if err := j.Feed(j.source("events"), []byte("1"), nil); err == nil || !strings.Contains(err.Error(), "is a tombstone") {
			t.Fatalf("got %v, want a failed record", err)
		}
	})
}

// Rule Q171.
func TestReader_AnOptionIgnoresOnlyTombstones(t *testing.T) {
	const script = "CREATE FOREIGN TABLE f (k int) SERVER bus OPTIONS (topic 'f', tombstones 'ignore'); SELECT k FROM f"
	run(t, script, func(j *testJob) {
		j.put("f", `{"k":1}`)
		j.delete("f", 1)
		j.put("f", "null")
		j.put("f", `{"k":2}`)
		j.expect("1", "2")
		if err := j.Feed(j.source("f"), []byte("1"), []byte("{")); err == nil {
			t.Fatal("a malformed record has passed")
		}
	})
}

// Rule Q171.
func TestReader_ATombstoneFailsAfterAMismatchOfKeys(t *testing.T) {
	const script = "CREATE FOREIGN TABLE f (id text PRIMARY KEY) SERVER bus OPTIONS (topic 'f'); SELECT id FROM f"
	runWith(t, relationaltest.Options{Bulk: true}, script, func(j *testJob) {
		require.NoError(t, j.Feed(j.source("f"), []byte("user:7"), []byte(`{"id":"7"}`)))
		j.expect("7")
		require.NoError(t, j.SetBulk(j.plan, true)) // a restart
		if err := j.Feed(j.source("f"), []byte("user:7"), nil); err == nil || !strings.Contains(err.Error(), "the row would stay") {
			t.Fatalf("got %v, want a failed record", err)
		}
	})
}
