package plan

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// amendSource returns the columns of a stored relation that the view reads. An append-only topic gets the columns that it lacks.
func (a *amender) amendSource(storedEdge, wantedEdge *planv1.Input) ([]*planv1.Expr, error) {
	o, like := a.Plan.Operators[storedEdge.Operator], a.view.Operators[wantedEdge.Operator]
	source := o.GetSource()
	stored, wanted := source.Relations[storedEdge.Relation], like.GetSource().Relations[wantedEdge.Relation]
	if !a.same(o, like, omitRelations) || !sameRelation(stored, wanted) || !hasViews(source, like.GetSource()) {
		return nil, fmt.Errorf("the new query does not read %s in the same way", stored.Name)
	}
	columns := []*planv1.Expr{}
	for _, c := range wanted.Columns {
		i := slices.IndexFunc(stored.Columns, func(other *planv1.Column) bool { return proto.Equal(c, other) })
		if i < 0 && !isEventTopic(source) {
			return nil, fmt.Errorf("the job has not stored the column %s of %s", c.Name, stored.Name)
		}
		if i < 0 {
			a.pinReaders(o)
			i = len(stored.Columns)
			stored.Columns = append(stored.Columns, c)
		}
		columns = append(columns, expr.Column(i, c.Type))
	}
	source.Declaration = like.GetSource().Declaration
	if source.Connector != nil {
		source.Connector.Properties = like.GetSource().Connector.Properties
	}
	if like.GetSource().FollowsClock && !source.FollowsClock {
		return nil, fmt.Errorf("the job has no windows that the clock closes over %s", stored.Name)
	}
	if t := like.GetSource().EventTime; t != nil {
		at := logical.Substitute([]*planv1.Expr{t.Time}, columns)[0]
		if source.EventTime == nil || !logical.Equal(source.EventTime.Time, at) {
			return nil, fmt.Errorf("the event time of %s has changed", stored.Name)
		}
		source.EventTime.OutOfOrdernessMs = t.OutOfOrdernessMs
	}
	return columns, nil
}

func isEventTopic(s *planv1.Source) bool {
	return s.GetConnector().GetName() == logical.Kafka && !s.Bounded && !s.Relations[0].Changes
}

// omitRelations removes the parts of a source that depend on the job's other views.
func omitRelations(o *planv1.Operator) {
	s := o.GetSource()
	s.Relations = nil
	s.EventTime = nil
	s.FollowsClock = false
	s.Assumptions = nil
	s.Declaration = nil
	if p := s.GetConnector().GetProperties(); p["columns"] != "" { // plans up to release 0.6.0 name no precision of times
		p["columns"] = strings.ReplaceAll(p["columns"], allDigits, "")
	}
	if followsDatabase(o) {
		o.Appends = false
		s.Connector.Topics = nil
		omitBuilds(o)
	}
}

// sameRelation compares two relations, apart from the columns that are not in their keys.
func sameRelation(a, b *planv1.Relation) bool {
	outline := func(r *planv1.Relation) *planv1.Relation {
		r = proto.CloneOf(r)
		r.Columns = pick(r.Columns, ints(r.Key))
		r.Key = nil
		r.Generated = nil
		r.Id = ""
		return r
	}
	return proto.Equal(outline(a), outline(b))
}

// hasViews reports whether a stored source watches all views of the database that the new query reads.
func hasViews(stored, wanted *planv1.Source) bool {
	for name, digest := range wanted.Views {
		watches := func(r *planv1.Relation) bool { return r.GetPremises().GetViews()[name] == digest }
		if stored.Views[name] != digest && !slices.ContainsFunc(stored.Relations, watches) {
			return false
		}
	}
	return true
}

// trimSources removes the columns of the view's topics that no edge reads any more, so that they cannot make a record fail.
func (a *amender) trimSources() {
	for pair := range a.matches {
		if stored := pair[0]; isEventTopic(stored.GetSource()) {
			a.trimSource(stored)
		}
	}
}

func (a *amender) trimSource(o *planv1.Operator) {
	source, readers := o.GetSource(), a.pinReaders(o)
	read := []*planv1.Expr{source.GetEventTime().GetTime()}
	for _, in := range readers {
		first := slices.IndexFunc(in.Steps, func(s *planv1.Step) bool { return s.GetProject() != nil })
		read = slices.Concat(read, logical.Map(in.Steps[:first], (*planv1.Step).GetFilter), in.Steps[first].GetProject().Values)
	}
	used := columnSet(logical.Used(read...))
	if len(used) == 0 { // connectors need a column
		used = columnSet{len(source.Relations[0].Columns) - 1}
	}
	moved := logical.Renumber(columnsOf(emittedTypes(a.Plan, o, 0)), used.position)
	for _, in := range readers {
		in.Steps = overColumns(in.Steps, moved)
	}
	if t := source.EventTime; t != nil {
		t.Time = logical.Renumber([]*planv1.Expr{t.Time}, used.position)[0]
	}
	source.Relations[0].Columns = pick(source.Relations[0].Columns, used)
	var d described
	d.source(source)
	o.Description = shorten(d.summary, maxDescription)
}
