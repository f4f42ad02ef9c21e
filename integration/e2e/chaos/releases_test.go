//go:build full

package chaos

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// TestReleases releases one version of a program after the other while records come: equal graphs with
// another function, other settings, states and backends, a version that hangs, one that fails, two at
// once, one whose topic is mistyped, and the one before again. Each record is counted once.
func TestReleases(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	t.Logf("seed %d (HOLDFAST_TEST_SEED)", harness.Seed())
	x := chaos.StartReleases(t, harness.Options{SessionTimeout: chaos.Session, Env: []string{"HOLDFAST_TAKE_OVER_TIMEOUT=5s", "HOLDFAST_STAND_BY_TIME=10s"}}, harness.Seed())
	x.Overlap = harness.Overlap()
	stop := x.Feed.Flow(2, 20*time.Millisecond)
	for n := range harness.Releases() {
		x.Step(n)
	}
	stop()
	longest := x.WithoutOutput()
	_, v := x.Finish()
	t.Logf("%v released, at most %s without output: %+v", x.Done, longest, v)
	if err := v.Err(x.Job.Guarantee); err != nil {
		t.Error(err)
	}
	x.C.VerifyReplicas()
}
