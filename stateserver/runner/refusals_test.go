package runner_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/require"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

func TestPlans_AreRefusedWithTheCause(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	const (
		source = `steps { given_source { records { count: 1 values { lengths: 0 } keys { lengths: 0 } } } }`
		byKey  = `inputs { step: 0 partitioning: PARTITIONING_BY_KEY }`
		kafka  = `topics: "in" properties { key: "bootstrap.servers" value: "127.0.0.1:1" }`
	)
	for _, v := range [][2]string{
		{``, "the plan has 0 steps"},
		{strings.Repeat(source, 1001), "the plan has 1001 steps"},
		{`steps {}`, `step 0 ("step-0"): this node does not know the kind`},
		{`steps { uid: "f" inputs { step: 0 } function {} }`, `step 0 ("f"): its input is output 0 of step 0`},
		{`steps { given_source { records { count: 4000000000 } } }`, "have no values"},
		{`steps { given_source { records { count: 1 values { lengths: 5 } } } }`, "the lengths of the column values add up to 5"},
		{`steps { kafka_source { ` + kafka + ` start { mode: "soon" } } }`, `specific-offsets, got "soon"`},
		{`steps { kafka_source { topics: "in" } }`, "bootstrap.servers are needed"},
		{`steps { kafka_source { ` + kafka + ` } } steps { ` + byKey + ` function {} }`, "records have no keys"},
		{source + `steps { function {} }`, "a function needs an input"},
		{source + `steps { inputs { output: 1 } function {} }`, "step 0 has no output 1"},
		{source + `steps { inputs { argument: 1 } function {} }`, "none for argument 0"},
		{source + `steps { inputs {} ` + byKey + ` function {} }`, "all must be keyed in the same way"},
		{source + `steps { inputs { partitioning: PARTITIONING_BY_KEY key_type: "json" } function {} }`, `the key type is "json"`},
		{source + `steps { inputs {} function { states { name: "n" kind: STATE_KIND_VALUE type: "int64" } } }`, "state needs a keyed stream"},
		{source + `steps { inputs {} function { timers: true } }`, "timers need a keyed stream"},
		{source + `steps { ` + byKey + ` function { states { name: "n" kind: STATE_KIND_BROADCAST } } }`, "not a kind of keyed state"},
		{source + `steps { ` + byKey + ` function { assigns_timestamps: true } }`, "it must come after a source"},
		{source + `steps { inputs {} function { sink: true } } steps { inputs { step: 1 } function {} }`, "a sink must have one argument and no output"},
		{source + `steps { inputs {} window {} }`, "a window must have one keyed argument"},
		{source + `steps { ` + byKey + ` window {} }`, "one of size_ms, months, gap_ms and count"},
		{source + `steps { ` + byKey + ` window { assigner { months: 5 } } }`, "1, 3 or 12 months"},
		{source + `steps { ` + byKey + ` window { assigner { size_ms: 86400000 slide_ms: 1 } } }`, "86400000 sliding windows"},
		{source + `steps { ` + byKey + ` window { assigner { size_ms: 1 time_zone: "../../etc/hostname" } } }`, "not a time zone"},
		{source + `steps { ` + byKey + ` window { assigner { count: 1 } aggregate: AGGREGATE_SUM } }`, "needs the type int64 or float64"},
		{source + `steps { ` + byKey + ` window { assigner { size_ms: 1 } fold: 1 } }`, "must be an earlier step"},
		{source + `steps { ` + byKey + ` window { assigner { size_ms: 1 } fold: 0 } }`, "the fold of a window must be a function without inputs"},
		{source + `steps { function { timers: true } } steps { ` + byKey + ` window { assigner { size_ms: 1 } fold: 1 } }`, "sets only output_type"},
		{source + `steps { function {} } steps { ` + byKey + ` window { assigner { count: 2 } fold: 1 } }`, "cannot be a count window"},
		{source + `steps { ` + byKey + ` window { assigner { gap_ms: 1 } accumulator_type: "json" } }`, "cannot be a session"},
		{source + `steps { ` + byKey + ` window { assigner { count: 101 count_slide: 1 } accumulator_type: "json" } }`, "1 to 100 times as long as its slide"},
		{source + `steps { ` + byKey + ` join { kind: JOIN_KIND_TABLE } }`, "a join must have two keyed arguments"},
		{source + `settings { key: "pipeline.flink-semantics" value: "true" } steps { inputs {} kafka_sink { ` + kafka + ` guarantee: "exactly-once" } }`, "the job has none"},
		{source + `steps { uid: "step-0" inputs {} function {} }`, "two operators have the uid"},
		{source + `attach: true`, "each step must be a function without inputs"},
		{source + `settings { key: "execution.checkpointing.intervall" value: "1 s" }`, "execution.checkpointing.interval?"},
		{source + `settings { key: "data-dir" value: "/" }`, "configures nodes, not jobs"},
		{source + `settings { key: "state.working-copy.size" value: "2 gb" }`, "state.working-copy.size in the simple mode"},
		{source + `environment { key: "HOLDFAST_PARALLELISM" value: "many" }`, "HOLDFAST_PARALLELISM must be a number"},
		{source + `config_file: "parallelism.default: -4" environment { key: "HOLDFAST_CONFIG" value: "job.yaml" }`, "job.yaml:1"},
		{source + `environment { key: "HOLDFAST_TASK_SLOTS" value: "257" }`, "1 to 256 subtasks"},
	} {
		end := newProgram(t, `job_name: "refused"`+v[0], nil).start(c.Addresses()...)()
		if end.ExitStatus != 78 || end.Reason != "INVALID_JOB_SPEC" || !strings.Contains(end.Message, v[1]) {
			t.Errorf("%.200s: got %v, want a refusal with %q", v[0], end, v[1])
		}
	}
}

// TestSettings_AreThoseOfTheProgram: the program counts before its variables, those before its file, and no file of the node is read.
func TestSettings_AreThoseOfTheProgram(t *testing.T) {
	t.Parallel()
	c, onNode := cluster(t, 1), filepath.Join(t.TempDir(), "on-node.yaml")
	require.NoError(t, os.WriteFile(onNode, []byte("parallelism.default: 5"), 0o600))
	for i, plan := range []string{
		fmt.Sprintf(`environment { key: "HOLDFAST_CONFIG" value: %q }`, onNode),
		`config_file: "parallelism.default: 2"`,
		`config_file: "parallelism.default: 2" environment { key: "HOLDFAST_PARALLELISM" value: "3" }`,
		`environment { key: "HOLDFAST_PARALLELISM" value: "3" } settings { key: "parallelism.default" value: "4" }`,
	} {
		p := newProgram(t, fmt.Sprintf(`job_name: "settings-%d" steps { given_source {} } steps { inputs {} function { sink: true } }`, i)+plan, nil)
		p.raw = func(_ string, call *simplev1.Call) []*simplev1.Answer {
			if call.Open != nil && int(call.Open.Parallelism) != i+1 {
				t.Errorf("%s: the parallelism is %d, want %d", plan, call.Open.Parallelism, i+1)
			}
			return nil
		}
		p.finish(c)
	}
}

// answered is a job whose keyed function gives one answer.
const answered = `steps { given_source {} }
	steps { uid: "f" inputs { step: 0 partitioning: PARTITIONING_BY_KEY } function { timers: true
		states { name: "value" kind: STATE_KIND_VALUE type: "int64" } states { name: "list" kind: STATE_KIND_LIST type: "bytes" }
		states { name: "map" kind: STATE_KIND_MAP type: "bytes" map_key_type: "bytes" } } }
	steps { inputs { step: 1 } function { sink: true } }
	steps { inputs { step: 1 output: 1 partitioning: PARTITIONING_BY_KEY key_type: "int64" } window { assigner { size_ms: 10 } aggregate: AGGREGATE_SUM type: "int64" } }
	steps { inputs { step: 1 output: 2 partitioning: PARTITIONING_CUSTOM } function {} }`

func answering(t *testing.T, name string, answer *simplev1.Answer) *program {
	p := newProgram(t, fmt.Sprintf("job_name: %q", name)+answered, nil).give(0, given{key: "k"}).set("restart-strategy.type", "none")
	p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
		if uid != "f" || call.Kind != simplev1.CallKind_CALL_KIND_RECORDS {
			return nil
		}
		if answer.More {
			return []*simplev1.Answer{proto.CloneOf(answer), {}}
		}
		return []*simplev1.Answer{proto.CloneOf(answer)}
	}
	return p
}

func answerOf(t *testing.T, text string) *simplev1.Answer {
	a := &simplev1.Answer{}
	require.NoError(t, prototext.Unmarshal([]byte(text), a))
	return a
}

func TestAnswers_ThatBreakARuleEndTheProgram(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	var waits []func()
	for i, v := range [][3]string{
		{`id: 999`, "S6", "no such call is open"},
		{`failure { record: 1 }`, "S10", "a record that the call does not have"},
		{`outputs { records { count: 2 } }`, "S8", "without causes has 2 records"},
		{`outputs { records { count: 1 } causes: 1 }`, "S8", "causes has the index 1"},
		{`outputs { records { count: 1 values { data: "ab" lengths: 1 } } }`, "S8", "its data has 2 bytes"},
		{`outputs { records { count: 1 values { lengths: -3 } } }`, "S8", "has the length -3"},
		{`outputs { records { count: 1 headers { data: "x" lengths: 1 } } }`, "S8", "headers must be a list"},
		{`outputs { output: 1 records { count: 1 } }`, "S8", "has no key"},
		{`outputs { output: 1 records { count: 1 keys { data: "k" lengths: 1 } } }`, "S8", "must have 8 bytes"},
		{`outputs { output: 2 records { count: 1 } }`, "S8", "has no partitions"},
		{`changes { state: 3 }`, "S9", "the function has only 3 states"},
		{`changes { key_indexes: 1 }`, "S9", "key_indexes has the index 1"},
		{`changes { key_indexes: 0 values { data: "1" lengths: 1 } }`, "S9", "its type needs 8"},
		{`changes { key_indexes: 0 operations: OPERATION_ADD }`, "S9", "ADD needs a list"},
		{`changes { key_indexes: 0 prefix_lengths: 8 prefix_records: 0 }`, "S9", "a prefix has 8 bytes"},
		{`changes { key_indexes: 0 prefix_lengths: 8 prefix_records: 1 }`, "S9", "prefix_records has the index 1"},
		{`changes { key_indexes: 0 prefix_lengths: 8 }`, "S9", "a record for each length"},
		{`changes { state: 1 key_indexes: 0 values { data: "abc" lengths: 3 } }`, "S9", "ends within an element"},
		{`changes { state: 2 key_indexes: 0 values { data: "\0\0\0\0" lengths: 4 } }`, "S9", "a key without a value"},
		{`timers { key_indexes: 0 }`, "S11", "got 1, 0 and"},
		{`operator_states: "` + strings.Repeat("x", 21<<20) + `"`, "S1", "at most 20971520 are allowed"},
	} {
		wait := answering(t, fmt.Sprint("answer-", i), answerOf(t, v[0])).start(c.Addresses()...)
		waits = append(waits, func() {
			if end := wait(); end.ExitStatus != 1 || end.Reason != "PROTOCOL_VIOLATION" || !strings.Contains(end.Message, "rule "+v[1]+" ") || !strings.Contains(end.Message, v[2]) {
				t.Errorf("%.200s: got %v, want %s with %q", v[0], end, v[1], v[2])
			}
		})
	}
	for _, wait := range waits {
		wait()
	}
}

// TestFuzz_NothingHarmsTheNode changes fields of a plan and of an answer that are right. Programs may end in any way, but for a fault of the node.
func TestFuzz_NothingHarmsTheNode(t *testing.T) {
	long(t)
	c := cluster(t, 1)
	right := answerOf(t, `outputs { records { count: 1 values { data: "v" lengths: 1 } headers { lengths: 0 } topics { lengths: -1 } timestamps: 5 } causes: 0 }
		outputs { output: 1 records { count: 1 keys { data: "12345678" lengths: 8 } values { data: "12345678" lengths: 8 } } }
		outputs { output: 2 records { count: 1 partitions: -7 } }
		changes { key_indexes: 0 values { data: "12345678" lengths: 8 } }
		changes { state: 1 key_indexes: [0, 0] operations: [OPERATION_SET, OPERATION_ADD] values { data: "\0\0\0\0x" lengths: [4, 1] } }
		changes { state: 2 key_indexes: 0 operations: OPERATION_PUT map_keys { lengths: 0 } values { lengths: 0 } }
		timers { key_indexes: 0 times: 5 operations: TIMER_OPERATION_SET_EVENT names { data: "n" lengths: 1 } }`)
	answering(t, "right", right).finish(c)
	var mu sync.Mutex
	var wg sync.WaitGroup
	ends := map[string]int{}
	for worker := range uint64(4) {
		wg.Go(func() {
			for seed := worker; seed < 400; seed += 4 {
				random, answer := rand.New(rand.NewPCG(seed, 0)), proto.CloneOf(right)
				p := answering(t, fmt.Sprint("fuzz-", seed), answer)
				for range 1 + random.IntN(3) {
					mutate(random, []proto.Message{p.plan.Steps[random.IntN(len(p.plan.Steps))], answer}[seed%2].ProtoReflect())
				}
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // some plans wait for ever, as for another program
				end, _ := p.once(ctx, c.Addresses()[0])
				cancel()
				if text := fmt.Sprint(end, p.logs); strings.Contains(text, "panic") || strings.Contains(text, "INTERNAL") {
					t.Errorf("seed %d: %s\nplan: %v\nanswer: %v", seed, text, p.plan, answer)
				}
				mu.Lock()
				ends[end.GetReason()+end.GetJobStatus()]++
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	t.Log(ends)
	if ends["INVALID_JOB_SPEC"] == 0 || ends["PROTOCOL_VIOLATION"] == 0 {
		t.Error("the changes are too mild")
	}
	answering(t, "after", right).finish(c)
}

// mutate changes one field of a message, or of one in it.
func mutate(random *rand.Rand, m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	f := fields.Get(random.IntN(fields.Len()))
	for try := 0; try < 3 && !m.Has(f); try++ { // mostly one that is there
		f = fields.Get(random.IntN(fields.Len()))
	}
	switch {
	case f.IsMap() || random.IntN(8) == 0:
		m.Clear(f)
	case f.IsList():
		list := m.Mutable(f).List()
		if list.Len() == 0 || random.IntN(4) == 0 {
			list.Append(list.NewElement())
		}
		if i := random.IntN(list.Len()); f.Message() != nil {
			mutate(random, list.Get(i).Message())
		} else {
			list.Set(i, odd(random, f))
		}
	case f.Message() != nil:
		mutate(random, m.Mutable(f).Message())
	default:
		m.Set(f, odd(random, f))
	}
}

func odd(random *rand.Rand, f protoreflect.FieldDescriptor) protoreflect.Value {
	n := []int64{0, 1, 2, 3, 4, 5, 8, -1, -2, math.MaxInt32, math.MaxInt64, math.MinInt64}[random.IntN(12)]
	s := []string{"", "int64", "float64", "json", "f", "\x00", "$event-time", "12345678", strings.Repeat("x", 5000)}[random.IntN(9)]
	switch f.Kind() {
	case protoreflect.BoolKind:
		return protoreflect.ValueOf(n%2 != 0)
	case protoreflect.EnumKind:
		return protoreflect.ValueOf(protoreflect.EnumNumber(n))
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOf(uint32(n))
	case protoreflect.Sint32Kind:
		return protoreflect.ValueOf(int32(n))
	case protoreflect.Uint64Kind:
		return protoreflect.ValueOf(uint64(n))
	case protoreflect.StringKind:
		return protoreflect.ValueOf(s)
	case protoreflect.BytesKind:
		return protoreflect.ValueOf([]byte(s))
	}
	return protoreflect.ValueOf(n)
}
