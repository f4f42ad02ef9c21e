package generated

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// GenerateEnding returns a case of a seed that writes to a table, and that is drained, stopped, finished or killed and then runs again.
func GenerateEnding(seed uint64) job.Case {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 3)), sparse: true}
	chain := func() bool { return g.attemptChain(pick(&g, 1, 2, 2, 3)) }
	for attempt := pick(&g, chain, chain, g.attemptNewest, g.attemptRevisedTable); ; {
		if attempt() && g.Job.Table && Check(g.Case) == nil {
			g.endings()
			g.vary()
			return g.Case
		}
	}
}

// hastyTable begins a case whose results the clock causes.
func (g *generator) hastyTable() {
	g.chainSettings()
	for !g.Job.Hasty || !g.Job.Table {
		g.chainSettings()
	}
}

// attemptNewest builds a job that keeps each key's newest window in its table, and so depends on the order of final().
func (g *generator) attemptNewest() bool {
	g.hastyTable()
	last := g.link(job.Window, g.source(""))
	for range pick(g, 0, 0, 1, 2) {
		last = g.link(pick(g, job.Map, job.Filter, job.TableJoin), last)
	}
	g.observeOnly(g.link(job.Final, last))
	g.Job.Latest = true
	return !slices.ContainsFunc(g.Job.Nodes, func(n job.Node) bool { return n.Count > 0 })
}

// attemptRevisedTable builds a table join whose rows are revised and withdrawn, before values come in a last round.
func (g *generator) attemptRevisedTable() bool {
	g.hastyTable()
	source := g.source("")
	rows := g.link(job.Filter, g.link(job.Window, source))
	values := g.add(job.Node{Kind: job.Source, Partitions: 1})
	g.observeOnly(g.add(job.Node{Kind: job.TableJoin, In: []string{values, rows}, Left: !g.oneIn(4)}))
	last := &g.Rounds[len(g.Rounds)-1]
	for p := range g.Job.Node(source).Partitions {
		last.Records = append(last.Records, job.Record{Source: source, Partition: p, Time: wholeCase})
	}
	var lookUps job.Round
	for i, key := range []string{"a", "b", "c", "d", "r0", "r1"} {
		lookUps.Records = append(lookUps.Records, job.Record{Source: values, Time: wholeCase, Key: key, N: int64(1 + i)})
	}
	g.Rounds = append(g.Rounds, lookUps)
	return true
}

func (g *generator) observeOnly(id string) {
	for i, n := range g.Job.Nodes {
		g.Job.Nodes[i].Observed = n.ID == id
	}
}

// endings gives each round an event. A job that cannot continue after a drain may get one after its last records.
func (g *generator) endings() {
	for i := 1; i < len(g.Rounds); i++ {
		for tries := 0; g.Rounds[i].Event == "" && tries < 5; tries++ {
			g.try(func() {
				round := &g.Rounds[i]
				round.Event = pick(g, job.Drain, job.Drain, job.Drain, job.Drain, job.Finish, job.Finish, job.Stop, job.Stop, job.Stop, pick(g, job.Kill, job.Kill, job.DrainDown))
				if round.Event != job.Finish && round.Event != job.DrainDown {
					round.Wait = pick(g, 0, 0, 10, 50, 150)
				}
				if round.Event != job.Kill && round.Event != job.DrainDown {
					round.Parallelism = pick(g, 0, 0, 0, 1, 2, 3)
				}
			})
		}
	}
	if !keepsWindows(g.Job) && g.oneIn(2) {
		g.try(func() { g.Rounds = append(g.Rounds, job.Round{Event: job.Drain}) })
	}
}

// keepsWindows reports whether a job must continue after the end of time, because its table takes every result back.
func keepsWindows(j job.Job) bool {
	return j.Table && j.Hasty && !slices.ContainsFunc(j.Nodes, func(n job.Node) bool {
		return (n.Kind == job.Final || n.Irreversible()) && j.Provisional(n.ID)
	})
}

// endsTime reports whether a round's event takes the watermark to the end of time.
func endsTime(round job.Round) bool { return round.Event == job.Drain || round.Event == job.Finish }

func (in *inspection) checkEnding(i int, round job.Round) error {
	asOf := slices.ContainsFunc(in.Job.Nodes, func(n job.Node) bool { return n.Kind == job.AsOfJoin })
	switch {
	case round.Event == job.Finish && (!keepsWindows(in.Job) || in.newcomers || asOf):
		return errors.New("the end of the input closes its windows, or does not wait for a table or a partition without records")
	case round.Event == job.Drain && !keepsWindows(in.Job) && (i < len(in.Rounds)-1 || len(round.Records) > 0):
		return errors.New("the run after the drain may be refused, so no record can follow")
	}
	return nil
}
