package coordinator

import (
	"bytes"
	"slices"
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// topicSpec returns a job that writes to a topic of its own.
func topicSpec() *holdfastv1.JobSpec {
	s := WithSink(CounterSpec("count"))
	s.Operators[2].Sink.Managed = true
	return s
}

// topicDeletions are the jobs whose topics are to go.
func (l *Log) topicDeletions(want ...string) {
	l.T.Helper()
	var got []string
	for _, d := range l.M.TopicDeletions() {
		if len(d.Sinks) != 1 || d.Sinks[0].Topics[0] != "out" {
			l.T.Errorf("of job %s go %v", d.JobID, d.Sinks)
		}
		got = append(got, d.JobID)
	}
	if !slices.Equal(got, want) {
		l.T.Fatalf("index %d: the topics of %v are to be deleted, want %v", l.index, got, want)
	}
}

// writing begins a job with a topic of its own, which has a checkpoint.
func writing(t *testing.T) (l *Log, token uint64) {
	l = NewLog(t)
	l.M.clusterVersion = 6
	l.Must(l.Deploy(topicSpec(), "v1", "one"))
	l.Must(Splits("one", 100))
	token = l.Must(Assign("one", Target(1, 0, "a"))).FencingToken
	n := l.Must(Begin("one")).CheckpointId
	l.Must(AckOutput(1, token, n, InlineOutput("sink", 0, "")))
	l.Must(Ready(1, token, 1, n, 101))
	l.published("one")
	return l, token
}

// published says that all output of a job is in Kafka.
func (l *Log) published(job string) {
	l.T.Helper()
	j := l.M.byID[job]
	for _, s := range j.Sinks {
		s.Units, s.Published, s.Close = nil, max(j.LatestCompleted, s.Border), false
	}
	l.M.settleSinks(j)
}

func TestManagedTopics_GoWithTheState(t *testing.T) {
	l, _ := writing(t)
	l.Must(cancelKeeping("one"))
	l.topicDeletions() // another job may continue it
	l.Must(dropState("one"))
	l.topicDeletions("one")
	if _, err := RestoreMachine(l.Keyed, l.M.Records()); err != nil {
		t.Fatal(err)
	}
	l.Must(&internalv1.Command{Command: &internalv1.Command_FilesDeleted{FilesDeleted: &internalv1.FilesDeleted{JobId: "one", Topics: true}}})
	l.topicDeletions()
	l.M.settleEnded(l.M.byID["one"])
	l.topicDeletions()

	l, _ = writing(t)
	l.Must(Cancel("one"))
	l.topicDeletions("one")
	l.Must(l.Deploy(topicSpec(), "v1", "again")) // while the brokers were away
	l.topicDeletions()
}

func TestManagedTopics_StayForWhoNeedsThem(t *testing.T) {
	l, token := writing(t)
	c := Begin("one")
	c.GetBeginCheckpoint().Kind, c.GetBeginCheckpoint().SavepointDirectory = holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT, "file:///s"
	n := l.Must(c).CheckpointId
	l.Must(AckOutput(1, token, n, InlineOutput("sink", 0, "")))
	l.Must(Ready(1, token, 2, n, 102))
	l.published("one")
	l.Must(&internalv1.Command{Command: &internalv1.Command_RecordExport{RecordExport: &internalv1.RecordExport{JobId: "one", CheckpointId: n, Savepoint: true, Path: "file:///s/1"}}})
	l.Must(l.Deploy(topicSpec(), "v2", "two"))
	l.Must(TakeOver("one", "two", n))
	l.Must(Cancel("two"))
	l.topicDeletions()

	l, _ = writing(t)
	l.Must(l.Deploy(topicSpec(), "v2", "two"))
	l.Must(TakeOver("one", "two", l.M.byID["one"].LatestCompleted))
	l.topicDeletions() // the next version reads it
	l.Must(Cancel("two"))
	l.topicDeletions() // what the first version has put out is still written
	l.published("two")
	l.topicDeletions("two")
}

func created(job, topic string, id byte) *internalv1.Command {
	c := Splits(job, 100)
	c.GetRecordSplits().CreatedTopics = []*holdfastv1.CreatedTopic{{Topic: topic, TopicId: bytes.Repeat([]byte{id}, 16)}}
	return c
}

// wantCreated compares the first byte of each id that a job has recorded.
func (l *Log) wantCreated(job string, want ...byte) {
	l.T.Helper()
	var got []byte
	for _, id := range createdTopicIDs(l.M.byID[job]) {
		got = append(got, id[0])
	}
	if !bytes.Equal(got, want) {
		l.T.Errorf("job %s has created the topics %v, want %v", job, got, want)
	}
}

func TestManagedTopics_CreationIsRecorded(t *testing.T) {
	l, _ := writing(t)
	l.Must(created("one", "out", 1))
	l.wantCreated("one") // nodes of an earlier release would not record it
	l.M.clusterVersion = 8
	l.Must(created("one", "orders", 1)) // not a managed topic of the job
	l.Must(created("one", "out", 0))    // a broker without ids
	l.wantCreated("one")
	for _, id := range []byte{1, 2, 2, 3, 4, 5} { // each after another stream's answer about the splits
		l.Must(created("one", "out", id))
	}
	l.wantCreated("one", 2, 3, 4, 5)
}

func TestManagedTopics_OnlySuccessorsInheritThem(t *testing.T) {
	l, _ := writing(t)
	l.M.clusterVersion = 8
	l.Must(created("one", "out", 7))
	other := topicSpec()
	other.Name = "other"
	l.Must(l.Deploy(other, "v1", "other"))
	l.wantCreated("other")
	l.Must(Cancel("other"))
	l.Must(l.Deploy(topicSpec(), "v2", "two"))
	l.Must(TakeOver("one", "two", l.M.byID["one"].LatestCompleted))
	l.wantCreated("two", 7)
	l.Must(Cancel("two"))
	l.published("two")
	if d := l.M.TopicDeletions(); len(d) != 1 || len(d[0].Created) != 1 {
		t.Errorf("the deletions are %v", d)
	}
}
