package plan

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Addition is a materialized view that has been planned alone.
type Addition struct {
	Plan *planv1.Plan
	// Graft sets the id, the number and the session of Build.
	Build *planv1.Build
	// Paged lets the new operators have pages.
	Paged bool
}

// Prune returns a plan without some builds, and without all that only they have read (rule Q80).
func Prune(p *planv1.Plan, ids []string) *planv1.Plan {
	g := newGraph(p)
	goes := func(r *planv1.Result) bool { return slices.Contains(ids, r.GetBuild().GetId()) }
	for _, o := range g.Operators {
		gate := o.GetGate()
		if gate == nil {
			continue
		}
		var gone []*planv1.Result
		gone, gate.Results = partition(gate.Results, goes)
		for _, r := range gone {
			gate.Retired = append(gate.Retired, r.Build.Number)
			for _, later := range slices.Concat(gone, gate.Results) {
				if later.Build.Replaces == r.Build.Id {
					later.Build.Replaces = r.Build.Replaces
				}
			}
		}
		o.Inputs = slices.DeleteFunc(o.Inputs, func(in *planv1.Input) bool { return goes(g.ends[in].result) })
	}
	return g.finish()
}

// Graft returns a plan with further views. All its other operators stay as they are (rule Q80).
func Graft(p *planv1.Plan, additions ...Addition) *planv1.Plan {
	g := &grafter{graph: newGraph(p), id: newID(), fresh: map[*planv1.Input]bool{}}
	for _, a := range additions {
		g.add(a)
	}
	return g.finish()
}

type grafter struct {
	*graph
	// `id` names the replays of this graft. `fresh` marks the inputs of tables that it has added.
	id    string
	fresh map[*planv1.Input]bool
}

func (g *grafter) add(a Addition) {
	view := newGraph(a.Plan)
	if a.Paged {
		relational.AddPages(view.Plan)
	}
	maps.Copy(g.ends, view.ends)
	own := view.Operators[len(view.Operators)-1]
	result := own.GetGate().Results[0]
	a.Build.Number = newNumber()
	a.Build.Id = fmt.Sprintf("%x", a.Build.Number)
	if !proto.Equal(view.Session, g.Session) {
		a.Build.Session = view.Session
	}
	result.Build = a.Build
	gate := g.gateLike(own.GetGate())
	for _, o := range view.Operators {
		switch {
		case followsDatabase(o):
			g.addPremises(o.GetSource(), gate, result)
		case g.storesTable(o): // each reader finds its table
		case o == own:
			g.readTables(o, result)
			gate.Inputs = append(gate.Inputs, o.Inputs...)
			gate.GetGate().Results = append(gate.GetGate().Results, result)
		default:
			g.readTables(o, result)
			o.Uid = uidOf(result.Name, o.Uid, a.Build.Id)
			o.Build = a.Build.Id
			o.Session = a.Build.Session
			g.Operators = append(g.Operators, o)
		}
	}
}

func uidOf(name, part, id string) string {
	return fmt.Sprintf("%.32s-%s-%s", bind.JobName(name), part, id)
}

func followsDatabase(o *planv1.Operator) bool {
	return o.GetSource().GetConnector().GetName() == logical.Postgres
}

func (g *graph) storesTable(o *planv1.Operator) bool {
	return o.GetTable() != nil && followsDatabase(g.ends[o.Inputs[0]].from)
}

func sameServer(a, b *planv1.Connector) bool {
	return a.GetName() == b.GetName() && maps.Equal(a.GetProperties(), b.GetProperties())
}

func (g *grafter) addPremises(own *planv1.Source, gate *planv1.Operator, result *planv1.Result) {
	if own.Recomputation != nil {
		return
	}
	premises := &planv1.Premises{Views: own.Views, Assumptions: own.Assumptions}
	r := &planv1.Relation{Schema: result.Schema, Name: result.Name, Id: result.Build.Id, Premises: premises}
	source := g.sourceLike(own)
	source.GetSource().Relations = append(source.GetSource().Relations, r)
	g.link(gate, edgeEnds{from: source, relation: r, result: result})
}
