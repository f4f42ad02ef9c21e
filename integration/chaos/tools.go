package chaos

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ShownByKafka returns the offsets of the job's group as Kafka's own command shows them.
func (r *Run) ShownByKafka() map[uint32]int64 {
	r.T.Helper()
	text := r.K.Tool("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", "--bootstrap-server", r.K.Bootstrap, "--describe", "--group", r.Job.Group)
	// GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET ...
	out := map[uint32]int64{}
	for line := range strings.Lines(text) {
		w := strings.Fields(line)
		if len(w) < 4 || w[0] != r.Job.Group || w[1] != r.Job.Input || w[3] == "-" {
			continue
		}
		p, err1 := strconv.ParseUint(w[2], 10, 32)
		o, err2 := strconv.ParseInt(w[3], 10, 64)
		if err1 != nil || err2 != nil {
			r.T.Fatalf("%q is no offset of a group", line)
		}
		out[uint32(p)] = o
	}
	return out
}

// CheckShown compares the offsets that Kafka's command shows while the job runs with the
// checkpoints: they are those of a completed one.
func (r *Run) CheckShown() {
	r.T.Helper()
	shown := r.ShownByKafka()
	var of []map[uint32]int64
	for _, k := range r.C.Checkpoints(r.Job.Name).Checkpoints {
		if k.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
			continue
		}
		at := Positions(k)
		if maps.Equal(at, shown) {
			r.T.Logf("Kafka's command shows %v, which are the offsets of checkpoint %d", shown, k.Id)
			return
		}
		of = append(of, at)
	}
	r.T.Errorf("Kafka's command shows %v, and the completed checkpoints are at %v", shown, of)
}

// CheckConsoleConsumer compares what Kafka's console consumer sees of the output, with
// the isolation level read_committed, with what the input leads to: each result once, of
// an at-least-once sink each at least once.
func (r *Run) CheckConsoleConsumer(in Input) {
	r.T.Helper()
	// The consumer stops when no record arrives within the timeout. Connecting and joining the group count towards it.
	text := r.K.Tool("org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", r.K.Bootstrap, "--topic", r.Job.Output,
		"--from-beginning", "--isolation-level", "read_committed", "--timeout-ms", "30000")
	got := map[string]int{}
	for line := range strings.Lines(text) {
		got[strings.TrimSpace(line)]++
	}
	want, again := wanted(in), 0
	for line, n := range got {
		if !want[line] {
			r.T.Errorf("the console consumer sees %q, which the input does not lead to", line)
			return
		}
		again += n - 1
	}
	if missing := len(want) - len(got); missing > 0 || again > 0 && r.Job.Guarantee == job.ExactlyOnce {
		r.T.Errorf("the console consumer misses %d of %d results, and sees %d again", missing, len(want), again)
	}
	r.T.Logf("the console consumer of Kafka sees %d results with read_committed, %d again", len(got), again)
}

// wanted returns all results that an input leads to, as lines.
func wanted(in Input) map[string]bool {
	out, counts := map[string]bool{}, map[string]int64{}
	for _, p := range slices.Sorted(maps.Keys(in)) {
		for _, x := range in[p] {
			counts[x.Key]++
			out[string(job.Result{Key: x.Key, Count: counts[x.Key], Partition: p, Offset: x.Offset}.Append(nil))] = true
		}
	}
	return out
}

// Refused adds up what was refused of those who were replaced: by all nodes, and by Kafka.
func (r *Run) Refused() (n uint64) {
	r.T.Helper()
	for _, i := range r.C.RunningNodes() {
		var of harness.Refusals
		harness.Until(r.T, fmt.Sprintf("the refusals of node %d", i), func() (err error) {
			of, err = r.C.Refusals(i)
			return err
		})
		for kind, k := range of {
			if strings.HasSuffix(kind, "/FENCED") || strings.HasPrefix(kind, "late-frame/") || kind == "told/fenced" || kind == "publish/fenced" {
				n += k
			}
		}
	}
	return n
}
