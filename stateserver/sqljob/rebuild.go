package sqljob

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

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
		if top := o.GetTop(); top.GetLayout() == relational.ImpliedTopLayout(o) {
			top.Layout = planv1.TopLayout_TOP_LAYOUT_UNSPECIFIED // as in the plans of release 0.4.0
		}
		clear(o.GetSource().GetViews())
		if t := o.GetSource().GetEventTime(); t != nil {
			t.OutOfOrdernessMs = 0
		}
		maps.DeleteFunc(cmp.Or(o.GetSource().GetConnector(), o.GetGate().GetConnector()).GetProperties(), func(key, _ string) bool {
			return loginProperty.MatchString(key)
		})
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

// loginProperty matches the properties that say how to reach data, and not which data.
var loginProperty = regexp.MustCompile(`^(url|username|password|ssl.*|sasl\..*|security\..*|bootstrap\.servers|.*timeout.*)$`)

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

// rebuildWarnings names what a rebuild cannot make right.
func (x *submission) rebuildWarnings(ctx context.Context, p *planv1.Plan) (warnings []string) {
	for _, o := range p.GetOperators() {
		if topic := x.shortenedTopic(ctx, o); topic != "" {
			warnings = append(warnings, fmt.Sprintf("the topic %s is not read from its first offset, so the new results lack its older records", topic))
		}
		for _, r := range o.GetGate().GetResults() {
			if !r.GetOwned() && !traits.OfNamedSink(o.GetGate().GetConnector().GetName()).GetInProgram() {
				warnings = append(warnings, fmt.Sprintf("%s is not a materialized view, so it keeps the rows that the earlier job wrote", r.GetName()))
			}
		}
	}
	return warnings
}

// shortenedTopic returns a topic of a source that has lost its beginning, or "" if there is none or Kafka does not say.
func (x *submission) shortenedTopic(ctx context.Context, o *planv1.Operator) string {
	if o.GetSource().GetConnector().GetName() != "kafka" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	src, err := openSource(ctx, x.node, x.response.Name, o)
	if err != nil {
		return ""
	}
	splits, _ := src.DiscoverSplits(ctx, source.DiscoverOptions{ResolveOffsets: true}) // the job itself reports an error
	for _, split := range splits {
		if split.StartOffset > 0 {
			return split.Topic
		}
	}
	return ""
}
