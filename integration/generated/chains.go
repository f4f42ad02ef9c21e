package generated

import (
	"math/rand/v2"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/reference"
)

// GenerateChain returns a case of a seed whose results change on the way: a chain of up to three windows or joins, with
// functions between them, that writes to a table, to files or to a topic.
func GenerateChain(seed uint64, history bool) job.Case {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 2)), history: history, sparse: true}
	for length := pick(&g, 1, 2, 2, 3, 3, 3); ; {
		if g.attemptChain(length) {
			g.vary()
			return g.Case
		}
	}
}

func (g *generator) attemptChain(length int) bool {
	g.chainSettings()
	last := g.source("")
	if Check(g.Case) != nil {
		return false
	}
	if g.oneIn(3) {
		last = g.extend(last, job.Map, job.Rekey, job.Split, job.Running)
	}
	if g.oneIn(8) {
		last = g.extend(g.extend(last, job.Final), job.Timers, job.Timeout)
	}
	for range length {
		next := g.extend(last, job.Window, job.Window, job.Window, job.Window, job.WindowJoin, job.IntervalJoin, job.IntervalJoin, job.AsOfJoin, job.Distinct)
		if next == last {
			return false
		}
		last = next
		if g.acting && g.oneIn(2) { // here the results of a window still have their order
			last = g.extend(last, job.Running, job.Lag, job.Lag, job.Timers, job.Timeout, countWindow)
		}
		for range pick(g, 0, 0, 1, 1, 2) {
			last = g.extend(last, job.Map, job.Filter, job.Filter, job.Split, job.Rekey, job.Rekey, job.Rebalance, job.Rebalance,
				job.Union, job.TableJoin, job.Final)
		}
		if g.oneIn(4) {
			last = g.extend(last, job.Lag, job.Tally, job.Async, job.Timers, countWindow)
		}
	}
	for i, n := range g.Job.Nodes {
		if n.Kind == job.Source || g.oneIn(2) {
			g.try(func() { g.Job.Nodes[i].Observed = false })
		}
	}
	if g.Job.Files && !g.oneIn(4) {
		g.try(func() { g.Job.Files = false }) // a topic takes their place
	}
	if g.oneIn(4) {
		g.try(g.failure)
	}
	g.events()
	return g.Job.Provisional(last)
}

func (g *generator) chainSettings() {
	g.Case = job.Case{Job: job.Job{
		Parallelism: pick(g, 1, 2, 2, 3), Backend: pick(g, "memory", "memory", "filesystem", "filesystem", "rocksdb"),
		Guarantee: "exactly-once", Hasty: !g.oneIn(8),
	}}
	// Without haste, only lateness and early results change a result. They do so in strict time too.
	g.Job.Strict = !g.Job.Hasty && g.oneIn(3)
	g.Job.Files = g.Job.Hasty && g.oneIn(4)
	g.Job.Table = !g.Job.Files
	g.acting = g.Job.Hasty && g.oneIn(2)
	rounds := pick(g, 2, 3, 3, 4)
	g.Rounds, g.straggling = make([]job.Round, rounds), make([]bool, rounds)
	for i := 1; i < rounds; i++ {
		g.straggling[i] = !g.Job.Hasty && g.oneIn(2)
		g.Rounds[i].Pause = pick(g, 0, 100)
		if g.Job.Hasty {
			g.Rounds[i].Pause = pick(g, 0, 700, 1200, 1200, 2000)
		}
		if g.history && g.oneIn(8) {
			g.Rounds[i].Event = job.Down
		}
	}
}

// extend adds a node of one of some kinds that reads the last one and emits something. It returns the new last node.
func (g *generator) extend(last string, kinds ...job.Kind) string {
	for range 10 {
		before := g.Clone()
		id := g.link(pick(g, kinds...), last)
		if Check(g.Case) == nil {
			if outcome, _ := reference.Run(g.Case); outcome.Emitted[id] > 0 {
				return id
			}
		}
		g.Case = before
	}
	return last
}

// countWindow asks link for a window by count.
const countWindow job.Kind = "countWindow"

func (g *generator) link(kind job.Kind, last string) string {
	if kind == countWindow {
		return g.add(job.Node{
			Kind: job.Window, In: []string{last}, Observed: true,
			Count: pick[int64](g, 2, 3), Slide: pick[int64](g, 0, 0, 1), Aggregate: pick(g, "count", "own", "ordered"),
		})
	}
	if kind == job.AsOfJoin && g.oneIn(2) {
		rows := g.link(job.Window, g.source(""))
		if g.oneIn(2) {
			rows = g.link(job.Filter, rows)
		}
		return g.add(job.Node{Kind: kind, In: []string{last, rows}, Observed: true, Left: g.oneIn(2)})
	}
	other := pick(g, g.Job.Nodes...).ID
	if (kind == job.WindowJoin || kind == job.IntervalJoin) && g.oneIn(2) {
		other = g.source("")
	}
	n := g.nodeOf(kind, last, other)
	n.Observed = true
	if kind == job.Window && g.oneIn(4) {
		n.Early = 40
	}
	if g.acting {
		n.Early, n.Lateness = 0, 0
	}
	if kind == job.WindowJoin && n.Slide > 0 { // a pair in two windows would be two results with one key in the table
		n.Observed = false
		return g.link(job.Window, g.add(n))
	}
	if (kind == job.WindowJoin || kind == job.IntervalJoin) && g.oneIn(3) {
		n.In[0], n.In[1] = n.In[1], n.In[0]
	}
	return g.add(n)
}
