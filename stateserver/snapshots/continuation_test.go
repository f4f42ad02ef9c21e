package snapshots

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestCheckContinues(t *testing.T) {
	running := &holdfastv1.JobSpec{Name: "job", Operators: []*holdfastv1.Operator{
		{Uid: "source", Parallelism: 1, MaxParallelism: 128, Source: &holdfastv1.SourceSpec{Connector: "kafka", Topics: []string{"a", "b"}}},
		{Uid: "counter", Parallelism: 1, MaxParallelism: 128,
			Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}},
			States: []*holdfastv1.StateDescriptor{{Name: "count", Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}}},
	}}
	for name, c := range map[string]struct {
		change func(s *holdfastv1.JobSpec)
		reason holdfastv1.ErrorReason
		drop   string // with which it may
	}{
		"equal":         {func(*holdfastv1.JobSpec) {}, 0, ""},
		"more subtasks": {func(s *holdfastv1.JobSpec) { s.Operators[0].Parallelism, s.Operators[1].Parallelism = 2, 2 }, 0, ""},
		"a topic more":  {func(s *holdfastv1.JobSpec) { s.Operators[0].Source.Topics = []string{"a", "b", "c"} }, 0, ""},
		"another broker": {func(s *holdfastv1.JobSpec) {
			s.Operators[0].Source.Properties = map[string]string{"bootstrap.servers": "kafka-1:9092,kafka-2:9092"}
		}, 0, ""},
		"another restart strategy": {func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_None{None: &holdfastv1.NoRestart{}}}
		}, 0, ""},
		"a state more": {func(s *holdfastv1.JobSpec) {
			s.Operators[1].States = append(s.Operators[1].States, &holdfastv1.StateDescriptor{Name: "new"})
		}, 0, ""},
		"a state less":    {func(s *holdfastv1.JobSpec) { s.Operators[1].States = nil }, holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, "counter/count"},
		"another uid":     {func(s *holdfastv1.JobSpec) { s.Operators[1].Uid = "other" }, holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, "counter/*"},
		"a topic less":    {func(s *holdfastv1.JobSpec) { s.Operators[0].Source.Topics = []string{"a"} }, holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, "source/*"},
		"another type":    {func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Type = "string" }, holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, ""},
		"more key groups": {func(s *holdfastv1.JobSpec) { s.Operators[1].MaxParallelism = 256 }, holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, ""},
	} {
		t.Run(name, func(t *testing.T) {
			next := proto.CloneOf(running)
			c.change(next)
			e := CheckContinues(running, next, nil)
			if e.GetReason() != c.reason {
				t.Fatalf("it gave %v", e)
			}
			if c.drop == "" {
				return
			}
			if !strings.Contains(e.Message, "HOLDFAST_DROP_STATES="+c.drop) {
				t.Errorf("the message does not say how that is allowed: %s", e.Message)
			}
			if e := CheckContinues(running, next, []string{c.drop}); e != nil {
				t.Errorf("with %s it is refused, too: %v", c.drop, e)
			}
		})
	}
}

func TestCheckContinues_APathMayChangeUntilSomethingWasRead(t *testing.T) {
	reading := func(path string) *holdfastv1.JobSpec {
		source := &holdfastv1.SourceSpec{Connector: "filesystem", Topics: []string{path}}
		return &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "source", Parallelism: 1, MaxParallelism: 128, Source: source}}}
	}
	at := func(offset int64) []*holdfastv1.SubtaskDescription {
		return []*holdfastv1.SubtaskDescription{{OperatorUid: "source", Positions: []*holdfastv1.Position{{NextOffset: offset}}}}
	}
	for d, refused := range map[*holdfastv1.JobDescription]bool{
		{}:                false,
		{Subtasks: at(0)}: false,
		{Subtasks: at(7)}: true,
		{Totals: []*holdfastv1.OperatorTotals{{OperatorUid: "source", RecordsIn: 1}}}: true,
	} {
		running := reading("file:///a.zip")
		ForgetUnread(running, d)
		e := CheckContinues(running, reading("file:///a.csv"), nil)
		if (e != nil) != refused || refused && (!strings.Contains(e.Message, "reads the path") || strings.Contains(e.Message, "topic")) {
			t.Errorf("after %v: got %v", d, e)
		}
	}
}

func TestCheckContinues_ComparesFields(t *testing.T) {
	const (
		lost    = holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE
		misread = holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE
	)
	class := func(name, typ string) *holdfastv1.StateDescriptor {
		return &holdfastv1.StateDescriptor{
			Name: "line", Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "json",
			Schema: `{"type":"object","fields":[{"name":"` + name + `","type":"` + typ + `"}]}`,
		}
	}
	job := func(d *holdfastv1.StateDescriptor) *holdfastv1.JobSpec {
		return &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "add", Parallelism: 1, MaxParallelism: 128, States: []*holdfastv1.StateDescriptor{d}}}}
	}
	labelled, migrated, undescribed := class("qty", "string"), class("qty", "string"), class("", "")
	labelled.TypeVersion = 1
	migrated.TypeVersion = 1
	migrated.Migrates = []*holdfastv1.MigratedType{{Type: "json"}}
	undescribed.Schema = ""
	scalar := &holdfastv1.StateDescriptor{Name: "line", Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}
	for name, c := range map[string]struct {
		now    *holdfastv1.StateDescriptor
		drop   string
		reason holdfastv1.ErrorReason
		says   string
	}{
		"renamed":                         {class("quantity", "int64"), "", lost, `"qty" is no longer read, and "quantity" is new`},
		"renamed, another field dropped":  {class("quantity", "int64"), "add/line/other", lost, "--allow-drop add/line/qty"},
		"renamed, the field dropped":      {class("quantity", "int64"), "add/line/qty", 0, ""},
		"renamed, the state dropped":      {class("quantity", "int64"), "add/*", 0, ""},
		"retyped":                         {class("qty", "string"), "", misread, "had the type int64 and now has the type string"},
		"retyped, the state dropped":      {class("qty", "string"), "add/line", misread, "--allow-drop add/line/qty"},
		"retyped, the change accepted":    {class("qty", "string"), "add/line/qty", 0, ""},
		"retyped with only a new version": {labelled, "", misread, "migration from version 0"},
		"retyped with a migration":        {migrated, "", 0, ""},
		"of an older client":              {undescribed, "", 0, ""},
		"another type, the state dropped": {scalar, "add/line", misread, "give the state another name"},
	} {
		t.Run(name, func(t *testing.T) {
			e := CheckContinues(job(class("qty", "int64")), job(c.now), []string{c.drop})
			if e.GetReason() != c.reason || !strings.Contains(e.GetMessage(), c.says) {
				t.Errorf("got %v, want %v with %q", e, c.reason, c.says)
			}
		})
	}
}
