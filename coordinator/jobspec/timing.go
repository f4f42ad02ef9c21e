package jobspec

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// The formats of the warnings about operators that act on a guess of the clock. Each takes the operator's uid.
const (
	firesInPauses = "If the input pauses, the clock fires the event-time timers of %s, and their output stays even if earlier records follow. " +
		"To let them wait for the data, put final() before it"
	seesEachVersion = "If a pause makes a window or a join revise a result, %s takes each version for a new value. " +
		"To give it each result once, put final() before it"
)

// timingWarnings returns, for each operator, what a pause of the input does upstream of it. It names one operator for each effect.
func timingWarnings(s *holdfastv1.JobSpec) map[string][]string {
	if s.GetStrictTime() {
		return nil
	}
	flow := resultflow.Of(s)
	timers := firstUpstream(s, func(o *holdfastv1.Operator) bool { return coordinator.TimersFollowClock(o, flow[o.Uid]) })
	versions := firstUpstream(s, func(o *holdfastv1.Operator) bool { return o.Sink == nil && flow[o.Uid].SeesEachVersion() })
	warnings := map[string][]string{}
	for uid, cause := range timers {
		warnings[uid] = append(warnings[uid], fmt.Sprintf(firesInPauses, cause))
	}
	for uid, cause := range versions {
		warnings[uid] = append(warnings[uid], fmt.Sprintf(seesEachVersion, cause))
	}
	return warnings
}

// firstUpstream maps the uid of each operator to that of the first matching operator on the way to it, if there is one.
func firstUpstream(s *holdfastv1.JobSpec, matches func(*holdfastv1.Operator) bool) map[string]string {
	first := map[string]string{}
	for _, o := range s.GetOperators() {
		i := slices.IndexFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return first[in.OperatorUid] != "" })
		switch {
		case takesDeadLetters(o):
		case i >= 0:
			first[o.Uid] = first[o.Inputs[i].OperatorUid]
		case matches(o):
			first[o.Uid] = o.Uid
		}
	}
	return first
}
