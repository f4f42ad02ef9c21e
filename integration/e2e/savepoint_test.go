//go:build full

package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestSavepoint_WithoutProcessOrCheckpoints: a job whose process was killed has a savepoint at once, and one without checkpoints
// has the state and the positions of its cut. Each record is counted once by the jobs that begin from them.
func TestSavepoint_WithoutProcessOrCheckpoints(t *testing.T) {
	c := cluster(t, harness.Options{})
	const topic = "saved"
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topic))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	b := &broker{t: t, address: strings.Join(k.ListenAddrs(), ",")}
	b.produceTo(topic, 0, values("a", 50)...)
	want := map[string]int64{}
	for _, r := range values("a", 50) {
		want[string(r.Value)]++
	}
	job := kafkaJob{Job: "killed", Topics: []string{topic}, Start: "earliest", CheckpointMs: 100, Properties: b.properties(kafka.Properties{})}
	p := startKafkaJob(t, c, job)
	checkLag(t, c, "killed", 1)
	waitCounts(t, c, "killed", want)
	p.Kill()
	saved := ""
	harness.Until(t, "a savepoint without a process", func() (err error) { // the first one may begin before anybody knows
		saved, err = c.TryStopWithSavepoint("killed", c.CheckpointDir("savepoints"))
		return err
	})

	job.Job, job.CheckpointMs, job.Restore = "uncheckpointed", 0, saved
	startKafkaJob(t, c, job)
	c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	waitCounts(t, c, "uncheckpointed", want)
	b.produceTo(topic, 0, values("b", 30)...)
	for _, r := range values("b", 30) {
		want[string(r.Value)]++
	}
	waitCounts(t, c, "uncheckpointed", want)

	job.Job, job.CheckpointMs = "again", 100
	job.Restore = c.StopWithSavepoint("uncheckpointed", c.CheckpointDir("savepoints"), false)
	startKafkaJob(t, c, job)
	c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	b.produceTo(topic, 0, values("a", 50)...)
	for _, r := range values("a", 50) {
		want[string(r.Value)]++
	}
	waitCounts(t, c, "again", want)
}
