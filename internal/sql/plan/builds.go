package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// This file has all that the planner knows about the way in which a job keeps its views.

// NoViews returns the plan of a job with independent views before its first one.
func NoViews(database map[string]string, declared bool) *planv1.Plan {
	connector := &planv1.Connector{Name: logical.Postgres, Properties: database}
	position := &planv1.Relation{Name: "position", Premises: &planv1.Premises{}}
	source := &planv1.Source{Connector: connector, Encoding: planv1.Encoding_ENCODING_TUPLES, Relations: []*planv1.Relation{position}, Separate: true, Independent: true}
	gate := &planv1.Gate{Connector: connector, Encoding: planv1.Encoding_ENCODING_TUPLES, Series: newID(), Independent: true, Declared: declared}
	return newGraph(&planv1.Plan{Session: &planv1.Session{}, Operators: []*planv1.Operator{
		{Uid: "source-1", Single: true, Packed: true, Kind: &planv1.Operator_Source{Source: source}},
		{Uid: "gate-1", Single: true, Packed: true, Inputs: []*planv1.Input{{}}, Kind: &planv1.Operator_Gate{Gate: gate}},
	}}).finish()
}

// newNumber is never the index of a result, which is the number in a job's first plan.
func newNumber() int64 { return 1<<44 + rand.Int64N(15<<44) }

func newID() string { return fmt.Sprintf("%x", newNumber()) }

// WithBuilds returns a plan whose materialized views have builds. Graft and Prune need such a plan.
func WithBuilds(p *planv1.Plan) *planv1.Plan {
	p = proto.CloneOf(p)
	for _, o := range p.Operators {
		if gate := o.GetGate(); slices.ContainsFunc(gate.GetResults(), (*planv1.Result).GetOwned) || gate.GetSeries() != "" {
			gate.Retired = nil
			inherit(gate)
		}
	}
	return p
}

func inherit(gate *planv1.Gate) {
	if gate.Series != "" {
		return
	}
	gate.Series = newID()
	for i, r := range gate.Results {
		r.Build = &planv1.Build{Id: newID(), Number: int64(i), Inherited: true}
	}
}

func (g *grafter) gateLike(like *planv1.Gate) *planv1.Operator {
	for _, o := range g.Operators {
		if gate := o.GetGate(); gate.GetSeries() != "" || sameServer(gate.GetConnector(), like.Connector) {
			inherit(gate)
			return o
		}
	}
	gate := &planv1.Gate{Connector: like.Connector, Encoding: like.Encoding, Series: newID()}
	o := &planv1.Operator{Uid: "gate-" + gate.Series, Single: true, Packed: true, Kind: &planv1.Operator_Gate{Gate: gate}}
	g.Operators = append(g.Operators, o)
	return o
}

func (g *grafter) sourceLike(like *planv1.Source) *planv1.Operator {
	for _, o := range g.Operators {
		if source := o.GetSource(); sameServer(source.GetConnector(), like.Connector) && source.Recomputation == nil {
			source.Separate = true
			return o
		}
	}
	source := &planv1.Source{Connector: like.Connector, Encoding: like.Encoding, Separate: true, Independent: g.Operators[0].GetSource().GetIndependent()}
	o := &planv1.Operator{Uid: "source-" + newID(), Single: true, Packed: true, Kind: &planv1.Operator_Source{Source: source}}
	g.Operators = append(g.Operators, o)
	return o
}

// nameTables lists the tables of a separate source or of a gate with builds, in its connector and its description.
func nameTables(o *planv1.Operator) {
	var tables []catalog.Name
	var connector *planv1.Connector
	switch source, gate := o.GetSource(), o.GetGate(); {
	case source.GetSeparate():
		connector = source.Connector
		o.Description = "FROM "
		tables = TablesOf(o)
	case gate.GetSeries() != "":
		connector = gate.Connector
		o.Description = "INTO "
		tables = logical.Map(gate.Results, func(r *planv1.Result) catalog.Name { return catalog.Name{Schema: r.Schema, Name: r.Name} })
	default:
		return
	}
	connector.Topics = slices.Compact(slices.Sorted(slices.Values(logical.Map(tables, catalog.Name.Quoted))))
	if len(tables) == 0 {
		connector.Topics = []string{catalog.NoTables}
	}
	o.Description = shorten(o.Description+list(connector.Topics), maxDescription)
}

// TablesOf returns the tables that an operator reads or watches, if it is a source.
func TablesOf(o *planv1.Operator) []catalog.Name {
	if o.GetSource() == nil {
		return nil
	}
	tables := lists.Filter(slices.Concat(o.GetSource().Relations, catalog.Watched(o.GetSource())), catalog.IsTable)
	return lists.Map(tables, func(r *planv1.Relation) catalog.Name { return catalog.Name{Schema: r.Schema, Name: r.Name} })
}

// IsGrafted reports whether a result was added to a running job. Any other result belongs to the job's first plan.
func IsGrafted(r *planv1.Result) bool { return r.Build != nil && !r.Build.Inherited }

// omitBuilds removes what a source or a gate has only because the job's views come and go.
func omitBuilds(o *planv1.Operator) {
	if gate := o.GetGate(); gate != nil {
		gate.Series = ""
		gate.Independent = false
		gate.Retired = nil
	}
	if source := o.GetSource(); source != nil {
		source.Separate = false
		source.Independent = false
	}
}
