//go:build full

package generated

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// These tests are for the planted bugs of integration/planted/README.md. Each runs the generated cases that have some traits, in one language,
// so that it ends soon whether or not there is a bug.

func TestFocus_FailedWindows(t *testing.T)       { focus(t, "python", false, 40, "window", "failures") }
func TestFocus_OtherWindows(t *testing.T)        { focus(t, "go", true, 20, "refused") }
func TestFocus_TablesAfterRestarts(t *testing.T) { focus(t, "go", true, 20, "tableJoin", "down") }
func TestFocus_Timers(t *testing.T)              { focus(t, "java", false, 6, "timers") }
func TestFocus_Timeouts(t *testing.T)            { focus(t, "go", false, 10, "timeout") }

func focus(t *testing.T, language string, history bool, cases int, traits ...string) {
	s := search{languages: []string{language}, with: traits, without: append(words(*without), string(job.KillNode)), cases: cases, atATime: *atATime}
	explore(t, s, func(seed uint64) job.Case { return Generate(seed, history) }, NewRig(t, 1, language).Run)
}
