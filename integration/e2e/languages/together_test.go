//go:build full

package languages

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// One job of three programs. The first has the graph, with its source on the nodes, the second counts in keyed state, and the
// third relays the counts.

func TestThreeLanguages_GraphInJava(t *testing.T) { together(t, "java", "python", "typescript") }
func TestThreeLanguages_GraphInPython(t *testing.T) {
	together(t, "python-on-nodes", "typescript", "java")
}
func TestThreeLanguages_GraphInTypeScript(t *testing.T) { together(t, "typescript", "java", "python") }

// together kills each process, and the node that reads the source, under traffic. After each kill a checkpoint is compared with the
// input, and in the end the output.
func together(t *testing.T, names ...string) {
	languages, r := named(t, names...), newRun(t)
	r.Program = program(languages[0], r, "--part", "graph", "--relay")
	var kills []func()
	for i, flags := range [][]string{{"--part", "graph", "--relay"}, {"--part", "function"}, {"--part", "relay"}} {
		p := program(languages[i], r, flags...)
		start := func() *harness.Operator {
			return harness.StartProgram(t, p.Path, p.Args(r.Job), r.C.Addresses(), r.Env...)
		}
		o := start()
		kills = append(kills, func() {
			t.Logf("the process of %s is killed", names[i])
			r.Bury(o)
			o = start()
		})
	}
	kills = append(kills, r.KillHost)
	r.WaitRunning(0)
	stop := r.Feed.Flow(1, 20*time.Millisecond)
	r.WaitProgress()
	for _, kill := range kills {
		r.Feed.Produce(1000)
		kill()
		r.C.WaitForAllToKnow()
		r.WaitRunning(0)
		r.WaitProgress()
	}
	stop()
	r.Conclude()
}
