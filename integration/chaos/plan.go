package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Kind is a kind of fault.
type Kind string

// The kinds.
const (
	LeaderKilled    Kind = "leader killed"
	FollowerKilled  Kind = "follower killed"
	HostKilled      Kind = "host killed"
	AllKilled       Kind = "all nodes killed"
	OperatorKilled  Kind = "operator killed"
	BrokerKilled    Kind = "broker killed"
	LeaderStopped   Kind = "leader stopped"
	FollowerStopped Kind = "follower stopped"
	HostStopped     Kind = "host stopped"
	OperatorStopped Kind = "operator stopped"
	BrokerStopped   Kind = "broker stopped"
	LinkCut         Kind = "link cut"
	LinkCutBoth     Kind = "link cut both ways"
	NodeAlone       Kind = "node alone"
	ClientsCutOff   Kind = "clients of a node cut off"
	LinkSlow        Kind = "link slow"
	DiskHung        Kind = "disk hung"
	DiskFull        Kind = "disk full"
	MountLate       Kind = "mount late"
	// TopicRecreated deletes the input and creates it again; PartitionsAdded gives it one more partition. A person decides
	// how the job continues.
	TopicRecreated  Kind = "topic created again"
	PartitionsAdded Kind = "partition added"
	// Rescaled is no fault: a stop with a savepoint, and a job with another parallelism and
	// state backend from there.
	Rescaled Kind = "rescaled"
)

// weights are how often kinds are chosen, in an order that is part of the plan.
var weights = []struct {
	kind   Kind
	weight int
	alone  bool
}{
	{LeaderKilled, 5, false}, {FollowerKilled, 3, false}, {HostKilled, 5, false}, {AllKilled, 1, true},
	{OperatorKilled, 8, false}, {BrokerKilled, 4, false},
	{LeaderStopped, 3, false}, {FollowerStopped, 2, false}, {HostStopped, 4, false}, {OperatorStopped, 4, false}, {BrokerStopped, 2, false},
	{LinkCut, 2, false}, {LinkCutBoth, 2, false}, {NodeAlone, 2, false}, {ClientsCutOff, 2, false}, {LinkSlow, 2, false},
	{DiskHung, 2, true}, {DiskFull, 2, true}, {MountLate, 3, true}, {TopicRecreated, 3, true}, {PartitionsAdded, 2, true},
	{Rescaled, 4, true},
}

// Fault is one fault of a plan. Pick chooses among those whom it can hit at its time.
type Fault struct {
	Kind Kind
	Pick int
}

// Step is faults at the same time, and how long they last.
type Step struct {
	Faults []Fault
	Lasts  time.Duration
}

// String is one line of a printed plan.
func (s Step) String() string {
	var names []string
	for _, f := range s.Faults {
		names = append(names, fmt.Sprintf("%s (%d)", f.Kind, f.Pick))
	}
	return fmt.Sprintf("%-60s for %s", strings.Join(names, " and "), s.Lasts)
}

// maxPick bounds Fault.Pick.
const maxPick = 60

// Plan is the steps of a seed, and nothing else decides them. Longest bounds how long one
// lasts.
type Plan struct {
	Seed    uint64
	Longest time.Duration
}

// Step returns the i-th step, from 0.
func (p Plan) Step(i int) Step {
	r := rand.New(rand.NewPCG(p.Seed, uint64(i)))
	first := choose(r, func(int) bool { return true })
	s := Step{Faults: []Fault{{weights[first].kind, r.IntN(maxPick)}}, Lasts: time.Duration(r.Int64N(int64(p.Longest/time.Millisecond))) * time.Millisecond}
	if !weights[first].alone && r.IntN(3) == 0 {
		second := choose(r, func(k int) bool { return k != first && !weights[k].alone })
		s.Faults = append(s.Faults, Fault{weights[second].kind, r.IntN(maxPick)})
	}
	return s
}

// choose draws an index of weights among those allowed.
func choose(r *rand.Rand, allowed func(int) bool) int {
	sum := 0
	for k, w := range weights {
		if allowed(k) {
			sum += w.weight
		}
	}
	n := r.IntN(sum)
	for k, w := range weights {
		if !allowed(k) {
			continue
		}
		n -= w.weight
		if n < 0 {
			return k
		}
	}
	return 0 // never: the weights add up to their sum
}

// Kinds returns all kinds in their order.
func Kinds() []Kind {
	var out []Kind
	for _, w := range weights {
		out = append(out, w.kind)
	}
	return slices.Clip(out)
}
