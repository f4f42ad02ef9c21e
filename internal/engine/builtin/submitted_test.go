package builtin

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func submittedTop() *holdfastv1.Operator {
	return &holdfastv1.Operator{
		Uid:        "best",
		Inputs:     []*holdfastv1.OperatorInput{{OperatorUid: "totals", Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}},
		BuiltIn:    &holdfastv1.BuiltIn{Name: "top", Properties: map[string]string{"n": "3", "order": "desc,asc", "type": "pickle"}},
		Definition: &holdfastv1.OperatorDefinition{Windows: &holdfastv1.WindowDefinition{SizeMs: 60, SlideMs: 30}, DataTimeLagMs: 7},
	}
}

func TestComplete_AddsTheStatesAndTheDefinition(t *testing.T) {
	o := submittedTop()
	require.NoError(t, Complete(o))
	var states []string
	for _, s := range o.States {
		if !s.OnlyIfRestored {
			states = append(states, s.Name)
		}
	}
	if want := []string{"windows-bytes", "provisional-inputs", "$event-time", "$processing-time", "$data-time"}; !slices.Equal(states, want) {
		t.Errorf("the states are %q, want %q", states, want)
	}
	d := o.Definition
	if d.Aggregates[0].Kind != "top 3 desc,asc of pickle" || d.Windows.SlideMs != 30 || d.DataTimeLagMs != 7 || !d.Withdraws {
		t.Errorf("the definition is %v", d)
	}
}

func TestComplete_NamesTheMistake(t *testing.T) {
	type operator = holdfastv1.Operator
	for want, change := range map[string]func(o *operator){
		`one of distinct, top, got "median"`:  func(o *operator) { o.BuiltIn.Name = "median" },
		`no property "limit"`:                 func(o *operator) { o.BuiltIn.Properties["limit"] = "3" },
		`from 1 to 10000, got "0"`:            func(o *operator) { o.BuiltIn.Properties["n"] = "0" },
		"needs at least one field":            func(o *operator) { delete(o.BuiltIn.Properties, "order") },
		"top: the operator needs windows":     func(o *operator) { o.Definition = nil },
		"got count windows":                   func(o *operator) { o.Definition.Windows = &holdfastv1.WindowDefinition{Count: 2, CountSlide: 2} },
		"at most 100 years":                   func(o *operator) { o.Definition.Windows.SizeMs = 1 << 63 },
		"use a larger slide":                  func(o *operator) { o.Definition.Windows.SizeMs = 1 << 30 },
		`the windows of operator "best"`:      func(o *operator) { o.Definition.Windows = &holdfastv1.WindowDefinition{} },
		"must have PARTITIONING_HASH":         func(o *operator) { o.Inputs = append(o.Inputs, nil) },
		"needs at least one input":            func(o *operator) { o.Inputs = nil },
		"cannot be a source or a sink":        func(o *operator) { o.Sink = &holdfastv1.SinkSpec{} },
		"distinct: the operator takes no win": func(o *operator) { o.BuiltIn = &holdfastv1.BuiltIn{Name: "distinct"} },
		"the time to live in ms must be":      func(o *operator) { o.BuiltIn, o.Definition = &holdfastv1.BuiltIn{Name: "distinct"}, nil },
	} {
		o := submittedTop()
		change(o)
		if err := Complete(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
