package sqljob

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/sqltask"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	letterTopicKey = "execution.record-errors.dead-letter-topic"
	letterPathKey  = "sql.dead-letter-path"
)

func (s jobSettings) writesLetters() bool { return s.ErrorSettings.Action == "dead-letter" }

// deadLetters returns what the tasks of a job need for their dead letters, or nil if the job writes none.
func (s jobSettings) deadLetters(job string) *sqltask.DeadLetters {
	if !s.writesLetters() {
		return nil
	}
	return &sqltask.DeadLetters{Job: job, AsRows: s.letterPath != ""}
}

// addLetterSinks adds a sink to each operator whose rows can fail. The sinks are not part of the plan, so they need no rebuild (rule Q113).
func (x *submission) addLetterSinks(ctx context.Context, r *holdfastv1.SubmitRequest, s *stored, given jobSettings) error {
	if !given.writesLetters() {
		return nil
	}
	if _, err := plan.Emitted(s.plan); err != nil {
		return err
	}
	for i, planned := range s.plan.Operators {
		from, uid := r.Spec.Operators[i], sqltask.LetterSink(planned)
		if uid == "" {
			continue
		}
		sink, err := x.letterSink(s, planned, given)
		if err == nil {
			err = checkNotRead(r.Spec, sink)
		}
		if err != nil {
			return err
		}
		sink.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
		if e := access.RequireSink(ctx, x.response.Name, sink); e != nil {
			return failure.Status(e)
		}
		r.Spec.Operators = append(r.Spec.Operators, &holdfastv1.Operator{
			Uid: uid, Name: uid, Parallelism: from.Parallelism, MaxParallelism: from.MaxParallelism, Sink: sink,
			Inputs: []*holdfastv1.OperatorInput{{OperatorUid: from.Uid, Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		})
		if slices.Contains(r.OwnParallelism, from.Uid) {
			r.OwnParallelism = append(r.OwnParallelism, uid)
		}
	}
	return nil
}

// brokerProperty matches the properties that say how to reach a Kafka cluster.
var brokerProperty = regexp.MustCompile(`^(bootstrap\.servers$|security\.|(enable\.)?(sasl|ssl)\.|https\.)`)

// letterBytes exceeds the usual limit of a topic, because a letter is larger than its record. The topic's own limit still applies.
const letterBytes = "10000000"

// letterSink returns the directory for dead letters, or else their topic on the operator's own Kafka cluster, or on the job's first one.
func (x *submission) letterSink(s *stored, o *planv1.Operator, given jobSettings) (*holdfastv1.SinkSpec, error) {
	if path := given.letterPath; path != "" {
		if !strings.Contains(path, "://") && !filepath.IsAbs(path) {
			path = filepath.Join(x.request.GetDirectory(), path)
		}
		if filepath.IsAbs(path) {
			path = "file://" + filepath.ToSlash(filepath.Clean(path))
		}
		return &holdfastv1.SinkSpec{Connector: "filesystem", Topics: []string{path}, Properties: map[string]string{"format": "json"}}, nil
	}
	for _, near := range slices.Concat([]*planv1.Operator{o}, s.plan.Operators) {
		if c := connectorOf(near); c.GetName() == "kafka" {
			properties := maps.Clone(c.Properties)
			maps.DeleteFunc(properties, func(key, _ string) bool { return !brokerProperty.MatchString(key) })
			properties["message.max.bytes"] = letterBytes
			return &holdfastv1.SinkSpec{Connector: c.Name, Topics: []string{given.ErrorSettings.DeadLetterTopic}, Properties: properties}, nil
		}
	}
	return nil, fmt.Errorf("%s needs a job that reads or writes Kafka; name a directory with %s instead", letterTopicKey, letterPathKey)
}

// checkNotRead refuses a place for dead letters that the job reads.
func checkNotRead(spec *holdfastv1.JobSpec, sink *holdfastv1.SinkSpec) error {
	const brokers = "bootstrap.servers"
	place := sink.Topics[0]
	contains := func(read string) bool { return strings.HasPrefix(place+"/", strings.TrimSuffix(read, "/")+"/") }
	for _, o := range spec.Operators {
		s := o.GetSource()
		isNear := s.GetConnector() == sink.Connector && s.Properties[brokers] == sink.Properties[brokers]
		if isNear && (slices.ContainsFunc(s.Topics, contains) || chain.Matches(s.TopicPattern, place)) {
			return fmt.Errorf("the job reads %s, so its dead letters would fail again for ever; write them elsewhere", place)
		}
	}
	return nil
}
