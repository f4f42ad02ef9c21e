package resultflow

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestRoute_TheClockClosesOnlyWhatCanBeReplaced(t *testing.T) {
	window := Operator{Role: Defined, Definition: &holdfastv1.OperatorDefinition{
		Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: &holdfastv1.WindowDefinition{SizeMs: 1000, SlideMs: 1000},
	}}
	var (
		topic, table, printer, function = Operator{Role: Opaque}, Operator{Role: Upserting}, Operator{Role: Printing}, Operator{Role: Stateless}

		asks     = Operator{Role: Opaque, Inputs: []Input{{Revisions: true}}}
		late     = Operator{Role: Opaque, Inputs: []Input{{Side: true}}}
		hold     = Operator{Role: Holding, Hold: &holdfastv1.Hold{Implicit: true}}
		final    = Operator{Role: Holding, Hold: &holdfastv1.Hold{}}
		within   = Operator{Role: Holding, Hold: &holdfastv1.Hold{LongestWaitMs: 1}}
		joinRows = Operator{Role: Defined, Inputs: []Input{{Table: true}}, Definition: &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN}}
	)
	for name, c := range map[string]struct {
		branches [][]Operator
		waits    bool
	}{
		"a topic":                    {[][]Operator{{function, topic}}, true},
		"a function without readers": {[][]Operator{{function}}, true},
		"files":                      {[][]Operator{{hold, topic}}, true},
		"final":                      {[][]Operator{{final, printer}}, true},
		"the table of a join":        {[][]Operator{{joinRows, table}}, true},
		"a window and a topic":       {[][]Operator{{window, topic}}, true},
		"a table and a topic":        {[][]Operator{{table}, {topic}}, true},
		"a table and files":          {[][]Operator{{table}, {hold, topic}}, true},
		"a request and a topic":      {[][]Operator{{asks}, {topic}}, true},
		"a table":                    {[][]Operator{{function, window, table}}, false},
		"print":                      {[][]Operator{{function, printer}}, false},
		"a table and late records":   {[][]Operator{{table}, {late}}, false},
		"a table and final":          {[][]Operator{{table}, {final, topic}}, false},
		"a table and a later window": {[][]Operator{{table}, {window, topic}}, false},
		"a longest wait":             {[][]Operator{{within, topic}}, false},
		"a request and files":        {[][]Operator{{asks}, {hold, topic}}, false},
	} {
		for _, strict := range []bool{false, true} {
			settings, first := Settings{StrictTime: strict}, window
			first.Plan(settings)
			all := []*Operator{&first}
			for _, branch := range c.branches {
				from := &first
				for _, o := range branch {
					var in Input
					if len(o.Inputs) > 0 {
						in = o.Inputs[0]
					}
					in.From = from
					o.Inputs = []Input{in}
					o.Plan(settings)
					all, from = append(all, &o), &o
				}
			}
			Route(all, settings)
			if want := c.waits && !strict; first.WaitsForData != want {
				t.Errorf("%s, strict time %v: the window waits for the data: %v, want %v", name, strict, first.WaitsForData, want)
			}
		}
	}
}
