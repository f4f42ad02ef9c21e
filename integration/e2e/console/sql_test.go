//go:build full

package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

func TestConsole_AQueryAndWhyItIsHeld(t *testing.T) {
	r := startRig(t, harness.Options{Size: 1})
	r.produce("words", `{"id":1,"n":0,"word":"a"}`)
	r.CommandLine().Must("sql", "--name", "shares", "--set", "execution.checkpointing.dir="+r.CheckpointDir("shares"), "-c", fmt.Sprintf(`
		CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE FOREIGN TABLE words (id int PRIMARY KEY, n int, word text) SERVER bus OPTIONS (topic 'words');
		CREATE FOREIGN TABLE shares (word text PRIMARY KEY, share bigint) SERVER bus OPTIONS (topic 'echoes');
		INSERT INTO shares SELECT word || '%s', 100 / sum(n) FROM words GROUP BY 1`, r.broker.ListenAddrs()[0], markup))
	b := startBrowser(t)
	b.open(r.console(0) + "/jobs/shares")
	b.shows("is held", "division by zero", "sum(", markup)
	b.inspect("query")
	r.produce("words", `{"id":1,"n":4,"word":"a"}`)
	b.until("main", "the end of the hold", func(text string) bool { return !strings.Contains(text, "is held") })
}
