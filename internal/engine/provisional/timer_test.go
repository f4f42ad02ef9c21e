package provisional

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

func TestTimer_KeepsTheStoredNames(t *testing.T) {
	origin := "ab" + strings.Repeat("0", 30)
	for name, want := range map[string]Timer{
		"":                         {Kind: PhaseTimer},
		"revise:":                  {Kind: RevisionTimer},
		"revise:-5":                Timer{Kind: RevisionTimer}.About(-5),
		"early":                    {Kind: EarlyTimer},
		"early:0":                  Timer{Kind: EarlyTimer}.About(0),
		"join:7":                   Timer{Kind: JoinTimer}.About(7),
		"wait:7":                   Timer{Kind: waitTimer}.About(7),
		"result":                   {Kind: ResultTimer},
		"expiry":                   {Kind: ExpiryTimer},
		"held:left-values:1:2:3":   {Kind: PackTimer, Pack: "left-values:1:2:3"},
		"input:" + origin:          {Kind: inputTimer, origin: stamp.Origin{0xab}},
		"drop:-3:" + origin + ":9": Timer{Kind: dropTimer, origin: stamp.Origin{0xab}, version: 9}.About(-3),
	} {
		if got, err := ParseTimer(chain.Timer{Name: name}); err != nil || got != want || want.Name() != name {
			t.Errorf("%q is read as %+v (%v), and written as %q", name, got, err, want.Name())
		}
	}
	for _, name := range []string{"other", "revise:x", "input:ab", "drop:1:" + origin} {
		if _, err := ParseTimer(chain.Timer{Name: name}); err == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}
