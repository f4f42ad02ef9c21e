//go:build full

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestThrough_ManagedTopicOfOthers: a job calls a topic managed that it did not create. Neither the topic nor a record of it is
// deleted, and the node says so.
func TestThrough_ManagedTopicOfOthers(t *testing.T) {
	for name, program := range throughPrograms {
		start := func(t *testing.T, b *broker, between string) *throughRun {
			c := harness.Processes(t, harness.Options{Size: 1, SessionTimeout: hostedSession, KeepState: time.Hour})
			return startThrough(t, c, throughJob, throughTopics{b.address, b.topic(1), between, b.topic(1)}, program, "MANAGED=1")
		}
		t.Run(name+"/a wrong name", func(t *testing.T) {
			b := sharedBroker(t)
			orders := b.topic(4)
			b.produceKeys(orders, 20, byMurmur2())
			c := harness.Processes(t, harness.Options{Size: 1, SessionTimeout: hostedSession, KeepState: time.Hour})
			p := &throughRun{t: t, c: c, topics: throughTopics{b.address, b.topic(1), orders, b.topic(1)}}
			command := program(t, p.topics)
			command.Env = append(append(command.Env, c.ClientEnv()...), "MANAGED=1")
			startOrders(t, command)
			c.WaitJob(throughJob, "the job to fail on a record of the topic", func(d *holdfastv1.JobDescription) error {
				if !strings.Contains(d.String(), "another producer has written this record") {
					return fmt.Errorf("it is %s: %v", d.Summary.Status, d.Reason)
				}
				return nil
			})
			p.purgeKeepsTopic(b, "the job is not known to have created", 20)
		})
		t.Run(name+"/it existed before", func(t *testing.T) {
			b := sharedBroker(t)
			p := start(t, b, b.topic(4))
			b.produceKeys(p.topics.in, 100, byMurmur2())
			p.waitCounted(b.counts(p.topics.in, 1))
			p.c.WaitCheckpoint(throughJob, p.c.Completed(throughJob)+4) // the program keeps what was read for less than one interval
			p.purgeKeepsTopic(b, "the job is not known to have created", 100)
		})
		t.Run(name+"/it was created again", func(t *testing.T) {
			b := sharedBroker(t)
			p := start(t, b, harness.RandomName("created-again"))
			p.c.WaitCheckpoint(throughJob, 2)
			p.c.CommandLine().Must("cancel", "--yes", throughJob)
			admin := kadm.NewClient(b.client)
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience())
			defer cancel()
			if _, err := admin.DeleteTopic(ctx, p.topics.between); err != nil {
				t.Fatal(err)
			}
			harness.Until(t, "the topic to be created again", func() error {
				_, err := admin.CreateTopic(ctx, 4, 1, nil, p.topics.between)
				return err
			})
			b.produceKeys(p.topics.between, 20, byMurmur2())
			p.purgeKeepsTopic(b, "is not the topic that the job created", 20)
		})
	}
}

// purgeKeepsTopic purges the job, waits for the node to say why the topic between its parts stays, and checks that the topic has
// all its records.
func (p *throughRun) purgeKeepsTopic(b *broker, why string, records int64) {
	p.t.Helper()
	p.c.CommandLine().Must("cancel", "--purge", "--yes", throughJob)
	harness.Until(p.t, "the node to leave the topic", func() error {
		if !strings.Contains(p.c.Log(0), why) {
			return fmt.Errorf("its log does not say %q", why)
		}
		return nil
	})
	harness.Until(p.t, "the topic to have all its records", func() error {
		ctx, cancel := limited()
		defer cancel()
		starts, err := kadm.NewClient(b.client).ListStartOffsets(ctx, p.topics.between)
		if err != nil {
			return err
		}
		gone := int64(0)
		starts.Each(func(o kadm.ListedOffset) { gone += o.Offset })
		if n := p.written(b); gone != 0 || n < records {
			return fmt.Errorf("%d of %d records are gone", gone, n)
		}
		return nil
	})
}
