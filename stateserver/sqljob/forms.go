package sqljob

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// This file keeps an edit from changing how a job of release 0.4.0 reads and writes topics and files (rule Q103).

// checkFormsOf refuses a script that asks for the forms of another release.
func checkFormsOf(script string) error {
	asked, _ := bind.Setting(script, storedplan.FormsSetting)
	return storedplan.CheckForms(asked)
}

func hasOldForms(o *planv1.Operator) bool {
	c := connectorOf(o)
	return (c.GetName() == logical.Kafka || c.GetName() == logical.Filesystem) && c.GetEdition() == 0
}

// keepReading makes the sources of a new plan read keys and times as the plan `continued` does, which may be nil.
func keepReading(next *planv1.Plan, continued *stored) {
	if !continued.has(func(o *planv1.Operator) bool { return o.GetSource() != nil && hasOldForms(o) }) {
		return
	}
	for _, o := range lists.Filter(next.GetOperators(), readsRecords) {
		connectorOf(o).Edition = 0
	}
}

// checkForms refuses a plan that would write to a target of the plan `old` in another encoding. `old` may be nil.
func checkForms(next *planv1.Plan, old *stored) error {
	for _, was := range old.operators(func(o *planv1.Operator) bool { return o.GetGate() != nil && hasOldForms(o) }) {
		for _, now := range next.GetOperators() {
			if now.GetGate() == nil || !sharesTopic(connectorOf(was), connectorOf(now)) {
				continue
			}
			if change, option := formChange(was.GetGate(), now.GetGate()); change != "" {
				return fmt.Errorf("the job has written %s in the forms of release 0.4.0, and the new query would write %s; "+
					"add %s to the options of that table, or empty the target and use --rebuild --accept-loss --keep-output", connectorOf(was).Topics[0], change, option)
			}
		}
	}
	return nil
}

func sharesTopic(a, b *planv1.Connector) bool {
	return a.GetName() == b.GetName() && slices.ContainsFunc(a.GetTopics(), func(t string) bool { return slices.Contains(b.GetTopics(), t) })
}

// formChange returns how the records of two gates differ in their encoding, and the option that prevents that. Both are empty if they do not.
func formChange(was, now *planv1.Gate) (change, option string) {
	if now.GetPlainKey() && !was.GetPlainKey() {
		return "its keys as plain values instead of objects", `"key.format" 'json'`
	}
	columnsOf := func(g *planv1.Gate) []*planv1.Column {
		return lists.FlatMap(g.GetResults(), (*planv1.Result).GetColumns)
	}
	for _, c := range columnsOf(now) {
		wasString := func(old *planv1.Column) bool {
			return old.Name == c.Name && old.GetType().GetKind() == c.GetType().GetKind() && !old.AsNumber
		}
		if c.AsNumber && slices.ContainsFunc(columnsOf(was), wasString) {
			return "the column " + c.Name + " as a number instead of a string", `"json.decimals" 'string'`
		}
	}
	return "", ""
}
