package jobspec

import (
	"fmt"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ShiftedResults returns a warning for each left interval join whose results reach an event-time window. An unmatched value may
// land in a later window than the user expects. An SQL query would use the value's own timestamp, but the join learns that the
// value is unmatched only at the end of the interval.
func ShiftedResults(s *holdfastv1.JobSpec) (warnings []string) {
	joinBefore := map[string]*holdfastv1.Operator{}
	for _, o := range s.Operators {
		d := o.GetDefinition()
		if d.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN && d.LeftOuter && d.UpperMs > 0 {
			joinBefore[o.Uid] = o
			continue
		}
		i := slices.IndexFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return joinBefore[in.OperatorUid] != nil })
		if i < 0 {
			continue
		}
		join := joinBefore[o.Inputs[i].OperatorUid]
		if w := d.GetWindows(); w == nil {
			joinBefore[o.Uid] = join
		} else if w.Count == 0 && !w.ProcessingTime {
			warnings = append(warnings, fmt.Sprintf("the windows of %q count a value that has no partner in the join %q at the end of its interval, %s after "+
				"its own time, and a pair at the later of its two times. To group by the left value's own time, put its period into the key of the "+
				"windows, and add up the rows of each period", o.Uid, join.Uid, time.Duration(join.Definition.UpperMs)*time.Millisecond))
		}
	}
	return warnings
}
