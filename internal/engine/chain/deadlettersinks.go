package chain

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// deadLetterSource is a source that can provide a sink for its own failed records.
type deadLetterSource interface {
	// DeadLetterSink returns a sink for a topic on the cluster that the source reads.
	DeadLetterSink(topic string, guarantee sink.DeliveryGuarantee) sink.Sink
}

// letterRoute names where a dead letter goes.
type letterRoute struct {
	// `owner` is the operator that the error action belongs to, or empty for the job's action. `source` is the uid of the record's
	// source.
	owner, source string
}

// AddDeadLetters adds dead-letter sinks for each operator that may start a chain, if the job writes dead letters. The sinks are
// operators of the job, so checkpoints cover them.
func (g *Graph) AddDeadLetters() error {
	// A keyed operator begins a chain at any parallelism above 1, and the job may be scaled up later.
	heads, longest := g.heads(func(*Node) bool { return true }), g.heads(func(*Node) bool { return false })
	operators := slices.Clone(g.Nodes)
	for _, n := range operators {
		if n.deadLetters != nil || heads[n] != n || n.SinkConnector() != nil || n.Elsewhere != nil || n.RunsOnNodes() {
			continue
		}
		if err := g.addLetterSinks(n, "", n.UID, g.RecordErrorAction()); err != nil {
			return err
		}
		for _, owner := range operators {
			a, own := g.Policies[owner.UID]
			if !own || !mayRunIn(owner, n, longest) {
				continue
			}
			name := n.UID + "-" + owner.UID + "-own"
			if owner == n {
				name = n.UID + "-own"
			}
			if err := g.addLetterSinks(n, owner.UID, name, a); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayRunIn reports whether any code of operator n, even just the key selector, may run in the chain that begins with the given
// head. `longest` maps each operator to the head of the longest chain that can contain that operator.
func mayRunIn(n, head *Node, longest map[*Node]*Node) bool {
	before := map[string]bool{}
	n.AddBefore(before)
	return before[head.UID] && (longest[n] == longest[head] ||
		slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.keyed() && longest[in.From] == longest[head] }))
}

// addLetterSinks adds the sinks for one error action to a chain, if that action writes dead letters. The uids of the sinks begin
// with `name`.
func (g *Graph) addLetterSinks(head *Node, owner, name string, a ErrorAction) error {
	if !a.writesLetters() {
		return nil
	}
	if head.deadLetters == nil {
		head.deadLetters = map[letterRoute]*Node{}
	}
	byPlace := map[string]*Node{}
	for _, src := range sourcesOf(head, map[*Node]bool{}) {
		to, err := g.deadLetterSink(a, src)
		if err != nil {
			return fmt.Errorf("dead letters of source %q: %w", src.UID, err)
		}
		place, uid := "", name+"-dead-letters"
		if a.topic != "" { // the topic is on the source's cluster
			spec, _ := src.Source.Connector.Spec()
			place = spec.Properties[bootstrapServers]
		}
		if byPlace[place] == nil {
			if len(byPlace) > 0 {
				uid = name + "-" + src.UID + "-dead-letters"
			}
			input := Edge{From: head, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}
			byPlace[place] = g.Add(&Node{UID: uid, Name: "Sink: " + uid, Ends: true, Inputs: []Edge{input}, Sink: &Sink{Connector: to, takesLetters: true}})
		}
		head.deadLetters[letterRoute{owner, src.UID}] = byPlace[place]
	}
	return nil
}

// letterGuarantee returns the guarantee of a dead-letter topic, which is the job's.
func (g *Graph) letterGuarantee(topic string) sink.DeliveryGuarantee {
	repeats := writing([]string{topic}, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE)
	if g.guarantee() == sink.ExactlyOnce && slices.ContainsFunc(g.Running.GetOperators(), repeats) {
		return sink.AtLeastOnce
	}
	return g.guarantee()
}

// letterTopic returns the sink for a topic on the cluster of a source.
func (g *Graph) letterTopic(topic string, n *Node) (sink.Sink, error) {
	src, guarantee := n.Source.Connector, g.letterGuarantee(topic)
	if unresolved := g.Unresolved[n.UID]; unresolved != nil && guarantee == sink.ExactlyOnce {
		src = unresolved
	}
	beside, ok := src.(deadLetterSource)
	if !ok {
		return nil, errors.New("a dead-letter topic needs a Kafka source; for other sources, pass a sink to holdfast.DeadLetter")
	}
	to := beside.DeadLetterSink(topic, guarantee)
	if _, err := to.Spec(); err != nil && guarantee == sink.ExactlyOnce {
		return nil, fmt.Errorf("they are written exactly once, like the job's output, with the source's properties: %w. "+
			"Or name a Kafka sink for them, whose guarantee may be at-least-once", err)
	}
	return to, nil
}

func (g *Graph) deadLetterSink(a ErrorAction, n *Node) (_ sink.Sink, err error) {
	src, to := n.Source.Connector, g.sinkForJob(a.sink)
	if IsNilValue(to) {
		if a.topic == "" {
			return nil, errors.New("execution.record-errors.action is dead-letter: name a topic with execution.record-errors.dead-letter-topic, or use env.OnRecordError(holdfast.DeadLetter(...))")
		}
		if to, err = g.letterTopic(a.topic, n); err != nil {
			return nil, err
		}
	}
	written, err := to.Spec()
	if err != nil {
		return nil, err
	}
	read, err := src.Spec()
	if err == nil && readsSink(read, written) {
		err = fmt.Errorf("the source reads the dead-letter topic %s: its failed records would loop forever; use another topic for dead letters", written.Topics[0])
	}
	return to, err
}

// bootstrapServers is the name of the Kafka property that is used to tell clusters apart.
const bootstrapServers = "bootstrap.servers"

// readsSink reports whether the source reads the records that the sink writes.
func readsSink(read source.Spec, written sink.Spec) bool {
	if len(written.Topics) == 0 || read.Connector != written.Connector || read.Properties[bootstrapServers] != written.Properties[bootstrapServers] {
		return false
	}
	return Matches(read.TopicPattern, written.Topics[0]) || slices.Contains(read.Topics, written.Topics[0])
}

// Matches reports whether pattern is not empty and matches the whole name of topic.
func Matches(pattern, topic string) bool {
	found, err := regexp.MatchString("^(?:"+pattern+")$", topic)
	return pattern != "" && err == nil && found
}
