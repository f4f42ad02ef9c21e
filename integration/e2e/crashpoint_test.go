//go:build full

package e2e

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
)

// TestCrashPoints_OnlyInTheirBuild looks into the programs: none that is shipped could be
// told to crash, and the builds with crash points have all of them. (Names of the publisher's
// are in every build, for the tests that run one in their process.)
func TestCrashPoints_OnlyInTheirBuild(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	for _, name := range []string{"holdfastd", "holdfast", "holdfast-example-checkpoint"} {
		if reachable, found := pointsIn(t, name, crashpoint.OfCheckpoints()); reachable || len(found) > 0 {
			t.Errorf("%s can be told to crash (%v), and has the crash points %v", name, reachable, found)
		}
	}
	_, ofNodes := pointsIn(t, harness.CrashBuild, crashpoint.All())
	reachable, ofOperators := pointsIn(t, harness.CrashOperator, crashpoint.All())
	for _, p := range crashpoint.All() {
		if !slices.Contains(ofNodes, p) && !slices.Contains(ofOperators, p) {
			t.Errorf("the crash point %s is nowhere", p)
		}
	}
	if !reachable {
		t.Error("the build with crash points cannot be told to crash: the search finds nothing")
	}
}

// pointsIn reports whether a program can be told to crash, and which of some crash points
// it has.
func pointsIn(t *testing.T, program string, points []crashpoint.Point) (reachable bool, found []crashpoint.Point) {
	t.Helper()
	b, err := os.ReadFile(harness.Binary(t, program))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range points {
		if bytes.Contains(b, []byte(p)) {
			found = append(found, p)
		}
	}
	return bytes.Contains(b, []byte(crashpoint.EnvDir)), found
}
