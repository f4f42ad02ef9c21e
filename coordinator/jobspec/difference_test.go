package jobspec

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Whatever differs is named with both values, so that a person finds the line of the
// program or of the configuration that made it.
func TestDifference_NamesTheProperty(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(s *holdfastv1.JobSpec)
		want   string
	}{
		{"nothing", func(*holdfastv1.JobSpec) {}, ""},
		{"a number", func(s *holdfastv1.JobSpec) { s.Checkpoint.IntervalMs = 5000 }, "checkpoint.interval_ms was changed from 1000 to 5000"},
		{"an enum", func(s *holdfastv1.JobSpec) {
			s.Checkpoint.Mode = holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE
		}, "checkpoint.mode was changed from CHECKPOINT_MODE_EXACTLY_ONCE to CHECKPOINT_MODE_AT_LEAST_ONCE"},
		{"no checkpoints", func(s *holdfastv1.JobSpec) { s.Checkpoint = nil }, "checkpoint was removed"},
		{"another restart strategy", func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_None{None: &holdfastv1.NoRestart{}}}
		}, "restart_strategy.none was added; restart_strategy.exponential_delay was removed"},
		{"the limit of a state", func(s *holdfastv1.JobSpec) { s.StateBackend.MemoryMaxSize = 7 }, "state_backend.memory_max_size was changed from # to 7"},
		{"a property of a source", func(s *holdfastv1.JobSpec) {
			s.Operators[0].Source.Properties = map[string]string{"b": "1", "a": strings.Repeat("x", 100)}
		}, `operator "source": source.properties["a"] was set to "` + strings.Repeat("x", 64) + `…"; operator "source": source.properties["b"] was set to "1"`},
		{"a topic", func(s *holdfastv1.JobSpec) { s.Operators[0].Source.Topics = []string{"other"} },
			"the topic `in` was removed from operator \"source\"; the topic `other` was added to operator \"source\""},
		{"one topic more", func(s *holdfastv1.JobSpec) {
			s.Operators[0].Source.Topics = append(s.Operators[0].Source.Topics, "more")
		}, "the topic `more` was added to operator \"source\""},
		{"a type of a state", func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Type = "string" },
			"operator \"counter\": state `#`: type was changed from \"int64\" to \"string\""},
		{"an operator more", func(s *holdfastv1.JobSpec) {
			s.Operators = append(s.Operators, &holdfastv1.Operator{Uid: "alerts"})
		}, "the operator `alerts` was added"},
		{"another order", func(s *holdfastv1.JobSpec) { slices.Reverse(s.Operators) }, "the order of the operators has changed"},
	} {
		running, err := Normalize(differing(), coordinator.MaxVersion)
		if err != nil {
			t.Fatal(err)
		}
		submitted := proto.CloneOf(running)
		c.change(submitted)
		got := Difference(running, submitted)
		if before, after, ok := strings.Cut(c.want, "#"); ok {
			if !strings.HasPrefix(got, before) || !strings.HasSuffix(got, after) {
				t.Errorf("%s: %s", c.name, got)
			}
		} else if got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", c.name, got, c.want)
		}
	}
}

func differing() *holdfastv1.JobSpec {
	s := counterSpec("count")
	s.Operators[0].Source.Topics = []string{"in"}
	return s
}

// However much differs, the answer stays short.
func TestDifference_IsBounded(t *testing.T) {
	a, b := differing(), differing()
	a.Operators[0].Source.Properties, b.Operators[0].Source.Properties = map[string]string{}, map[string]string{}
	for c := 'a'; c <= 'z'; c++ {
		b.Operators[0].Source.Properties[string(c)] = strings.Repeat("v", 10_000)
	}
	got := Difference(a, b)
	if !strings.HasSuffix(got, "; and 18 more") || len(got) > 2000 {
		t.Errorf("%d bytes: %s", len(got), got)
	}
}

func TestDifference_NamesTheSettingOfCheckpoints(t *testing.T) {
	running, e := Normalize(onDisk(counterSpec("count")), coordinator.MaxVersion)
	if e != nil {
		t.Fatal(e)
	}
	for want, change := range map[string]func(*holdfastv1.CheckpointConfig){
		"checkpoint.directory": func(c *holdfastv1.CheckpointConfig) { c.Directory = "file:///mnt/other" },
		"checkpoint.storage": func(c *holdfastv1.CheckpointConfig) {
			c.Storage = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_JOBMANAGER
		},
		"checkpoint.retention":           func(c *holdfastv1.CheckpointConfig) { c.Retention = retain },
		"checkpoint.incremental":         func(c *holdfastv1.CheckpointConfig) { c.Incremental = true },
		"checkpoint.savepoint_directory": func(c *holdfastv1.CheckpointConfig) { c.SavepointDirectory = "file:///mnt/sp" },
		"checkpoint.inline_threshold":    func(c *holdfastv1.CheckpointConfig) { c.InlineThreshold = 1 },
		"checkpoint.interval_ms":         func(c *holdfastv1.CheckpointConfig) { c.IntervalMs = 77 },
	} {
		s := onDisk(counterSpec("count"))
		change(s.Checkpoint)
		submitted, e := Normalize(s, coordinator.MaxVersion)
		if e != nil {
			t.Fatal(e)
		}
		if got := Difference(running, submitted); !strings.HasPrefix(got, want+" was ") || strings.Contains(got, ";") {
			t.Errorf("the difference is %q, want that of %s alone", got, want)
		}
	}
}

func TestDifference_NamesAnAddedAggregate(t *testing.T) {
	with := func(aggregates ...*holdfastv1.AggregateDefinition) *holdfastv1.JobSpec {
		return &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "hourly", Definition: &holdfastv1.OperatorDefinition{Aggregates: aggregates}}}}
	}
	flights, delay := &holdfastv1.AggregateDefinition{Name: "flights", Kind: "count"}, &holdfastv1.AggregateDefinition{Name: "delay", Kind: "sum"}
	if got, want := Difference(with(flights), with(delay, flights)), "the aggregate `delay` was added to operator \"hourly\""; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
