// Package generated makes jobs with input and a history from a seed, runs them with the client of each language, and compares
// their results with those of a reference. DESIGN.md describes it.
package generated

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// Generate returns the case of a seed. With history, its job is killed, rescaled or replaced on the way.
func Generate(seed uint64, history bool) job.Case {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), history: history}
	if history {
		g.Rand = rand.New(rand.NewPCG(seed, 1))
	}
	for {
		if g.attempt() {
			g.Case = withFiles(g.Case, seed)
			g.vary()
			return g.Case
		}
	}
}

// generator builds a case step by step, and takes back each step after which the case breaks a rule.
type generator struct {
	*rand.Rand
	job.Case
	history bool
	// straggling has the rounds in which time stands still.
	straggling []bool
	// sparse makes sources write few records in a round, no two alike, and lets partitions sit rounds out.
	sparse bool
	// acting gives a chain more functions with state, and neither lateness nor early results, which would pass their holds.
	acting bool
}

func pick[T any](g *generator, of ...T) T { return of[g.IntN(len(of))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) attempt() bool {
	g.settings()
	g.source("")
	if g.oneIn(2) {
		g.source("")
	}
	if Check(g.Case) != nil {
		return false
	}
	for want, tries := len(g.Job.Nodes)+1+g.IntN(5), 0; len(g.Job.Nodes) < want && tries < 50; tries++ {
		g.try(g.node)
	}
	// Fewer observers leave longer paths on which functions may fail.
	for i := range g.Job.Nodes {
		if !g.oneIn(5) {
			g.try(func() { g.Job.Nodes[i].Observed = false })
		}
	}
	for range pick(g, 0, 0, 1, 2, 4) {
		g.try(g.failure)
	}
	g.events()
	return slices.ContainsFunc(g.Job.Nodes, func(n job.Node) bool { return n.Timed() || n.Count > 0 || n.Kind == job.TableJoin })
}

func (g *generator) events() {
	for i := 1; i < len(g.Rounds); i++ {
		for tries := 0; g.history && g.Rounds[i].Event == "" && tries < 3; tries++ {
			g.try(func() { g.event(&g.Rounds[i]) })
		}
	}
}

// try takes a step, and reports whether the case has kept it.
func (g *generator) try(step func()) bool {
	before := g.Clone()
	step()
	if Check(g.Case) != nil {
		g.Case = before
		return false
	}
	return true
}

func (g *generator) settings() {
	g.Case = job.Case{Job: job.Job{
		Parallelism: pick(g, 1, 1, 2, 2, 3), Backend: pick(g, "memory", "memory", "filesystem", "filesystem", "rocksdb"),
		Guarantee: pick(g, "none", "at-least-once", "exactly-once"), Policy: pick(g, "", job.Skip, job.DeadLetter),
	}}
	rounds := pick(g, 1, 1, 2, 3, 4)
	if g.history {
		g.Job.Guarantee, rounds = "exactly-once", pick(g, 2, 3, 4)
	}
	g.Job.Hasty = rounds > 1 && g.oneIn(4)
	g.Job.Strict = !g.Job.Hasty && g.oneIn(2)
	g.Rounds, g.straggling = make([]job.Round, rounds), make([]bool, rounds)
	for i := 1; i < rounds; i++ {
		g.straggling[i] = !g.Job.Hasty && g.oneIn(3)
		if g.history && g.oneIn(4) {
			g.Rounds[i].Event = job.Down
		}
		if g.Job.Hasty {
			g.Rounds[i].Pause = pick(g, 400, 800, 1200)
		}
	}
}

func (g *generator) add(n job.Node) string {
	n.ID = fmt.Sprint(string(n.Kind[:1]), len(g.Job.Nodes))
	g.Job.Nodes = append(g.Job.Nodes, n)
	return n.ID
}

// source adds a source with its records. table is the kind of join that it has rows for, if any.
func (g *generator) source(table job.Kind) string {
	n := job.Node{Kind: job.Source, Observed: table == "", Partitions: pick(g, 1, 1, 2, 3), Disorder: pick[int64](g, 0, 50, 120, 300)}
	id := g.add(n)
	keys := []string{"a", "a", "a", "b", "b", "c", "d", "r0", "r1"}[:pick(g, 3, 5, 9)]
	// Some partitions stay empty, some get most keys, and some lag.
	used, scattered := pick(g, n.Partitions, n.Partitions, n.Partitions, max(n.Partitions-1, 1)), table == "" && g.oneIn(4)
	newest := make([]int64, used)
	for p := range newest {
		newest[p] = g.Int64N(200)
	}
	numbers := g.Perm(99)
	for i := range g.Rounds {
		round := &g.Rounds[i]
		count, silent := pick(g, 2, 6, 12, 24), -1
		if g.sparse {
			count, silent = pick(g, 2, 4, 6, 10), g.IntN(4*used)
		}
		if table != "" && g.straggling[i] || table == job.TableJoin && i > 0 && round.Event != job.Down {
			count = 0
		}
		for range count {
			r := job.Record{Source: id, Key: pick(g, keys...), N: 1 + g.Int64N(99)}
			r.Partition = int(r.Key[len(r.Key)-1]) % used
			if scattered {
				r.Partition = g.IntN(used)
			}
			if r.Partition == silent {
				continue
			}
			if g.sparse {
				r.N, numbers = 1+int64(numbers[0]), numbers[1:]
			}
			if table != "" && g.oneIn(5) {
				r.N = job.Tombstone
			}
			if g.straggling[i] {
				r.Time = min(g.nearEdge(newest[r.Partition]-g.Int64N(700)), newest[r.Partition]-1)
			} else {
				r.Time = max(g.nearEdge(newest[r.Partition]+pick[int64](g, 60, 150, 400)-g.Int64N(150)), newest[r.Partition]-n.Disorder)
				newest[r.Partition] = max(newest[r.Partition], r.Time)
			}
			round.Records = append(round.Records, r)
		}
		for p := 0; p < used && len(g.Rounds) > 1 && !g.straggling[i]; p++ {
			if p == silent {
				continue
			}
			newest[p] += pick[int64](g, 0, 0, 30, 250)
			round.Records = append(round.Records, job.Record{Source: id, Partition: p, Time: newest[p]})
		}
	}
	return id
}

// nearEdge often moves a time to where windows and intervals begin or end, or to a millisecond beside that.
func (g *generator) nearEdge(time int64) int64 {
	if g.oneIn(3) {
		return time
	}
	return time/50*50 + pick[int64](g, -1, 0, 0, 1)
}

// input returns a node to read from, more often a recent one.
func (g *generator) input() string {
	return g.Job.Nodes[max(g.IntN(len(g.Job.Nodes)), g.IntN(len(g.Job.Nodes)))].ID
}

func (g *generator) node() {
	kind := pick(g,
		job.Map, job.Map, job.Filter, job.Split, job.Rekey, job.Rebalance, job.Union, job.Running, job.Timers, job.Timers, job.Timeout, job.Timeout, job.Timeout,
		job.Window, job.Window, job.Window, job.Window, job.Window, job.WindowJoin, job.IntervalJoin, job.IntervalJoin, job.TableJoin, job.AsOfJoin,
		job.Lag, job.Async, job.Final, job.Distinct, job.Distinct)
	n := g.nodeOf(kind, g.input(), pick(g, g.Job.Nodes...).ID)
	n.Observed = true
	g.add(n)
}

// nodeOf returns a node that reads an input, and another if it needs two. For a join with a table it adds the source of the rows.
func (g *generator) nodeOf(kind job.Kind, input, other string) job.Node {
	n := job.Node{Kind: kind, In: []string{input}}
	switch n.Kind {
	case job.Map:
		n.By = 1 + g.Int64N(9)
	case job.Filter, job.Rekey:
		n.By = pick[int64](g, 2, 3, 5)
	case job.Async:
		n.By = pick[int64](g, 1, 2, 100)
	case job.Distinct:
		n.Size = pick[int64](g, 50, 100, 300, wholeCase)
	case job.Union:
		n.In = append(n.In, other)
	case job.Timeout:
		n.Size = pick[int64](g, 50, 100, 300)
	case job.Timers:
		n.Size = pick[int64](g, 50, 200, 600)
	case job.Window:
		n.Aggregate = pick(g, "count", "count", "sum", "min", "max", "nullable", "reduce", "own", "named", "kept", "ordered", "ordered", "top", "top")
		if g.oneIn(6) {
			n.Count, n.Slide = pick[int64](g, 1, 2, 3, 4), pick[int64](g, 0, 0, 1, 2, 5)
			break
		}
		g.windows(&n)
		n.Lateness, n.LateOutput = pick[int64](g, 0, 0, 100, 500), g.oneIn(4)
	case job.WindowJoin:
		n.In, n.Left = append(n.In, other), g.oneIn(2)
		n.Full = n.Left && g.oneIn(2)
		g.windows(&n)
	case job.IntervalJoin:
		n.In, n.Left, n.Lower = append(n.In, other), g.oneIn(2), pick[int64](g, -300, -100, 0, 0, 50)
		n.Upper = n.Lower + pick[int64](g, 0, 100, 200, 450)
		n.Full = n.Left && g.oneIn(2)
	case job.TableJoin, job.AsOfJoin:
		rows := g.source(n.Kind)
		if n.Kind == job.TableJoin && g.history { // a slow table loses every race with its stream
			rows = g.add(job.Node{Kind: job.Map, In: []string{rows}, Delay: 15})
		}
		n.In, n.Left = append(n.In, rows), g.oneIn(2)
	}
	return n
}

func (g *generator) windows(n *job.Node) {
	if g.oneIn(3) {
		n.Gap = pick[int64](g, 50, 100, 170, 300)
		return
	}
	n.Size, n.Offset = pick[int64](g, 100, 200, 300, 600, 1200), pick[int64](g, 0, 0, 0, 50)
	n.Slide = pick[int64](g, 0, 0, 0, 100, 200, 400)
	if n.Slide == n.Size {
		n.Slide = 0
	}
}

func (g *generator) failure() {
	n := &g.Job.Nodes[g.IntN(len(g.Job.Nodes))]
	n.Fails, n.Policy = pick[int64](g, 2, 3, 5), pick(g, "", "", "", job.Skip, job.DeadLetter, job.Retry, job.Fail)
	n.Once = g.Job.PolicyOf(*n) == job.Retry || g.Job.PolicyOf(*n) == job.Fail
}

func (g *generator) event(round *job.Round) {
	round.Event = pick(g, job.Kill, job.Kill, job.KillNode, job.Rescale, job.Rescale, job.Release, job.Change, job.Change, job.Refused, job.Refused)
	switch round.Event {
	case job.Change, job.Refused:
		var changes []job.Node
		for _, n := range g.Job.Nodes {
			changes = append(changes, changesOf(n, round.Event, g.Job.Strict)...)
		}
		if len(changes) == 0 {
			round.Event = ""
			return
		}
		round.Node = &changes[g.IntN(len(changes))]
	case job.Rescale:
		round.Parallelism = 1 + (g.Job.Parallelism+g.IntN(2))%3
		fallthrough
	default:
		round.Wait = pick(g, 0, 10, 50, 150)
	}
}
