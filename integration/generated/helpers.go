package generated

import (
	"errors"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/reference"
)

// ForHelpers returns what test helpers can show of a case. They have one subtask, one version and no clock that moves event time,
// and a function that fails ends their test. Each event becomes a restart, and final() takes the place of a table.
func ForHelpers(c job.Case) job.Case {
	return edited(c, func(c *job.Case) {
		c.Job.Hasty, c.Job.Policy, c.Job.Parallelism, c.Job.Guarantee = false, "", 1, "exactly-once"
		for i := range c.Job.Nodes {
			n := &c.Job.Nodes[i]
			n.Early = 0
			n.Fails, n.Once, n.Policy, n.Delay = 0, false, "", 0
		}
		c.Job.Latest = false
		c.Job.WorkingCopy, c.Job.StateLimit, c.Job.KeyGroups, c.Job.Padding = 0, 0, 0, 0
		c.Job.NoShortcuts = false
		for i, round := range c.Rounds {
			c.Rounds[i] = job.Round{Records: round.Records}
			if round.Event != "" {
				c.Rounds[i].Event = job.Down
			}
		}
	})
}

// RunHelper runs a case of ForHelpers with the test helper of a client, and returns how the results differ from the reference.
// Only the helper of Go has distinct and top, so the others pass such a case without running it.
func (r *Rig) RunHelper(c job.Case, language string) []string {
	if language != "go" && slices.ContainsFunc(c.Job.Nodes, builtIntoNodes) {
		return nil
	}
	want, err := reference.RunWithOneClock(c)
	if errors.Is(err, reference.ErrUnsuitable) { // with the one clock of a helper, it has no single outcome
		return nil
	}
	if err != nil {
		return []string{err.Error()}
	}
	p, err := r.nodes.sharedInterpreter(launch{language: language})
	if err != nil {
		return []string{err.Error()}
	}
	select {
	case reply := <-p.send(job.Request{Name: r.name(language), Job: c.Job, Steps: steps(c, want)}):
		if reply.Error != "" {
			return []string{"the test helper failed: " + reply.Error}
		}
		return differences(want.Lines, reply.Lines)
	case <-time.After(r.Patience):
		return []string{"the test helper does not return"}
	}
}

func steps(c job.Case, want reference.Outcome) (steps []job.Step) {
	tables := tablesOf(c.Job)
	for i, round := range c.Rounds {
		if round.Event != "" {
			steps = append(steps, job.Step{Do: "restart"})
		}
		for _, rows := range []bool{true, false} {
			for _, r := range round.Records {
				if rows == (tables[r.Source] != "") {
					steps = append(steps, job.Step{Do: "send", Source: r.Source, Value: r.Value(), Time: job.Origin + r.Time})
				}
			}
		}
		// Even a watermark of long ago tells a helper that its tables have been read.
		steps = append(steps, job.Step{Do: "watermark", Time: max(job.Origin+want.Watermarks[i][c.Job.Nodes[0].ID], 1)})
	}
	return slices.Concat(steps, []job.Step{{Do: "end"}})
}
