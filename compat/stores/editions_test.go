//go:build full

package stores

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/require"
)

// editionsJob runs the versions of one job of the program "editions".
type editionsJob struct {
	*cluster
	topics *topics
}

// linesOf030 has what the program of each language prints for an order with the behaviour of 0.3.0.
var linesOf030 = map[string]string{
	"go": "alert float id=none window", "python": "alert id=none pair window", "java": "alert id=none pair window", "typescript": "alert float id=none pair window",
}

const linesOf040 = "id=65ab window"

func (c *cluster) editionsJob(t *testing.T) editionsJob {
	t.Helper()
	return editionsJob{c, serveTopics(t, "127.0.0.1:0", []string{"unused orders 0 - -"})}
}

func (j editionsJob) run(t *testing.T, command []string, name, version string, env ...string) *process {
	t.Helper()
	env = append(env, "HOLDFAST_RELEASE="+version, "HOLDFAST_SUBMISSION_ID="+version)
	return j.launch(t, append(slices.Clone(command), j.topics.address), name, "filesystem", env...)
}

// expect sends an order, and compares what the program prints for it while the topic stays quiet.
func (j editionsJob) expect(t *testing.T, p *process, sku, want string) {
	t.Helper()
	count := "null"
	if want == linesOf040 {
		count = "1"
	}
	order := fmt.Appendf(nil, `{"sku":%q,"size":null,"_id":"65ab","serial":9007199254740993,"count":%s}`, sku, count)
	require.NoError(t, j.topics.client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: order}).FirstErr())
	printed := func() string {
		var words []string
		for _, line := range p.results() {
			if word, ok := strings.CutPrefix(line, sku+" "); ok {
				words = append(words, word)
			}
		}
		return strings.Join(words, " ")
	}
	poll(t, fmt.Sprintf("%q for the order %s", want, sku), func() bool {
		p.expectRunning(t)
		return printed() == want
	}, printed)
}

// Rule D7 of coordinator/defaults. Python begins with the client of 0.3.0, and the others with the setting.
func TestEditions_StayUntilTheProgramSetsAnother(t *testing.T) {
	home := t.TempDir()
	require.NoError(t, os.Mkdir(home+"/files", 0o700))
	c := start(t, thisCheckout(t)+"/bin", home, "HOLDFAST_ADDRESS=")
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			j, today := c.editionsJob(t), l.program(t, thisCheckout(t), "editions")
			version := func(command []string, name, sku, want string, env ...string) string {
				p := j.run(t, command, name, sku, env...)
				j.expect(t, p, sku, want)
				var stopped struct{ Path string }
				c.json(t, &stopped, "stop", name, "--savepoint-path", "file://"+home+"/files/savepoints")
				p.finish(t)
				return stopped.Path
			}
			old := linesOf030[l.name]
			if l.name == "python" {
				version(withClient(clientOf030, "editions.py"), l.name, "first", old)
			} else {
				version(today, l.name, "first", old, "HOLDFAST_PIPELINE_DEFAULTS=0.3.0")
			}
			savepoint := version(today, l.name, "continued", old)
			version(today, l.stopped(), "restored", old, "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH="+savepoint)
			version(today, l.stopped(), "changed", linesOf040, "HOLDFAST_PIPELINE_DEFAULTS=0.4.0")
		})
	}
}
