package coordinator

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A managed topic connects two parts of a job, and is useful only to that job and to jobs that continue it. The topic is therefore
// deleted together with the job's last state. The topic is kept if a savepoint may exist, because the cluster does not know when
// the user deletes a savepoint. A node deletes only topics that it writes to, because it has no access to other topics. A topic
// name may be wrong or may have been reused, so the node also checks the recorded topic id to make sure that the job created the
// topic.

// maxTopicIDs is how many ids a job remembers for one topic name. Several Kafka clusters may each have a topic of that name.
const maxTopicIDs = 4

// noteCreated records that a job created topics. It ignores topics that the job does not manage.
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

// managedTopics returns the sinks of a job that have managed topics.
func managedTopics(j jobState) (out []*holdfastv1.SinkSpec) {
	for _, o := range j.Spec.Operators {
		if exactlyOnce(o) && o.Sink.Managed {
			out = append(out, o.Sink)
		}
	}
	return out
}

// sharesTopic reports whether a job writes to any topic of the given sinks.
func sharesTopic(j jobState, sinks []*holdfastv1.SinkSpec) bool {
	return slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool {
		return o.Sink != nil && slices.ContainsFunc(sinks, func(s *holdfastv1.SinkSpec) bool {
			return s.Properties[bootstrapServers] == o.Sink.Properties[bootstrapServers] &&
				slices.ContainsFunc(s.Topics, func(t string) bool { return slices.Contains(o.Sink.Topics, t) })
		})
	})
}

// settleTopics marks the managed topics of an ended job for deletion once the job has no state left. It decides only once.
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

// keepTopics cancels the deletion of managed topics that a new job uses. The job also inherits the topics that were created by
// earlier jobs with the same name. If the new job starts from the snapshot of an ended job, the new job inherits the ended job's
// topics too.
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

// continueTopics passes the managed topics of the job `from` on to j, which continues that job. continueTopics also records whether
// a savepoint may still need those topics. If `from` wrote to one of the topics without marking it as managed, continueTopics
// assumes that such a savepoint exists.
func (m *Machine) continueTopics(j, from jobState) {
	m.noteCreated(j, from.CreatedTopics)
	j.SavepointMade = m.Has(feature.ManagedTopics) && (from.SavepointMade || slices.ContainsFunc(from.Spec.Operators, func(o *holdfastv1.Operator) bool {
		return o.Sink != nil && !o.Sink.Managed && slices.ContainsFunc(j.Spec.Operators, func(x *holdfastv1.Operator) bool { return x.Uid == o.Uid && x.Sink.GetManaged() })
	}))
}

// TopicDeletion lists the managed topics of a job that are to be deleted. The node that deletes the topics reports the deletion
// with FilesDeleted.
type TopicDeletion struct {
	JobID, JobName string
	Sinks          []*holdfastv1.SinkSpec
	// Created lists the topics that the job created. No other topic of the sinks may be deleted.
	Created []*holdfastv1.CreatedTopic
}

// TopicDeletions lists the managed topics that should be deleted, grouped by job.
func (view *View) TopicDeletions() (out []TopicDeletion) {
	for _, j := range view.jobs {
		if !j.DeleteTopics {
			continue // the common case; this runs twenty times a second
		}
		d := TopicDeletion{JobID: j.JobId, JobName: j.Spec.Name, Created: slices.Clone(j.CreatedTopics)}
		for _, s := range managedTopics(j) {
			d.Sinks = append(d.Sinks, proto.CloneOf(s))
		}
		out = append(out, d)
	}
	return out
}
