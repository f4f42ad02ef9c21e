package relational

import (
	"encoding/binary"
	"slices"
)

// buildsKey is the key under which a gate lists the numbers of all builds that may have state.
var buildsKey = []byte("builds")

// findRetired finds the builds that earlier plans had.
func (g *buildGate) findRetired() error {
	listed, err := g.token.state.Get(buildsKey)
	if err != nil {
		return err
	}
	g.retired = slices.Clone(g.spec.GetGate().GetRetired())
	for d := (decoder{rest: listed}); len(d.rest) > 0 && d.err == nil; {
		number := d.int()
		if !slices.Contains(g.retired, number) && !slices.ContainsFunc(g.results, func(r *result) bool { return r.number == number }) {
			g.retired = append(g.retired, number)
		}
	}
	return g.listBuilds()
}

func (g *buildGate) listBuilds() error {
	var listed []byte
	for _, number := range g.retired {
		listed = binary.AppendVarint(listed, number)
	}
	for _, r := range g.results {
		listed = binary.AppendVarint(listed, r.number)
	}
	return g.token.state.Put(buildsKey, listed)
}

// sweep removes the state of retired builds for as long as the step has time.
func (g *buildGate) sweep() error {
	for len(g.retired) > 0 {
		if done, err := g.sweepBuild(g.retired[0]); !done || err != nil {
			g.chain.news = true
			return err
		}
		g.retired = g.retired[1:]
		if err := g.listBuilds(); err != nil {
			return err
		}
	}
	return nil
}

func (g *buildGate) sweepBuild(number int64) (done bool, _ error) {
	if done, err := g.sweepRuns(number); !done || err != nil {
		return false, err
	}
	done = true
	for state, key := range map[string][]byte{pendingState: resultKey(number), copiesState: resultKey(number), errorsState: errorsKey(number)} {
		stored, err := g.bag(state)
		if err != nil {
			return false, err
		}
		err = stored.scan(key, func(e entry) (bool, error) {
			stored.remove(key, e)
			done = g.chain.hasTime()
			return done, g.chain.pace(len(e.row))
		})
		if !done || err != nil {
			return false, err
		}
	}
	for _, name := range []string{tokenNumber, errorsNumber, duplicatesNumber, serialNumber, amendmentsNumber} {
		if err := g.token.state.Put(g.token.sibling(name, number).key, nil); err != nil {
			return false, err
		}
	}
	return true, nil
}

func (g *buildGate) sweepRuns(number int64) (done bool, _ error) {
	r, err := loadRuns(g.node, resultKey(number))
	for more := true; more && err == nil && !r.isEmpty(); more = g.chain.hasTime() {
		err = r.dropBlock()
	}
	return r.isEmpty(), err
}
