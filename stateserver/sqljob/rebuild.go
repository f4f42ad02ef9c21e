package sqljob

import (
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// CheckRollback implements admin.SQL.
func (*Service) CheckRollback(target, current *holdfastv1.JobSpec) error {
	a, _ := readStored(target.GetOperators()) // a damaged plan does not run
	b, _ := readStored(current.GetOperators())
	switch {
	case a == nil || b == nil:
	case !continues(a.plan, b.plan):
		return errors.New("it has another query, whose state is gone; submit its script with --rebuild")
	case storedplan.HasBulk(current.GetOperators()) && !storedplan.HasBulk(target.GetOperators()):
		return errors.New("it cannot read the state that the job has stored since the upgrade; submit its script again, which keeps that state")
	}
	return nil
}

// continues reports whether a plan can continue from the state of an earlier one.
func continues(next, earlier *planv1.Plan) bool {
	return proto.Equal(stateful(next), stateful(earlier))
}

// stateful returns a plan without the parts on which no state depends.
func stateful(p *planv1.Plan) *planv1.Plan {
	p = proto.CloneOf(p)
	if p.Session != nil {
		p.Session.ServerVersion /= 10000 // a minor upgrade changes no result
	}
	for _, o := range p.GetOperators() {
		o.Description = ""
		o.BulkLayouts = nil // they only add keys
		o.StoresMismatch = false
		dropRecordDetails(o)
		storedplan.UnnameTopLayout(o) // the uids of a program's query have a hash of the result
		if s := o.GetSource(); s != nil {
			s.Views, s.Assumptions = nil, nil
		}
		for _, q := range o.GetSource().GetRecomputation().GetQueries() {
			q.Reasons, q.Periodic = nil, ""
			q.WiderRules = false
		}
		if t := o.TimeToLive; t != nil {
			t.LengthMs = 0
		}
		if d := o.GetDelegate(); d != nil {
			d.Database = nil
		}
		if t := o.GetSource().GetEventTime(); t != nil {
			t.OutOfOrdernessMs = 0
		}
		dropLogin(connectorOf(o).GetProperties())
		for i, r := range o.GetSource().GetRelations() {
			if onlyDirect(p, o, i) {
				r.Columns = nil
			}
		}
		if o.GetGate().GetDirect() {
			o.GetGate().Results = nil
			o.GetGate().Connector = nil
			for _, in := range o.GetInputs() {
				in.Steps = nil
			}
		}
	}
	return p
}

// dropRecordDetails removes the details about records on which no state depends. A derived schema is in a new plan only until it has
// been registered.
func dropRecordDetails(o *planv1.Operator) {
	if s := o.GetSource(); s != nil {
		s.Declaration = nil
	}
	if c := connectorOf(o); c != nil {
		c.Edition = 0
	}
	for _, name := range []string{"registry.schema", "registry.key-schema", "registry.auto-register"} {
		delete(o.GetGate().GetConnector().GetProperties(), name)
	}
}

// onlyDirect reports whether only direct gates read a relation of a source.
func onlyDirect(p *planv1.Plan, from *planv1.Operator, relation int) bool {
	for _, o := range p.GetOperators() {
		for _, in := range o.GetInputs() {
			if p.GetOperators()[in.GetOperator()] == from && int(in.GetRelation()) == relation && !o.GetGate().GetDirect() {
				return false
			}
		}
	}
	return true
}
