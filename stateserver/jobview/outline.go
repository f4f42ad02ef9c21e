package jobview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// tablePrefix begins the description of a table operator. Unlike its plan, every caller may read that description.
const tablePrefix = "the current rows of "

// Outline relates the operators of a SQL job to its tables and results. Results are named like views: a schema, a dot and a name.
type Outline struct {
	operators map[string]*holdfastv1.Operator
	// `results` has the results that each operator helps to compute. It is empty for a caller who may not read the plans.
	results map[string][]string
}

// OutlineOf returns the outline of any job.
func OutlineOf(d *holdfastv1.JobDescription) Outline {
	l := Outline{map[string]*holdfastv1.Operator{}, map[string][]string{}}
	for _, o := range d.GetSpec().GetOperators() {
		l.operators[o.Uid] = o
		if o.Sink == nil {
			continue
		}
		planned := planOf(o)
		results := planned.GetGate().GetResults()
		for i, in := range planned.GetInputs() {
			if int(in.Side) < len(results) && i < len(o.Inputs) {
				name := strings.TrimPrefix(results[in.Side].Schema+"."+results[in.Side].Name, ".")
				l.add(o.Uid, name)
				l.ascend(o.Inputs[i].OperatorUid, func(uid string) bool { return l.add(uid, name) })
			}
		}
	}
	return l
}

func planOf(o *holdfastv1.Operator) *planv1.Operator {
	planned := &planv1.Operator{}
	_ = proto.Unmarshal(o.GetSql().GetPlan(), planned) // the job's slots report a damaged plan
	return planned
}

func (l Outline) add(uid, result string) (isNew bool) {
	if isNew = !l.Computes(uid, result); isNew {
		l.results[uid] = append(l.results[uid], result)
	}
	return isNew
}

// ascend visits an operator and, if `visit` returns true, its inputs.
func (l Outline) ascend(uid string, visit func(uid string) bool) {
	if visit(uid) {
		for _, in := range l.operators[uid].GetInputs() {
			l.ascend(in.OperatorUid, visit)
		}
	}
}

// Computes reports whether an operator is known to help compute a result.
func (l Outline) Computes(uid, result string) bool { return slices.Contains(l.results[uid], result) }

// Upstream returns the uids of an operator and of all operators whose rows reach it.
func (l Outline) Upstream(uid string) map[string]bool {
	found := map[string]bool{}
	l.ascend(uid, func(uid string) bool {
		isNew := !found[uid]
		found[uid] = true
		return isNew
	})
	return found
}

// Name returns what to call an operator: its table or its results if it has any, and otherwise its uid. `focus` is the only result that the
// reader is looking at, or empty.
func (l Outline) Name(uid, focus string) string {
	o, results := l.operators[uid], l.results[uid]
	if o.GetSql() == nil {
		return uid
	}
	table, isTable := strings.CutPrefix(o.Sql.Description, tablePrefix)
	switch {
	case isTable:
		return shortName(table)
	case o.Source != nil && o.Source.Connector != "postgres" && len(o.Source.Topics) == 1:
		return o.Source.Topics[0]
	case o.Source != nil:
		return cmp.Or(o.Source.Connector, uid)
	case o.Sink != nil && focus != "":
		return shortName(focus)
	case o.Sink != nil && results == nil:
		return cmp.Or(listResults(o.Sink.Topics), uid)
	case o.Sink != nil:
		return cmp.Or(listResults(results), uid)
	case focus != "":
		return kindOf(o)
	case len(results) == 1 && results[0] != "":
		return shortName(results[0]) + ": " + kindOf(o)
	}
	return uid
}

func kindOf(o *holdfastv1.Operator) string {
	planned := planOf(o).ProtoReflect()
	if kind := planned.WhichOneof(planned.Descriptor().Oneofs().ByName("kind")); kind != nil {
		return string(kind.Name())
	}
	return o.Uid
}

func listResults(names []string) string {
	switch len(names) {
	case 0:
		return ""
	case 1:
		return shortName(names[0])
	}
	return fmt.Sprintf("all %d results", len(names))
}

func shortName(table string) string {
	return strings.TrimPrefix(strings.ReplaceAll(table, `"`, ""), "public.")
}

// Only returns a copy of the graph that shows only some operators. Each chain keeps the figures of all its operators.
func (g Graph) Only(keep func(uid string) bool) (part Graph) {
	copies := map[*Chain]*Chain{}
	for _, whole := range g {
		c := *whole
		c.Shown = slices.DeleteFunc(slices.Clone(c.Shown), func(o *holdfastv1.Operator) bool { return !keep(o.Uid) })
		if len(c.Shown) == 0 {
			continue
		}
		c.Operators = c.Shown
		c.Inputs = nil
		for _, e := range whole.Inputs {
			if from := copies[e.From]; from != nil && !slices.ContainsFunc(c.Inputs, func(e *Edge) bool { return e.From == from }) {
				c.Inputs = append(c.Inputs, &Edge{from, &c, e.Partitioning})
			}
		}
		copies[whole] = &c
		part = append(part, &c)
	}
	return part
}
