package jobspec

import (
	"fmt"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

func TestGuarantees_SayWhatAPauseDoes(t *testing.T) {
	operator := func(uid string) *holdfastv1.Operator {
		switch uid {
		case "window":
			return &holdfastv1.Operator{Definition: &holdfastv1.OperatorDefinition{Windows: &holdfastv1.WindowDefinition{SizeMs: 1}}}
		case "final", "hold":
			return &holdfastv1.Operator{Hold: &holdfastv1.Hold{Implicit: uid == "hold"}}
		case "old-final":
			return &holdfastv1.Operator{States: []*holdfastv1.StateDescriptor{{Name: resultflow.InputsState}}}
		case "timers":
			return &holdfastv1.Operator{States: []*holdfastv1.StateDescriptor{{Name: "$event-time"}}}
		case "keyed":
			return &holdfastv1.Operator{States: []*holdfastv1.StateDescriptor{{Name: "sum"}}}
		}
		return &holdfastv1.Operator{}
	}
	timers, versions := ". "+fmt.Sprintf(firesInPauses, "timers"), ". "+fmt.Sprintf(seesEachVersion, "keyed")
	for path, want := range map[string]string{
		"timers":                 timers,
		"timers final":           timers,
		"old-final timers":       timers,
		"final map timers":       "",
		"strict timers":          "",
		"window map":             "",
		"window map keyed":       versions,
		"window hold timers":     "",
		"window old-final keyed": "",
	} {
		s := &holdfastv1.JobSpec{StrictTime: strings.HasPrefix(path, "strict"), Operators: []*holdfastv1.Operator{{Uid: "in", Source: &holdfastv1.SourceSpec{}}}}
		for i, uid := range strings.Fields(path + " print") {
			o := operator(uid)
			o.Uid, o.Inputs = uid, []*holdfastv1.OperatorInput{{OperatorUid: s.Operators[i].Uid}}
			s.Operators = append(s.Operators, o)
		}
		if _, got, _ := strings.Cut(Guarantees(s)[0].Text, enableExactlyOnce); got != want {
			t.Errorf("%s: the guarantee ends with %q, want %q", path, got, want)
		}
	}
}
