package coordinator

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestSubmit_BackendMustBeOnEveryNode(t *testing.T) {
	l := NewLog(t)
	l.Node("n1", "", "filesystem", "rocksdb", "own")
	l.Node("n2", "", "filesystem", "rocksdb")
	with := func(name string) *holdfastv1.JobSpec {
		s := CounterSpec("job-" + name)
		s.StateBackend = &holdfastv1.StateBackend{Name: name}
		return s
	}
	for name, want := range map[string]string{
		"rocks": `unknown state backend "rocks"; the nodes have: filesystem (or hashmap), memory (or jobmanager), own, rocksdb`,
		"own":   `the state backend "own" is not on node name-n2, and every node may have to host the job; run a build that has it there, or choose one of: filesystem (or hashmap), memory (or jobmanager), rocksdb`,
	} {
		r := l.Refused(Submit(with(name), "", name), holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC)
		if r.Error.Message != want || r.Error.Metadata["field"] != "state_backend.name" {
			t.Fatalf("got  %v\nwant %s", r.Error, want)
		}
	}
	for name, want := range map[string]string{"": "memory", "jobmanager": "memory", "hashmap": "filesystem", "filesystem": "filesystem", "rocksdb": "rocksdb"} {
		l.Must(Submit(with(name), "", "id-"+name))
		if got := l.M.Describe("id-" + name).Spec.StateBackend.Name; got != want {
			t.Fatalf("%q is the backend %q, want %q", name, got, want)
		}
	}
	l.Node("n2", "", "filesystem", "rocksdb", "own")
	l.Must(Submit(with("own"), "", "own"))
	l.Node("n3", "")
	if r := l.Must(Submit(with("own"), "", "own2")); !r.Joined {
		t.Fatal("a job that runs is joined, whatever nodes have come since")
	}
}
