package deadletters

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const bootstrapServers = "bootstrap.servers"

// Options select letters, and say how they are replayed.
type Options struct {
	// Topic and Operator select the letters in one topic, and those of one operator.
	Topic, Operator string
	// To is a topic that gets the records in place of their own.
	To string
	// AcceptRepeated also replays records that other operators may have processed already.
	AcceptRepeated bool
	// Properties configure the Kafka client. If they are nil, only the brokers of the job's specification are used.
	Properties map[string]string
}

// Job gives access to the dead letters of a job.
type Job struct {
	Options
	description *holdfastv1.JobDescription
	graph       jobview.Graph
	topics      []topic
	// Elsewhere lists the directories and tables that get dead letters of the job.
	Elsewhere []string
}

// topic is a dead-letter topic, with its brokers as the job names them.
type topic struct{ name, brokers string }

// Of finds the dead-letter topics of a job. It fails if there are none.
func Of(d *holdfastv1.JobDescription, o Options) (*Job, error) {
	j := &Job{Options: o, description: d, graph: jobview.Of(d)}
	for _, op := range d.GetSpec().GetOperators() {
		if !jobview.IsDeadLetterSink(op) || len(op.Sink.Topics) == 0 {
			continue
		}
		switch t := (topic{op.Sink.Topics[0], op.Sink.Properties[bootstrapServers]}); {
		case o.Topic != "" && o.Topic != t.name, slices.Contains(j.topics, t), slices.Contains(j.Elsewhere, t.name):
		case op.Sink.Connector == coordinator.KafkaConnector:
			j.topics = append(j.topics, t)
		default:
			j.Elsewhere = append(j.Elsewhere, t.name)
		}
	}
	if own := slices.DeleteFunc(slices.Clone(j.topics), func(t topic) bool { return t.brokers != o.Properties[bootstrapServers] }); len(own) > 0 {
		j.topics = own // the caller's properties are for one cluster
	}
	return j, j.check()
}

func (j *Job) name() string { return j.description.GetSummary().GetName() }

func (j *Job) check() error {
	switch {
	case len(j.topics) == 0 && len(j.Elsewhere) > 0:
		return exit.Errorf(exit.Refused, "this command reads only Kafka topics, but job %q writes its dead letters as rows to %q; read them there", j.name(), j.Elsewhere[0])
	case len(j.topics) == 0 && j.Topic != "":
		return exit.Errorf(exit.NotFound, "job %q writes no dead letters to the topic %q", j.name(), j.Topic)
	case len(j.topics) == 0:
		return exit.Errorf(exit.NotFound, "job %q writes no dead letters; `holdfast peek` shows the newest failed records of an operator", j.name())
	case j.To != "" && j.sourceOf(j.To) == nil:
		return exit.Errorf(exit.Usage, "--to must be a topic that job %q reads, got %q", j.name(), j.To)
	case j.Properties != nil && j.Properties[bootstrapServers] == "":
		return exit.Errorf(exit.Usage, "--kafka-config must set bootstrap.servers; the job uses %q", j.topics[0].brokers)
	case j.Properties != nil && slices.ContainsFunc(j.topics, func(t topic) bool { return t.brokers != j.topics[0].brokers }):
		return exit.Errorf(exit.Usage, "job %q has dead letters on several Kafka clusters; --kafka-config must name the brokers of one as the job does", j.name())
	}
	return nil
}

// sourceOf returns the Kafka source that reads a topic, or nil.
func (j *Job) sourceOf(topic string) *holdfastv1.Operator {
	for _, o := range j.description.GetSpec().GetOperators() {
		s := o.GetSource()
		if s.GetConnector() == coordinator.KafkaConnector && (slices.Contains(s.Topics, topic) || s.TopicPattern != "" && chain.Matches(s.TopicPattern, topic)) {
			return o
		}
	}
	return nil
}

// decodes reports whether a source has a format, so that its letters have rows instead of the bytes in its topics.
func decodes(source *holdfastv1.Operator) bool {
	return source.GetSource().GetProperties()[chain.FormatProperty] != ""
}

// unreplayable returns why a letter can never be replayed, or "".
func unreplayable(l Letter) string {
	switch {
	case l.Unit() != "record":
		return "the letter is of a window, a pair or a timer, which no source has read"
	case l.Header("from") != "":
		return "the original record was gone, so the letter has the output of an operator"
	case l.Origin() == nil:
		return "the letter does not say where its record was read"
	}
	return ""
}

// held returns why a letter from a topic is not replayed now, or "".
func (j *Job) held(l Letter, from topic) string {
	origin := l.Origin()
	source := j.sourceOf(cmp.Or(j.To, origin.Topic))
	switch {
	case source == nil:
		return "the job does not read the record's topic; name another topic with --to"
	case j.To == "" && source.Source.Properties[bootstrapServers] != from.brokers:
		return "the source names other brokers than the dead-letter topic; name a topic on the cluster of the letters with --to"
	case decodes(source) && j.sourceOf(origin.Topic).GetSource().GetProperties()[bootstrapServers] != from.brokers:
		return "the source has a format, so a replay needs the original record, but the job does not read its topic on the cluster of the letters"
	case j.mayReadAgain(origin):
		return "no checkpoint is past the record yet, so the job may still read it again"
	case j.AcceptRepeated:
		return ""
	}
	if other := j.repeats(source, l.Header("operator")); other != "" {
		return fmt.Sprintf("operator %q may have processed the record already; --accept-repeated replays it all the same", other)
	}
	return ""
}

// mayReadAgain reports whether a restart would take the job back to before a record.
func (j *Job) mayReadAgain(p *Place) bool {
	if j.description.GetSpec().GetCheckpoint().GetIntervalMs() == 0 {
		return false
	}
	for _, s := range j.description.GetSubtasks() {
		for _, at := range s.Positions {
			if at.Topic == p.Topic && int32(at.Partition) == p.Partition && at.NextOffset <= p.Offset {
				return true
			}
		}
	}
	return false
}

// repeats returns an operator with state or a sink that a record of a source reaches without being undone when another operator
// fails on the record, or "".
func (j *Job) repeats(source *holdfastv1.Operator, failed string) string {
	reached, undone := map[string]bool{source.Uid: true}, j.headOf(failed)
	if undone == source.Uid {
		return ""
	}
	for _, o := range j.description.GetSpec().GetOperators() {
		gets := slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return reached[in.OperatorUid] })
		if !gets || j.headOf(o.Uid) == undone || jobview.IsDeadLetterSink(o) {
			continue
		}
		if reached[o.Uid] = true; o.Sink != nil || len(o.States)+len(o.OperatorStates) > 0 {
			return o.Uid
		}
	}
	return ""
}

// headOf returns the first of the operators that share a subtask with an operator at any parallelism.
func (j *Job) headOf(uid string) string {
	in := j.graph.Operator(uid).GetInputs()
	if len(in) == 1 && in[0].Partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD && j.graph.ChainOf(uid).Has(in[0].OperatorUid) {
		return j.headOf(in[0].OperatorUid)
	}
	return uid
}
