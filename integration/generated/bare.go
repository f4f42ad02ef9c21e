package generated

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/query"
)

// This file has the cases whose programs make no setting.

const (
	// defaultDisorder is the out-of-orderness of a source without a watermark strategy, in ms.
	defaultDisorder = 5000
	// stretch multiplies the times of a bare case, so that its records close windows in spite of that disorder.
	stretch = 20
	// longPause is a silence, in ms, after which the clock has moved a default watermark past the newest record.
	longPause = 20_000
)

// GenerateBare returns the case of a seed whose program makes no setting. It writes to a topic, to files or to a table.
func GenerateBare(seed uint64) job.Case {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 4)), history: true}
	chain := func() bool { g.sparse = true; return g.attemptChain(pick(&g, 1, 1, 2, 3)) }
	for attempt := pick(&g, g.attempt, chain, chain, g.attemptLookups); ; {
		if !attempt() {
			continue
		}
		g.dropSettings()
		g.stretchTimes()
		g.bareHistory()
		if Check(g.Case) == nil {
			return g.Case
		}
	}
}

// attemptLookups builds a join with a slow table whose rows are updated and deleted in every round.
func (g *generator) attemptLookups() bool {
	g.settings()
	for i := 1; i < len(g.Rounds); i++ {
		g.Rounds[i].Event, g.straggling[i] = job.Down, false // sources have rows only for such rounds
	}
	g.extend(g.link(job.TableJoin, g.source("")), job.Map, job.Tally, job.Window, job.Timers)
	return true
}

// dropSettings leaves the graph and the kind of its sink. A function that fails once stays, since the job then restarts.
func (g *generator) dropSettings() {
	j := job.Job{Nodes: g.Job.Nodes, Bare: true, Parallelism: 1, Backend: "memory", Guarantee: "exactly-once", Table: g.Job.Table && g.oneIn(2)}
	j.Files, j.Hasty = !j.Table && g.oneIn(4), j.Table
	for i := range j.Nodes {
		n := &j.Nodes[i]
		n.Lateness, n.Early, n.Policy, n.Once = 0, 0, "", n.Fails > 0
		if n.Kind == job.Final {
			n.Kind = job.Map
		}
	}
	g.Job = j
}

func (g *generator) stretchTimes() {
	for i := range g.Job.Nodes {
		n := &g.Job.Nodes[i]
		if n.Kind == job.Source {
			n.Disorder = defaultDisorder
		}
		if n.Count > 0 {
			continue
		}
		for _, span := range []*int64{&n.Size, &n.Slide, &n.Offset, &n.Gap, &n.Lower, &n.Upper} {
			*span *= stretch
		}
	}
	for _, round := range g.Rounds {
		for i := range round.Records {
			round.Records[i].Time *= stretch
		}
	}
}

// bareHistory gives most rounds an event, and one a long pause.
func (g *generator) bareHistory() {
	for i := 1; i < len(g.Rounds); i++ {
		round := job.Round{Records: g.Rounds[i].Records}
		round.Event = pick(g, "", "", "", job.Kill, job.Kill, job.Down, job.Stop, job.Release, job.Rescale, job.KillNode)
		if round.Event != "" && round.Event != job.Down {
			round.Wait = pick(g, 0, 10, 50, 150)
		}
		if round.Event == job.Rescale {
			round.Parallelism = pick(g, 2, 3)
		}
		g.Rounds[i] = round
	}
	g.Rounds[1+g.IntN(len(g.Rounds)-1)].Pause = longPause
}

// checkBare keeps only the bare cases that have the answer of a batch query.
func (in *inspection) checkBare() error {
	switch {
	case !in.Job.Bare:
		return nil
	case in.stragglers:
		return errors.New("a batch query has no late records")
	case len(in.Rounds) == 1 || slices.ContainsFunc(in.Job.Nodes, func(n job.Node) bool { return n.Kind == job.Source && n.Disorder != defaultDisorder }):
		return errors.New("a bare job reads topics in several rounds, with the default out-of-orderness")
	}
	_, err := query.Of(in.Case)
	return err
}

// writeRowsFirst writes the rows of table joins before the other records of a round, so every value must meet them.
func (x *run) writeRowsFirst(records []job.Record) error {
	tables := tablesOf(x.Job)
	isRow := func(r job.Record) bool { return tables[r.Source] == job.TableJoin }
	if err := x.write(slices.DeleteFunc(slices.Clone(records), func(r job.Record) bool { return !isRow(r) })); err != nil {
		return err
	}
	return x.write(slices.DeleteFunc(slices.Clone(records), isRow))
}
