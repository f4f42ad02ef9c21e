package generated

import (
	"iter"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// Shrink returns a small case that still fails. It applies simplifications for as long as one of them keeps the failure, and
// stops early once more returns false.
func Shrink(c job.Case, fails func(job.Case) bool, more func() bool) job.Case {
	tried := map[string]bool{c.String(): true}
	for smaller := true; smaller; {
		smaller = false
		for _, simplify := range []func(job.Case) iter.Seq[job.Case]{fewerNodes, simplerHistory, simplerSettings, fewerRecords} {
			for again := true; again && more(); {
				again = false
				for candidate := range simplify(c) {
					if tried[candidate.String()] || Check(candidate) != nil || !more() {
						continue
					}
					tried[candidate.String()] = true
					if fails(candidate) {
						c, smaller, again = candidate, true, true
						break
					}
				}
			}
		}
	}
	return c
}

// edited returns a copy of a case with a change.
func edited(c job.Case, change func(*job.Case)) job.Case {
	c = c.Clone()
	change(&c)
	return c
}

// fewerNodes keeps one node with what it reads from, or leaves one out.
func fewerNodes(c job.Case) iter.Seq[job.Case] {
	return func(yield func(job.Case) bool) {
		for i := range c.Job.Nodes {
			if !yield(edited(c, func(c *job.Case) {
				for j := range c.Job.Nodes {
					c.Job.Nodes[j].Observed = j == i
				}
				prune(c)
			})) {
				return
			}
		}
		for i, n := range c.Job.Nodes {
			if !yield(edited(c, func(c *job.Case) { c.Job.Nodes[i].Observed = false; prune(c) })) {
				return
			}
			for _, input := range n.In {
				if !yield(edited(c, func(c *job.Case) { bypass(c, n, input) })) {
					return
				}
			}
		}
	}
}

// bypass lets those who read a node read one of its inputs.
func bypass(c *job.Case, n job.Node, input string) {
	for _, other := range c.Job.Nodes {
		for i := range other.In {
			if other.In[i] == n.ID {
				other.In[i] = input
			}
		}
	}
	c.Job.Node(input).Observed = c.Job.Node(input).Observed || n.Observed
	c.Job.Node(n.ID).Observed = false
	prune(c)
}

// prune removes the nodes that nobody reads, with their records and versions.
func prune(c *job.Case) {
	needed := map[string]bool{}
	for _, n := range slices.Backward(c.Job.Nodes) {
		needed[n.ID] = needed[n.ID] || n.Observed
		for _, id := range n.In {
			needed[id] = needed[id] || needed[n.ID]
		}
	}
	c.Job.Nodes = slices.DeleteFunc(c.Job.Nodes, func(n job.Node) bool { return !needed[n.ID] })
	for i := range c.Rounds {
		round := &c.Rounds[i]
		round.Records = slices.DeleteFunc(round.Records, func(r job.Record) bool { return !needed[r.Source] })
		if round.Node != nil && !needed[round.Node.ID] {
			*round = job.Round{Pause: round.Pause, Records: round.Records}
		} else if round.Node != nil {
			round.Node.In, round.Node.Observed = c.Job.Node(round.Node.ID).In, c.Job.Node(round.Node.ID).Observed
		}
	}
}

// simplerHistory leaves out a round or its event, or joins it to the round before.
func simplerHistory(c job.Case) iter.Seq[job.Case] {
	return func(yield func(job.Case) bool) {
		for i := range slices.Backward(c.Rounds) {
			if !yield(edited(c, func(c *job.Case) { c.Rounds = slices.Delete(c.Rounds, i, i+1) })) ||
				!yield(edited(c, func(c *job.Case) { c.Rounds[i] = job.Round{Pause: c.Rounds[i].Pause, Records: c.Rounds[i].Records} })) ||
				!yield(edited(c, func(c *job.Case) { c.Rounds[i].Pause = 0 })) ||
				i > 0 && !yield(edited(c, func(c *job.Case) {
					c.Rounds[i-1].Records = append(c.Rounds[i-1].Records, c.Rounds[i].Records...)
					c.Rounds = slices.Delete(c.Rounds, i, i+1)
				})) {
				return
			}
		}
	}
}

func simplerSettings(c job.Case) iter.Seq[job.Case] {
	changes := []func(*job.Case){
		func(c *job.Case) { c.Job.Parallelism = 1 },
		func(c *job.Case) { c.Job.NoShortcuts = false },
		func(c *job.Case) { c.Job.WorkingCopy = 0 },
		func(c *job.Case) { c.Job.StateLimit = 0 },
		func(c *job.Case) { c.Job.KeyGroups = 0 },
		func(c *job.Case) { c.Job.Padding = 0 },
		func(c *job.Case) { c.Job.Backend = "memory" },
		func(c *job.Case) { c.Job.Guarantee = "none" },
		func(c *job.Case) { c.Job.Strict = false },
		func(c *job.Case) { c.Job.Files = false },
		func(c *job.Case) { c.Job.Hasty = false },
		func(c *job.Case) { c.Job.Policy = "" },
		func(c *job.Case) {
			for i, n := range c.Job.Nodes {
				c.Job.Nodes[i].Partitions = min(n.Partitions, 1)
			}
			for _, round := range c.Rounds {
				for i := range round.Records {
					round.Records[i].Partition = 0
				}
			}
		},
	}
	for i := range c.Job.Nodes {
		for _, change := range []func(*job.Node){
			func(n *job.Node) { n.Fails, n.Once, n.Policy = 0, false, "" },
			func(n *job.Node) { n.Policy = "" },
			func(n *job.Node) { n.Lateness = 0 },
			func(n *job.Node) { n.Early = 0 },
			func(n *job.Node) { n.LateOutput = false },
			func(n *job.Node) { n.Slide = 0 },
			func(n *job.Node) { n.Offset = 0 },
			func(n *job.Node) { n.Left, n.Full = false, false },
			func(n *job.Node) { n.Full = false },
		} {
			changes = append(changes, func(c *job.Case) { change(&c.Job.Nodes[i]) })
		}
	}
	return func(yield func(job.Case) bool) {
		for _, change := range changes {
			if !yield(edited(c, change)) {
				return
			}
		}
	}
}

// fewerRecords leaves out runs of records of a round: long runs first, single records last. It keeps the ticks of longer runs,
// since the rules often need them.
func fewerRecords(c job.Case) iter.Seq[job.Case] {
	return func(yield func(job.Case) bool) {
		for length := 64; length > 0; length /= 2 {
			for i, round := range c.Rounds {
				for from := 0; from < len(round.Records); from += length {
					if !yield(edited(c, func(c *job.Case) {
						c.Rounds[i].Records = nil
						for j, r := range round.Records {
							if j < from || j >= from+length || r.Key == "" && length > 1 {
								c.Rounds[i].Records = append(c.Rounds[i].Records, r)
							}
						}
					})) {
						return
					}
				}
			}
		}
	}
}
