package deadletters

import (
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const bootstrapServers = "bootstrap.servers"

// Options select dead letters and control how the selected letters are replayed.
type Options struct {
	// Topic and Operator restrict the selection to the letters in one topic and from one operator, respectively.
	Topic, Operator string
	// To is the topic to which records are replayed, instead of the topics that the records came from.
	To string
	// AcceptRepeated also replays records that other operators may have processed already.
	AcceptRepeated bool
	// AcceptLate also replays records that a window or a join may drop as late.
	AcceptLate bool
	// IncludeObsolete also replays records that the job has read again.
	IncludeObsolete bool
	// Properties configure the Kafka client. If Properties is nil, the client gets only the broker addresses from the job's
	// specification.
	Properties map[string]string
}

// Job gives access to the dead letters of a job.
type Job struct {
	Options
	description *holdfastv1.JobDescription
	graph       jobview.Graph
	topics      []topic
	// dataTimes holds the data time of each chain, keyed by the chain's first operator.
	dataTimes map[string]int64
	// Elsewhere lists the directories and tables to which the job writes dead letters.
	Elsewhere []string
}

// topic is a dead-letter topic, together with the brokers that the job specifies for that topic.
type topic struct{ name, brokers string }

// Of finds the dead-letter topics of a job. It fails if there are none. `newest` is the job's newest completed checkpoint, or nil.
func Of(d *holdfastv1.JobDescription, newest *holdfastv1.Checkpoint, o Options) (*Job, error) {
	j := &Job{Options: o, description: d, graph: jobview.Of(d), dataTimes: dataTimes(d, newest)}
	for _, op := range d.GetSpec().GetOperators() {
		if !jobview.IsDeadLetterSink(op) || len(op.Sink.Topics) == 0 {
			continue
		}
		switch t := (topic{op.Sink.Topics[0], op.Sink.Properties[bootstrapServers]}); {
		case o.Topic != "" && o.Topic != t.name, slices.Contains(j.topics, t), slices.Contains(j.Elsewhere, t.name):
		case traits.WritesTopics(traits.OfSink(op.Sink)):
			j.topics = append(j.topics, t)
		default:
			j.Elsewhere = append(j.Elsewhere, t.name)
		}
	}
	if own := slices.DeleteFunc(slices.Clone(j.topics), func(t topic) bool { return t.brokers != o.Properties[bootstrapServers] }); len(own) > 0 {
		j.topics = own // the caller's properties apply to only one Kafka cluster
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
		return exit.Errorf(exit.Usage, "job %q has dead letters on several Kafka clusters; --kafka-config must set bootstrap.servers to the job's value for one of them", j.name())
	}
	return nil
}

// sourceOf returns the Kafka source that reads a topic, or nil.
func (j *Job) sourceOf(topic string) *holdfastv1.Operator {
	for _, o := range j.description.GetSpec().GetOperators() {
		if reads(o, topic) {
			return o
		}
	}
	return nil
}

func reads(o *holdfastv1.Operator, topic string) bool {
	s := o.GetSource()
	return traits.OfSource(s).GetReadsTopics() && (slices.Contains(s.Topics, topic) || s.TopicPattern != "" && chain.Matches(s.TopicPattern, topic))
}

// `decodes` reports whether a source has a format. The letters of such a source contain decoded rows instead of the raw bytes from
// the source's topics.
func decodes(source *holdfastv1.Operator) bool {
	return source.GetSource().GetProperties()[chain.FormatProperty] != ""
}
