package jobspec

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/jobname"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestNormalize_Refusals(t *testing.T) {
	cases := map[string]struct {
		change func(*holdfastv1.JobSpec)
		want   string
	}{
		"name with a slash":  {func(s *holdfastv1.JobSpec) { s.Name = "a/b" }, `the job name "a/b" must have ` + jobname.Rule},
		"empty name":         {func(s *holdfastv1.JobSpec) { s.Name = "" }, `the job name "" must have ` + jobname.Rule},
		"name of 200":        {func(s *holdfastv1.JobSpec) { s.Name = strings.Repeat("n", 200) }, `the job name "` + strings.Repeat("n", 128) + `"... must have ` + jobname.Rule},
		"control characters": {func(s *holdfastv1.JobSpec) { s.Name = "a\x1b[31mb\n" }, `the job name "a\x1b[31mb\n" must have ` + jobname.Rule},
		"no UTF-8":           {func(s *holdfastv1.JobSpec) { s.Name = "a\xff" }, `the job name "a\xff" must have ` + jobname.Rule},
		"action of 77":       {func(s *holdfastv1.JobSpec) { s.RecordErrorAction = 77 }, "unknown action 77 for records that fail; known are SKIP and DEAD_LETTER"},
		"no operators":       {func(s *holdfastv1.JobSpec) { s.Operators = nil }, "a job must have 1 to 256 operators, got 0"},
		"10,000 operators":   {func(s *holdfastv1.JobSpec) { s.Operators = slices.Repeat(s.Operators[:1], 10_000) }, "a job must have 1 to 256 operators, got 10000"},
		"one uid twice":      {func(s *holdfastv1.JobSpec) { s.Operators[1].Uid = "source" }, `two operators have the uid "source"; give each its own`},
		"uid with a slash":   {func(s *holdfastv1.JobSpec) { s.Operators[0].Uid = "a/b" }, `the operator uid "a/b" must have ` + jobname.Rule},
		"parallelism 0":      {func(s *holdfastv1.JobSpec) { s.Operators[0].Parallelism = 0 }, `operator "source": parallelism 0 is not between 1 and 32768`},
		"parallelism 100000": {func(s *holdfastv1.JobSpec) { s.Operators[0].Parallelism = 100000 }, `operator "source": parallelism 100000 is not between 1 and 32768`},
		"max below":          {func(s *holdfastv1.JobSpec) { s.Operators[0].Parallelism, s.Operators[0].MaxParallelism = 4, 2 }, `operator "source": max parallelism 2 is not between the parallelism 4 and 32768`},
		"max above":          {func(s *holdfastv1.JobSpec) { s.Operators[0].MaxParallelism = 100000 }, `operator "source": max parallelism 100000 is not between the parallelism 1 and 32768`},
		"source with inputs": {func(s *holdfastv1.JobSpec) { s.Operators[1].Source = &holdfastv1.SourceSpec{} }, `operator "counter" must have either a source or inputs, not both and not neither`},
		"neither source":     {func(s *holdfastv1.JobSpec) { s.Operators[1].Inputs = nil }, `operator "counter" must have either a source or inputs, not both and not neither`},
		"input unknown":      {func(s *holdfastv1.JobSpec) { s.Operators[1].Inputs[0].OperatorUid = "x" }, `operator "counter" reads from "x", but no operator has this uid`},
		"cycle of one":       {func(s *holdfastv1.JobSpec) { s.Operators[1].Inputs[0].OperatorUid = "counter" }, `operator "counter" reads from itself; a job may not have a cycle`},
		"cycle of two": {func(s *holdfastv1.JobSpec) {
			back := proto.CloneOf(s.Operators[1])
			back.Uid, back.Inputs[0].OperatorUid = "back", "counter"
			s.Operators[1].Inputs[0].OperatorUid = "back"
			s.Operators = append(s.Operators, back)
		}, `operator "counter" reads from "back", which is not before it: list operators after their inputs; a job may not have a cycle`},
		"no partitioning": {func(s *holdfastv1.JobSpec) { s.Operators[1].Inputs[0].Partitioning, s.Operators[1].States = 0, nil },
			`operator "counter": its input from "source" has no known partitioning; known are FORWARD, HASH, CO_PARTITIONED, REBALANCE and BROADCAST`},
		"sink of exactly once": {func(s *holdfastv1.JobSpec) {
			s.Checkpoint = nil
			addSink(s, publishedSink("out"))
		}, `sink "sink" has the guarantee EXACTLY_ONCE, which needs checkpoints, but the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval), or use NONE`},
		"sink of exactly once in at least once": {func(s *holdfastv1.JobSpec) {
			s.Checkpoint.Mode = holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE
			addSink(s, publishedSink("out"))
		}, `sink "sink" has the guarantee EXACTLY_ONCE, but the checkpoints of the job have the mode AT_LEAST_ONCE; use the mode EXACTLY_ONCE (execution.checkpointing.mode), or the guarantee AT_LEAST_ONCE`},
		"sink of exactly once elsewhere": {func(s *holdfastv1.JobSpec) {
			k := publishedSink("out")
			k.Connector = "file"
			addSink(s, k)
		}, `sink "sink" has the guarantee EXACTLY_ONCE, which the nodes offer only for their own connectors, not for "file"; use AT_LEAST_ONCE or NONE`},
		"sink of exactly once without topic": {func(s *holdfastv1.JobSpec) { addSink(s, publishedSink()) },
			`sink "sink" has the guarantee EXACTLY_ONCE and no topic; it needs at least one, where it records what is published`},
		"sink of exactly once with a topic that is none": {func(s *holdfastv1.JobSpec) { addSink(s, publishedSink("out", "")) },
			`sink "sink" has the guarantee EXACTLY_ONCE and an invalid topic name; a Kafka topic has 1 to 249 of the characters A-Z a-z 0-9 . _ -`},
		"sink of exactly once with much to say": {func(s *holdfastv1.JobSpec) {
			k := publishedSink("out")
			k.Properties = map[string]string{"x": strings.Repeat("x", 16<<10)}
			addSink(s, k)
		}, `sink "sink" has 1 properties of 16385 bytes, at most 64 of 16384 bytes are allowed`},
		"sink of 77": {func(s *holdfastv1.JobSpec) {
			addSink(s, &holdfastv1.SinkSpec{Connector: "kafka", DeliveryGuarantee: 77})
		},
			`sink "sink": unknown delivery guarantee 77; known are NONE, AT_LEAST_ONCE and EXACTLY_ONCE`},
		"sink without checkpoints": {func(s *holdfastv1.JobSpec) {
			s.Checkpoint = nil
			addSink(s, &holdfastv1.SinkSpec{Connector: "kafka", DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE})
		}, `sink "sink" has the guarantee AT_LEAST_ONCE, which needs checkpoints, but the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval), or use NONE`},
		"sink of nothing": {func(s *holdfastv1.JobSpec) { addSink(s, &holdfastv1.SinkSpec{}) }, `sink "sink": the connector "" must have ` + jobname.Rule},
		"sink of 1000 topics": {func(s *holdfastv1.JobSpec) {
			addSink(s, &holdfastv1.SinkSpec{Connector: "kafka", Topics: make([]string, 1000)})
		}, `sink "sink" has 1000 topics, at most 256 are allowed`},
		"source and sink": {func(s *holdfastv1.JobSpec) { s.Operators[0].Sink = &holdfastv1.SinkSpec{Connector: "kafka"} }, `operator "source" is a source and a sink; make two operators`},
		"behind a sink": {func(s *holdfastv1.JobSpec) {
			addSink(s, &holdfastv1.SinkSpec{Connector: "kafka"})
			addSink(s, nil)
			s.Operators[3].Uid, s.Operators[3].Inputs[0].OperatorUid = "more", "sink"
		}, `operator "more" reads from the sink "sink", but a sink has no output`},
		"state without key": {func(s *holdfastv1.JobSpec) {
			s.Operators[1].Inputs[0].Partitioning = holdfastv1.Partitioning_PARTITIONING_FORWARD
		}, `operator "counter" has keyed state but no keyed input; put a KeyBy before it`},
		"state twice": {func(s *holdfastv1.JobSpec) {
			s.Operators[1].States = append(s.Operators[1].States, s.Operators[1].States[0])
		}, `operator "counter" declares the state "count" twice; give each its own name`},
		"state name":    {func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Name = "" }, `operator "counter": the state name "" must have ` + jobname.Rule},
		"state type":    {func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Type = "int" }, `state "count" of operator "counter": unknown type "int"; known are bytes, string, int64, float64, bool, json, proto:<full name>`},
		"a name with $": {func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Name = "$event-time" }, `operator "counter": the state name "$event-time" must have ` + jobname.Rule},
		"timers": {func(s *holdfastv1.JobSpec) {
			s.Operators[1].States[0] = &holdfastv1.StateDescriptor{Name: "time", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS, Type: "bytes"}
		}, `operator "counter": the name "time" of a timer state must start with $`},
		"timers with a TTL": {func(s *holdfastv1.JobSpec) {
			s.Operators[1].States[0] = &holdfastv1.StateDescriptor{Name: "$event-time", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS, Type: "bytes", Ttl: &holdfastv1.StateTtl{TtlMs: 1}}
		}, `state "$event-time" of operator "counter": a timer state must have the type bytes, and no TTL or migrations`},
		"state kind":   {func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Kind = 0 }, `state "count" of operator "counter": unknown kind 0; known are VALUE, LIST, MAP, REDUCING, AGGREGATING`},
		"backend name": {func(s *holdfastv1.JobSpec) { s.StateBackend = &holdfastv1.StateBackend{Name: "a b"} }, `the state backend name "a b" must have 1 to 128 of the characters A-Z a-z 0-9 . _ -, and start with a letter`},
		"many options": {func(s *holdfastv1.JobSpec) {
			s.StateBackend = &holdfastv1.StateBackend{Name: "own", Options: map[string]string{"o": strings.Repeat("v", 5000)}}
		}, `there are 1 options with 5001 bytes for the state backend "own", but at most 64 options with 4096 bytes are allowed`},
		"directory without scheme": {func(s *holdfastv1.JobSpec) { s.Checkpoint.Directory = "/mnt/x" },
			`the directory "/mnt/x" has no scheme; a mount that every node has at the same path is written file:///mnt/x`},
		"savepoint directory": {func(s *holdfastv1.JobSpec) { s.Checkpoint.SavepointDirectory = "file:///a/../b" },
			`the directory "file:///a/../b" has the element ".."; write the full path without it`},
		"filesystem nowhere": {func(s *holdfastv1.JobSpec) {
			s.Checkpoint.Storage = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM
		},
			"the checkpoint storage FILESYSTEM needs a directory; set execution.checkpointing.dir"},
		"retention nowhere": {func(s *holdfastv1.JobSpec) { s.Checkpoint.Retention = retain },
			"RETAIN_ON_CANCELLATION needs a directory in which the checkpoints stay; set execution.checkpointing.dir"},
		"unknown storage":   {func(s *holdfastv1.JobSpec) { s.Checkpoint.Storage = 9 }, "unknown checkpoint storage 9; known are JOBMANAGER and FILESYSTEM"},
		"unknown retention": {func(s *holdfastv1.JobSpec) { s.Checkpoint.Retention = 9 }, "unknown retention 9; known are NO_EXTERNALIZED_CHECKPOINTS, DELETE_ON_CANCELLATION and RETAIN_ON_CANCELLATION"},
		"inline 6 MiB":      {func(s *holdfastv1.JobSpec) { s.Checkpoint.InlineThreshold = 6 << 20 }, "an inline threshold of 6291456 bytes is above the limit of 5242880"},
		"memory above":      {func(s *holdfastv1.JobSpec) { s.StateBackend = &holdfastv1.StateBackend{MemoryMaxSize: 1 << 40} }, "state.memory.max-size of 1099511627776 bytes is above the limit of 68719476736"},
		"interval 1 ms":     {func(s *holdfastv1.JobSpec) { s.Checkpoint.IntervalMs = 1 }, "the checkpoint interval of 1 ms is below the minimum of 10 ms; 0 disables checkpoints"},
		"unknown mode":      {func(s *holdfastv1.JobSpec) { s.Checkpoint.Mode = 9 }, "unknown checkpoint mode 9; known are EXACTLY_ONCE and AT_LEAST_ONCE"},
		"101 retained":      {func(s *holdfastv1.JobSpec) { s.Checkpoint.NumRetained = 101 }, "101 checkpoints cannot be retained; the limit is 100"},
		"too many subtasks": {func(s *holdfastv1.JobSpec) {
			s.Operators = nil
			for _, uid := range []string{"a", "b"} {
				s.Operators = append(s.Operators, &holdfastv1.Operator{Uid: uid, Parallelism: 32768, Source: &holdfastv1.SourceSpec{}})
			}
		}, "the job has 65536 subtasks, at most 32768 are allowed"},
		"too many states": {func(s *holdfastv1.JobSpec) {
			for i := range 256 {
				d := proto.CloneOf(s.Operators[1].States[0])
				d.Name = fmt.Sprint(i)
				s.Operators[1].States = append(s.Operators[1].States, d)
			}
		}, "the job has 257 named states in up to 128 key groups; at most 256 states and 1048576 tables are allowed"},
		"multiplier is no number": {func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = exponential(&holdfastv1.ExponentialDelay{BackoffMultiplier: math.NaN()})
		}, "exponential-delay needs a multiplier from 1 to 1000, a jitter factor from 0 to 1, and a maximal backoff not below the initial one"},
		"backoff upside down": {func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = exponential(&holdfastv1.ExponentialDelay{MaxBackoffMs: 1, InitialBackoffMs: 2})
		}, "exponential-delay needs a multiplier from 1 to 1000, a jitter factor from 0 to 1, and a maximal backoff not below the initial one"},
		"failure rate": {func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = failureRate(&holdfastv1.FailureRate{MaxFailuresPerInterval: 1001})
		}, "failure-rate allows at most 1000 failures per interval"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := counterSpec("count")
			c.change(s)
			_, e := Normalize(s, coordinator.MaxVersion)
			if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC || e.GetOutcome() != holdfastv1.Outcome_OUTCOME_FINAL ||
				e.GetMessage() != c.want || e.GetMetadata()["field"] == "" {
				t.Fatalf("got  %v\nwant %s", e, c.want)
			}
		})
	}
}

func TestNormalize_Defaults(t *testing.T) {
	s, e := Normalize(counterSpec("count"), coordinator.MaxVersion)
	if e != nil {
		t.Fatal(e)
	}
	x := s.RestartStrategy.GetExponentialDelay()
	if s.Checkpoint.TimeoutMs != 600_000 || s.Checkpoint.NumRetained != 1 || s.Checkpoint.Mode != holdfastv1.CheckpointMode_CHECKPOINT_MODE_EXACTLY_ONCE ||
		s.StateBackend.Name != "memory" || s.StateBackend.MemoryMaxSize != 5<<20 || s.Operators[1].MaxParallelism != 128 ||
		x.GetInitialBackoffMs() != 1000 || x.GetMaxBackoffMs() != 60_000 || x.GetBackoffMultiplier() != 1.5 || x.GetJitterFactor() != 0.1 {
		t.Fatalf("defaults: %v", s)
	}
	again, e := Normalize(s, coordinator.MaxVersion)
	if e != nil || again.String() != s.String() {
		t.Fatalf("normalizing twice changes the specification: %v", e)
	}
	off, _ := Normalize(withoutCheckpoints(counterSpec("count")), coordinator.MaxVersion)
	if f := off.RestartStrategy.GetFixedDelay(); f.GetAttempts() != unboundedAttempts || f.GetDelayMs() != 1000 {
		t.Fatalf("without checkpoints: %v", off.RestartStrategy)
	}
}

func TestNormalize_StorageDefaults(t *testing.T) {
	s, e := Normalize(onDisk(counterSpec("count")), coordinator.MaxVersion)
	if e != nil {
		t.Fatal(e)
	}
	c := s.Checkpoint
	if c.Storage != holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM || c.InlineThreshold != 20480 ||
		c.Retention != holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_NO_EXTERNALIZED_CHECKPOINTS || s.StateBackend.MemoryMaxSize != 0 {
		t.Fatalf("defaults: %v", s)
	}
	inLog := onDisk(counterSpec("count"))
	inLog.Checkpoint.Directory = ""
	if s, e = Normalize(inLog, coordinator.MaxVersion); e != nil || s.Checkpoint.Storage != holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_JOBMANAGER {
		t.Fatalf("without a directory: %v, %v", s, e)
	}
}

func TestNormalize_OperatorStates(t *testing.T) {
	for name, c := range map[string]struct {
		change func(s *holdfastv1.JobSpec)
		want   string
	}{
		"without checkpoints": {func(s *holdfastv1.JobSpec) { s.Checkpoint = nil },
			`operator "source" has the operator state "kept", which is kept only in checkpoints, but the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval)`},
		"no mode": {func(s *holdfastv1.JobSpec) { s.Operators[0].OperatorStates[0].Mode = 0 },
			`operator state "kept" of operator "source": unknown mode 0; known are SPLIT_DISTRIBUTE, UNION, BROADCAST`},
		"no type": {func(s *holdfastv1.JobSpec) { s.Operators[0].OperatorStates[0].Type = "int" },
			`operator state "kept" of operator "source": unknown type "int"; known are bytes, string, int64, float64, bool, json, proto:<full name>`},
		"keys of a list": {func(s *holdfastv1.JobSpec) { s.Operators[0].OperatorStates[0].MapKeyType = "int64" },
			`operator state "kept" of operator "source": map_key_type is set, but its mode is not BROADCAST`},
		"twice": {func(s *holdfastv1.JobSpec) {
			s.Operators[0].OperatorStates = append(s.Operators[0].OperatorStates, operatorState("kept", splitMode))
		}, `operator "source" declares the operator state "kept" twice; give each its own name`},
		"keyed too": {func(s *holdfastv1.JobSpec) {
			s.Operators[1].OperatorStates = []*holdfastv1.OperatorStateDescriptor{operatorState("count", splitMode)}
		}, `operator "counter" has a keyed state "count" and an operator state of this name; give each its own name`},
		"bad name": {func(s *holdfastv1.JobSpec) { s.Operators[0].OperatorStates[0].Name = "" },
			`operator "source": the name "" of an operator state must have ` + jobname.Rule},
	} {
		t.Run(name, func(t *testing.T) {
			s := keeping(counterSpec("count"))
			c.change(s)
			_, e := Normalize(s, coordinator.MaxVersion)
			if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC || e.GetMessage() != c.want {
				t.Fatalf("got  %v\nwant %s", e, c.want)
			}
		})
	}
}
