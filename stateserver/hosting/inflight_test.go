package hosting

import (
	"fmt"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Records were on their way from "parse" to the first input of "count" when the version before was killed.
func TestReroute_FindsTheInputInANewVersion(t *testing.T) {
	for name, c := range map[string]struct {
		operators []string // each as its uid and its inputs; the uid of a new one has a plus
		want      string
	}{
		"unchanged":           {[]string{"count parse"}, "count 0 parse"},
		"a map before it":     {[]string{"+clean parse", "count +clean"}, "count 0 +clean"},
		"another input first": {[]string{"count +more parse"}, "count 1 parse"},
		"renamed":             {[]string{"print parse", "+tally parse"}, "+tally 0 parse"},
		"removed":             {[]string{"print parse"}, ""},
	} {
		spec := &holdfastv1.JobSpec{}
		for _, o := range c.operators {
			words := strings.Fields(o)
			operator := &holdfastv1.Operator{Uid: words[0]}
			for _, in := range words[1:] {
				operator.Inputs = append(operator.Inputs, &holdfastv1.OperatorInput{OperatorUid: in})
			}
			spec.Operators = append(spec.Operators, operator)
		}
		got, r := "", &holdfastv1.InFlightRecords{OperatorUid: "count", FromUid: "parse"}
		if reroute(spec, r, func(uid string) bool { return uid[0] == '+' }) {
			got = fmt.Sprintf("%s %d %s", r.OperatorUid, r.Input, r.FromUid)
		}
		if got != c.want {
			t.Errorf("%s: the records go to %q, want %q", name, got, c.want)
		}
	}
}
