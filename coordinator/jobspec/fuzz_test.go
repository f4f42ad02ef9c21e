package jobspec

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// FuzzNormalize takes any specification: it is refused with a field, or it normalizes to itself.
func FuzzNormalize(f *testing.F) {
	for _, s := range seeds() {
		b, err := proto.Marshal(s)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		in := &holdfastv1.JobSpec{}
		if proto.Unmarshal(data, in) != nil {
			return
		}
		before := proto.CloneOf(in)
		for version := coordinator.ServedVersion; version <= coordinator.MaxVersion; version++ {
			out, e := Normalize(in, version)
			if !proto.Equal(in, before) {
				t.Fatal("the argument was changed")
			}
			if e != nil {
				if e.Reason != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC || e.Metadata["field"] == "" || e.Message == "" {
					t.Fatalf("refused with %v", e)
				}
				continue
			}
			if again, e := Normalize(out, version); e != nil || !proto.Equal(again, out) {
				t.Fatalf("%v normalizes to %v, %v", out, again, e)
			}
		}
	})
}

// seeds are specifications that are taken, and each with an unknown value in one of its enums.
func seeds() []*holdfastv1.JobSpec {
	wide := counterSpec("wide")
	for _, o := range wide.Operators {
		o.Parallelism = 3
		for _, in := range o.Inputs {
			in.Partitioning = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
		}
	}
	published := counterSpec("published")
	addSink(published, publishedSink("out"))
	lasting := counterSpec("lasting")
	lasting.Operators[1].States[0].Ttl = &holdfastv1.StateTtl{TtlMs: 5}
	out := []*holdfastv1.JobSpec{
		counterSpec("count"), withoutCheckpoints(counterSpec("a b")), wide, {}, onDisk(counterSpec("host")), keeping(counterSpec("kept")), published, lasting,
		{Name: "x", RestartStrategy: &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FailureRate{FailureRate: &holdfastv1.FailureRate{}}}},
	}
	for _, change := range []func(s *holdfastv1.JobSpec){
		func(s *holdfastv1.JobSpec) { s.Checkpoint.Mode = 3 },
		func(s *holdfastv1.JobSpec) { s.Checkpoint.Storage = 3 },
		func(s *holdfastv1.JobSpec) { s.Checkpoint.Retention = 4 },
		func(s *holdfastv1.JobSpec) { s.Operators[1].Inputs[0].Partitioning = 4 },
		func(s *holdfastv1.JobSpec) { s.Operators[1].States[0].Kind = 6 },
		func(s *holdfastv1.JobSpec) {
			s.Operators[1].States[0].Ttl = &holdfastv1.StateTtl{TtlMs: 1, UpdateType: 3}
		},
		func(s *holdfastv1.JobSpec) {
			s.Operators[1].States[0].Ttl = &holdfastv1.StateTtl{TtlMs: 1, Visibility: 3}
		},
		func(s *holdfastv1.JobSpec) { keeping(s).Operators[0].OperatorStates[0].Mode = 4 },
		func(s *holdfastv1.JobSpec) {
			addSink(s, &holdfastv1.SinkSpec{Connector: "kafka", DeliveryGuarantee: 4})
		},
		func(s *holdfastv1.JobSpec) { s.Checkpoint.Directory = "gs://bucket/path" },
	} {
		s := counterSpec("count")
		change(s)
		out = append(out, s)
	}
	return out
}
