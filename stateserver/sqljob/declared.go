package sqljob

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// declared is a query as its program has submitted it (docs/internals/protocol.md, 16.15).
type declared struct {
	*holdfastv1.Operator
	text    string
	program plan.Program
	// `inputs` has the operator of each element of program.Inputs. `taker` gets the results.
	inputs []*holdfastv1.Operator
	taker  *holdfastv1.Operator
}

// sourcePrefix begins the properties of the source of a followed table.
const sourcePrefix = "source."

var knownProperties = map[string][]string{
	traits.SQLQuery: {"text", "columns", "changes", "key"},
	traits.SQLInput: {"name", "columns", "changes", "key", "event-time", "bounded", "table"},
}

// readDeclared reads the declaration of a query. The queries before it must have their plans.
func (x *expansion) readDeclared(o *holdfastv1.Operator) (d *declared, err error) {
	d = &declared{Operator: o, text: o.BuiltIn.Properties["text"]}
	takers := x.takersOf(o)
	if len(takers) != 1 || len(takers[0].Inputs) != 1 || takers[0].BuiltIn != nil {
		return nil, errors.New("its results must go to one operator of the program, which has no other input")
	}
	d.taker = takers[0]
	if d.program.Result, err = streamOf(o); err != nil {
		return nil, err
	}
	if sinks := x.upsertingSinks(d); len(sinks) > 0 {
		d.program.SinkKey = keyIn(sinks[0].Sink.Properties)
	}
	for _, edge := range o.Inputs {
		from := x.operator(edge.GetOperatorUid())
		if from.GetBuiltIn().GetName() != traits.SQLInput || len(x.takersOf(from)) != 1 {
			return nil, errors.New("each of its inputs must be a built-in operator sql-input that nothing else reads")
		}
		in, err := x.inputOf(from)
		if err != nil {
			return nil, fmt.Errorf("the input %.64q: %w", in.Name, err)
		}
		d.inputs = append(d.inputs, from)
		d.program.Inputs = append(d.program.Inputs, in)
	}
	return d, nil
}

func streamOf(o *holdfastv1.Operator) (s plan.Stream, err error) {
	given := o.BuiltIn.Properties
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(knownProperties[o.BuiltIn.Name], name) && !strings.HasPrefix(name, sourcePrefix) {
			return s, fmt.Errorf("this node does not know the property %.40q; upgrade the nodes", name)
		}
	}
	s = plan.Stream{Changes: given["changes"] == "true", Key: keyIn(given)}
	if given["columns"] != "" {
		s.Fields, err = rows.ParseColumns(given["columns"])
	}
	return s, err
}

func keyIn(properties map[string]string) (key []string) {
	for name := range strings.SplitSeq(properties["key"], ",") {
		if name = strings.Trim(name, ` "`); name != "" {
			key = append(key, name)
		}
	}
	return key
}

func (x *expansion) inputOf(o *holdfastv1.Operator) (in plan.Input, err error) {
	given := o.BuiltIn.Properties
	in = plan.Input{Name: given["name"], Table: given["table"], Source: map[string]string{}}
	if in.Name == "" || (in.Table == "") == (len(o.Inputs) == 0) {
		return in, errors.New("it needs a name, and either a table or a stream")
	}
	for name, text := range given {
		if name, ok := strings.CutPrefix(name, sourcePrefix); ok {
			in.Source[name] = text
		}
	}
	if err := checkSecrets(in.Source); err != nil {
		return in, err
	}
	in.Bounded = !slices.ContainsFunc(x.upstreamOf(o), func(from *holdfastv1.Operator) bool {
		return x.isEndless(from) && (given["bounded"] != "true" || from.Sql != nil) // the client cannot see the sources inside a query
	})
	if in.EventTime, err = x.eventTimeOf(o, in.Bounded); err != nil {
		return in, err
	}
	in.Stream, err = streamOf(o)
	return in, err
}

// isEndless reports whether an operator is a source that is not known to end.
func (x *expansion) isEndless(o *holdfastv1.Operator) bool {
	s := o.Source
	return s != nil && !traits.Ends(s) &&
		!x.node.Connectors().SourceTraits(connector.Spec{Connector: s.Connector, Topics: s.Topics, Properties: s.Properties}).GetBounded()
}

// digest returns a hash of all that the program contributes to the plan.
func (d *declared) digest() string { return d.digestWith(maps.Clone) }

// digestWith is like digest, for other values of the properties.
func (d *declared) digestWith(change func(map[string]string) map[string]string) string {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q %q", change(d.BuiltIn.Properties), d.program.SinkKey)
	for i, in := range d.program.Inputs {
		fmt.Fprintf(hash, " %q %q %t %q", d.inputs[i].Uid, change(d.inputs[i].BuiltIn.Properties), in.Bounded, in.EventTime)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// operator returns the job's operator with a uid, or nil.
func (x *expansion) operator(uid string) *holdfastv1.Operator {
	return lists.Find(x.program.Spec.Operators, func(o *holdfastv1.Operator) bool { return o.Uid == uid })
}

func (x *expansion) takersOf(from *holdfastv1.Operator) (takers []*holdfastv1.Operator) {
	for _, o := range x.program.Spec.Operators {
		for _, in := range o.Inputs {
			if in.OperatorUid == from.Uid {
				takers = append(takers, o)
			}
		}
	}
	return takers
}

// upstreamOf returns an operator and all whose records reach it.
func (x *expansion) upstreamOf(last *holdfastv1.Operator) (all []*holdfastv1.Operator) {
	feeds := map[string]bool{last.Uid: true}
	for _, o := range slices.Backward(x.program.Spec.Operators) {
		if !feeds[o.Uid] {
			continue
		}
		all = append(all, o)
		for _, in := range o.Inputs {
			feeds[in.OperatorUid] = true
		}
	}
	return all
}

// upsertingSinks returns the sinks with a key that a query's changes reach through functions without state.
func (x *expansion) upsertingSinks(d *declared) (sinks []*holdfastv1.Operator) {
	reached := map[string]bool{d.taker.Uid: d.program.Result.Changes}
	for _, o := range x.program.Spec.Operators {
		if len(o.States) > 0 || o.BuiltIn != nil || !slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return reached[in.OperatorUid] }) {
			continue
		}
		reached[o.Uid] = true
		if keyIn(o.Sink.GetProperties()) != nil {
			sinks = append(sinks, o)
		}
	}
	return sinks
}
