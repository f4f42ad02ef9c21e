package coordinator

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A topic that a program has made between two parts of its job is of use for whoever continues the job, and for nobody else. So it
// goes with the last state of the job, unless there may be a savepoint: that is the user's, and nobody knows when it is deleted.
// Only topics that the nodes write to are deleted: they have no way into others. And only topics that the job created are deleted,
// which it proves by the id that it recorded then: a name may be a mistake, or may have passed to somebody else's topic since.

// maxTopicIDs is how many ids a job remembers for one name of a topic. Several Kafka clusters may each have a topic of that name.
const maxTopicIDs = 4

// noteCreated records that a job created topics. It ignores those that the job does not manage.
func (m *Machine) noteCreated(j jobState, topics []*holdfastv1.CreatedTopic) {
	if !m.Has(feature.ManagedTopicIDs) {
		return
	}
	for _, t := range topics {
		named := func(x *holdfastv1.CreatedTopic) bool { return x.Topic == t.Topic }
		ids := slices.DeleteFunc(slices.Clone(j.CreatedTopics), func(x *holdfastv1.CreatedTopic) bool { return !named(x) })
		if !manages(j, t.Topic) || len(t.TopicId) != 16 || [16]byte(t.TopicId) == [16]byte{} ||
			slices.ContainsFunc(ids, func(x *holdfastv1.CreatedTopic) bool { return bytes.Equal(x.TopicId, t.TopicId) }) {
			continue
		}
		if len(ids) == maxTopicIDs {
			oldest := slices.IndexFunc(j.CreatedTopics, named)
			j.CreatedTopics = slices.Delete(j.CreatedTopics, oldest, oldest+1)
		}
		j.CreatedTopics = append(j.CreatedTopics, proto.CloneOf(t))
	}
}

func manages(j jobState, topic string) bool {
	return slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool {
		return o.Sink.GetManaged() && slices.Contains(o.Sink.Topics, topic)
	})
}

// createdTopicIDs returns the ids of the topics that a job created.
func createdTopicIDs(j jobState) (ids [][]byte) {
	for _, t := range j.CreatedTopics {
		ids = append(ids, t.TopicId)
	}
	return ids
}

// managedTopics returns the sinks of a job that have them.
func managedTopics(j jobState) (out []*holdfastv1.SinkSpec) {
	for _, o := range j.Spec.Operators {
		if exactlyOnce(o) && o.Sink.Managed {
			out = append(out, o.Sink)
		}
	}
	return out
}

// sharesTopic reports whether a job writes to a topic of these sinks.
func sharesTopic(j jobState, sinks []*holdfastv1.SinkSpec) bool {
	return slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool {
		return o.Sink != nil && slices.ContainsFunc(sinks, func(s *holdfastv1.SinkSpec) bool {
			return s.Properties[bootstrapServers] == o.Sink.Properties[bootstrapServers] &&
				slices.ContainsFunc(s.Topics, func(t string) bool { return slices.Contains(o.Sink.Topics, t) })
		})
	})
}

// settleTopics decides, once, that the managed topics of a job go that has ended and has no state left.
func (m *Machine) settleTopics(j jobState) {
	topics := managedTopics(j)
	if len(topics) == 0 || j.TopicsSettled || outputWaits(j) || !m.Has(feature.ManagedTopics) {
		return
	}
	j.TopicsSettled = true
	j.DeleteTopics = !j.SavepointMade && j.NamedSavepoint == "" && j.Restore.GetFrom().GetPath() == "" && !slices.ContainsFunc(m.jobs, func(x jobState) bool {
		alive := !Ended(x.Status) || outputWaits(x) || m.stateNeeded(x) || retainsForUser(x)
		return x != j && alive && sharesTopic(x, topics)
	})
}

// keepTopics lets a new job have the managed topics that were to be deleted. The job also inherits the topics that were created by
// earlier jobs of its name, and by the job from whose snapshot it begins if that one has ended.
func (m *Machine) keepTopics(j jobState) {
	for _, x := range m.jobs {
		spared := x.DeleteTopics && sharesTopic(j, managedTopics(x))
		if spared {
			x.DeleteTopics = false
			m.touch(x)
		}
		if spared || x.Spec.Name == j.Spec.Name || x.JobId == j.Restore.GetJobId() && Ended(x.Status) {
			m.noteCreated(j, x.CreatedTopics)
		}
	}
}

// continueTopics notes whether there may be a savepoint that needs the managed topics of a job which continues another one. Of
// topics that were not marked as managed nobody knows.
func (m *Machine) continueTopics(j, from jobState) {
	m.noteCreated(j, from.CreatedTopics)
	j.SavepointMade = m.Has(feature.ManagedTopics) && (from.SavepointMade || slices.ContainsFunc(from.Spec.Operators, func(o *holdfastv1.Operator) bool {
		return o.Sink != nil && !o.Sink.Managed && slices.ContainsFunc(j.Spec.Operators, func(x *holdfastv1.Operator) bool { return x.Uid == o.Uid && x.Sink.GetManaged() })
	}))
}

// TopicDeletion lists the managed topics of a job that are to be deleted. The node that deletes them reports that with FilesDeleted.
type TopicDeletion struct {
	JobID string
	Sinks []*holdfastv1.SinkSpec
	// Created are the topics that the job created. No other topic of the sinks may be deleted.
	Created []*holdfastv1.CreatedTopic
}

// TopicDeletions lists what is to be deleted, by job.
func (view *View) TopicDeletions() (out []TopicDeletion) {
	for _, j := range view.jobs {
		if !j.DeleteTopics {
			continue // nearly all of them, twenty times a second
		}
		d := TopicDeletion{JobID: j.JobId, Created: slices.Clone(j.CreatedTopics)}
		for _, s := range managedTopics(j) {
			d.Sinks = append(d.Sinks, proto.CloneOf(s))
		}
		out = append(out, d)
	}
	return out
}
