package generated

import (
	"github.com/holdfast-io/holdfast/integration/generated/reference"
)

// vary chooses the settings that change the path through an engine: the limits and the shortcuts.
func (g *generator) vary() {
	g.Job.NoShortcuts = g.oneIn(3)
	g.Job.WorkingCopy = pick(g, 0, 0, 1<<10, 4<<10)
	g.Job.KeyGroups = pick(g, 0, 0, 0, 3, 7)

	outcome, _ := reference.Run(g.Case) // Check has run it
	mostItems, twoInputs := 0, 0
	for _, n := range g.Job.Nodes {
		mostItems = max(mostItems, int(outcome.Emitted[n.ID]))
		twoInputs += len(n.In) / 2
	}
	switch {
	case g.Job.Backend == "memory" && g.oneIn(2):
		// The limit leaves room for all items, since a job that reaches it takes provisional results as final.
		g.Job.StateLimit = (8 + max(mostItems, len(outcome.Lines))) << 10
	case g.Job.Backend != "memory" && twoInputs <= 1 && mostItems <= 100 && g.oneIn(3):
		g.Job.Padding = 20_000 // a pair, or a ranking of pairs, still fits into one value
	}
}
