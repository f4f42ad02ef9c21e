package holdfast

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// deadLetterSource is a source that knows where its records can be written to.
type deadLetterSource interface {
	// DeadLetterSink is a topic beside those that are read.
	DeadLetterSink(topic string, guarantee sink.DeliveryGuarantee) sink.Sink
}

// letterRoute names where a dead letter goes.
type letterRoute struct {
	// owner is the operator whose own action it is, or empty for that of the job. source is the uid of the source of the record.
	owner, source string
}

// addDeadLetters gives every operator that may begin a chain sinks for the records that fail there, if the program wants any. They are
// operators of the job, so that checkpoints cover them.
func (e *StreamExecutionEnvironment) addDeadLetters() error {
	// A keyed operator begins a chain at any parallelism above 1, which the job may get later.
	heads, longest := e.heads(func(*node) bool { return true }), e.heads(func(*node) bool { return false })
	operators := slices.Clone(e.nodes)
	for _, n := range operators {
		if n.deadLetters != nil || heads[n] != n || n.sink != nil || n.elsewhere != nil || n.onNodes != nil {
			continue
		}
		if err := e.addLetterSinks(n, "", n.uid, e.recordErrorAction()); err != nil {
			return err
		}
		for _, owner := range operators {
			a, own := e.policies[owner.uid]
			if !own || !mayRunIn(owner, n, longest) {
				continue
			}
			name := n.uid + "-" + owner.uid + "-own"
			if owner == n {
				name = n.uid + "-own"
			}
			if err := e.addLetterSinks(n, owner.uid, name, a); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayRunIn reports whether code of an operator, be it only its key selector, may run in a chain that begins with head. longest has the heads
// of the longest chains that the job may have.
func mayRunIn(n, head *node, longest map[*node]*node) bool {
	before := map[string]bool{}
	n.addBefore(before)
	return before[head.uid] && (longest[n] == longest[head] ||
		slices.ContainsFunc(n.inputs, func(in edge) bool { return in.keyed() && longest[in.from] == longest[head] }))
}

// addLetterSinks adds the sinks of one action to a chain, if that action writes dead letters. Their uids begin with name.
func (e *StreamExecutionEnvironment) addLetterSinks(head *node, owner, name string, a RecordErrorAction) error {
	if !a.writesLetters() {
		return nil
	}
	if head.deadLetters == nil {
		head.deadLetters = map[letterRoute]*node{}
	}
	byPlace := map[string]*node{}
	for _, src := range sourcesOf(head, map[*node]bool{}) {
		to, err := e.deadLetterSink(a, src.source)
		if err != nil {
			return fmt.Errorf("dead letters of source %q: %w", src.uid, err)
		}
		place, uid := "", name+"-dead-letters"
		if a.topic != "" { // it is on the cluster of the source
			spec, _ := src.source.Spec()
			place = spec.Properties[bootstrapServers]
		}
		if byPlace[place] == nil {
			if len(byPlace) > 0 {
				uid = name + "-" + src.uid + "-dead-letters"
			}
			byPlace[place] = e.add(&node{uid: uid, name: "Sink: " + uid, ends: true, takesLetters: true, inputs: []edge{{from: head, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}}, sink: to})
		}
		head.deadLetters[letterRoute{owner, src.uid}] = byPlace[place]
	}
	return nil
}

// sourcesOf are the sources from which the values of an operator come.
func sourcesOf(n *node, seen map[*node]bool) (out []*node) {
	if seen[n] {
		return nil
	}
	seen[n] = true
	if n.source != nil {
		return []*node{n}
	}
	for _, in := range n.inputs {
		out = append(out, sourcesOf(in.from, seen)...)
	}
	return out
}

func (e *StreamExecutionEnvironment) deadLetterSink(a RecordErrorAction, src source.Source) (sink.Sink, error) {
	to := a.sink
	if isNilValue(to) {
		if a.topic == "" {
			return nil, errors.New("execution.record-errors.action is dead-letter: name a topic with execution.record-errors.dead-letter-topic, or use env.OnRecordError(holdfast.DeadLetter(...))")
		}
		beside, ok := src.(deadLetterSource)
		if !ok {
			return nil, errors.New("the source is not Kafka: give holdfast.DeadLetter a sink")
		}
		guarantee := sink.None
		if e.checkpoint.GetIntervalMs() > 0 {
			guarantee = sink.AtLeastOnce
		}
		to = beside.DeadLetterSink(a.topic, guarantee)
	}
	written, err := to.Spec()
	if err != nil {
		return nil, err
	}
	read, err := src.Spec()
	if err == nil && readsSink(read, written) {
		err = fmt.Errorf("the source reads the dead-letter topic %s: its records would come again and again", written.Topics[0])
	}
	return to, err
}

// bootstrapServers is the property by which Kafka clusters are told apart.
const bootstrapServers = "bootstrap.servers"

// readsSink tells whether what goes to a sink comes back by the source.
func readsSink(read source.Spec, written sink.Spec) bool {
	if len(written.Topics) == 0 || read.Connector != written.Connector || read.Properties[bootstrapServers] != written.Properties[bootstrapServers] {
		return false
	}
	return matches(read.TopicPattern, written.Topics[0]) || slices.Contains(read.Topics, written.Topics[0])
}

// matches tells whether a pattern of topics, if there is one, has a topic.
func matches(pattern, topic string) bool {
	found, err := regexp.MatchString("^(?:"+pattern+")$", topic)
	return pattern != "" && err == nil && found
}
