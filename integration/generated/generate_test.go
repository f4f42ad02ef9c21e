//go:build full

package generated

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/reference"
)

func TestGenerate_DependsOnTheSeedAlone(t *testing.T) {
	for seed := range uint64(10) {
		if a, b := Generate(seed, true).String(), Generate(seed, true).Clone().String(); a != b {
			t.Fatalf("seed %d gives\n%s\nand\n%s", seed, a, b)
		}
	}
}

// A rule that is too strict would silently keep a whole kind of case from being generated.
func TestGenerate_HasEveryTrait(t *testing.T) {
	missing := strings.Fields(`asOfJoin by-count change dead-letter down fail filter hasty intervalJoin kill kill-node late-output lateness map
		own-policy parallel pause rebalance refused rekey release rescale retry running sessions skip sliding split stragglers strict tableJoin
		timeout timers union window windowJoin async distinct distinct-to-topic lag top
		few-key-groups large-values no-shortcuts small-copy small-state`)
	for seed := uint64(0); seed < 200 && len(missing) > 0; seed++ {
		traits := Traits(Generate(seed, true))
		missing = slices.DeleteFunc(missing, func(trait string) bool { return slices.Contains(traits, trait) })
	}
	if len(missing) > 0 {
		t.Errorf("none of 200 cases has %v", missing)
	}
}

func TestGenerateChain_HasEveryTrait(t *testing.T) {
	missing := strings.Fields(`asOfJoin change down early files filter final intervalJoin kill late-output lateness left newcomers pause rebalance rekey
		release rescale results-as-rows sessions sliding split stragglers strict table tableJoin three-deep union windowJoin distinct top
		held-async held-lag held-running held-tally held-timeout held-timers held-window timers-after-final`)
	for seed := uint64(0); seed < 200 && len(missing) > 0; seed++ {
		traits := Traits(GenerateChain(seed, true))
		missing = slices.DeleteFunc(missing, func(trait string) bool { return slices.Contains(traits, trait) })
	}
	if len(missing) > 0 {
		t.Errorf("none of 200 cases has %v", missing)
	}
}

func TestGenerateEnding_HasEveryTrait(t *testing.T) {
	missing := strings.Fields(`drain drain-down drain-for-good final finish kill latest parallel results-as-rows stop tableJoin`)
	for seed := uint64(0); seed < 200 && len(missing) > 0; seed++ {
		traits := Traits(GenerateEnding(seed))
		missing = slices.DeleteFunc(missing, func(trait string) bool { return slices.Contains(traits, trait) })
	}
	if len(missing) > 0 {
		t.Errorf("none of 200 cases has %v", missing)
	}
}

func TestGenerateBare_HasEveryTrait(t *testing.T) {
	missing := strings.Fields(`asOfJoin changing-table distinct down fail files intervalJoin kill kill-node newcomers pause release rescale sessions
		stop table tableJoin timeout timers two-deep window windowJoin`)
	for seed := uint64(0); seed < 200 && len(missing) > 0; seed++ {
		traits := Traits(GenerateBare(seed))
		missing = slices.DeleteFunc(missing, func(trait string) bool { return slices.Contains(traits, trait) })
	}
	if len(missing) > 0 {
		t.Errorf("none of 200 cases has %v", missing)
	}
}

func TestShrink_LeavesWhatTheFailureNeeds(t *testing.T) {
	// As if a window failed whenever it drops an item.
	drops := func(c job.Case) bool {
		outcome, err := reference.Run(c)
		return err == nil && slices.ContainsFunc(c.Job.Nodes, func(n job.Node) bool { return n.Kind == job.Window && outcome.Late[n.ID] > 0 })
	}
	c := Generate(1, true)
	for seed := uint64(2); !drops(c); seed++ {
		c = Generate(seed, true)
	}
	small := Shrink(c, drops, func() bool { return true })
	records := 0
	for _, round := range small.Rounds {
		records += len(round.Records)
	}
	if !drops(small) || len(small.Job.Nodes) != 2 || len(small.Rounds) != 2 || records != 2 {
		t.Errorf("want a source and a window, with one record that moves time and one that is late; got\n%s", small)
	}
}
