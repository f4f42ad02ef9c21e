package jobspec

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

func dropKeyTypes(s *holdfastv1.JobSpec) {
	for _, o := range s.GetOperators() {
		for _, in := range o.Inputs {
			in.KeyType = ""
		}
	}
}

// KeepKeyTypes copies the running job's key types into s. This is needed because programs with different clients may run the same
// job, and not every client knows the key types. KeepKeyTypes does nothing if the specifications differ in any other way, or if a
// key type in s contradicts a type that the running job declares or has seen.
func KeepKeyTypes(s, running *holdfastv1.JobSpec, seen []*holdfastv1.KeyType) {
	a, b := proto.CloneOf(s), proto.CloneOf(running)
	dropKeyTypes(a)
	dropKeyTypes(b)
	traits.Drop(a)
	traits.Drop(b)
	migration.Drop(a)
	migration.Drop(b)
	if !proto.Equal(a, b) {
		return
	}
	for i, o := range s.Operators {
		for n, in := range o.Inputs {
			if was := running.Operators[i].Inputs[n].KeyType; in.KeyType != "" && was != "" && in.KeyType != was {
				return
			}
			if slices.ContainsFunc(seen, func(k *holdfastv1.KeyType) bool {
				return k.OperatorUid == o.Uid && in.KeyType != "" && !SameKeys(k.Type, in.KeyType)
			}) {
				return
			}
		}
	}
	for i, o := range s.Operators {
		for n, in := range o.Inputs {
			in.KeyType = running.Operators[i].Inputs[n].KeyType
		}
	}
}

// KeyType returns the type of an operator's keys, or "" if the type is not known.
func KeyType(o *holdfastv1.Operator) string { return coordinator.DeclaredKeyType(o) }

// SameKeys reports whether state that was stored under keys of one type can be found with keys of the other type. A string and its
// bytes are the same key.
func SameKeys(a, b string) bool {
	text := func(t string) bool { return t == "string" || t == "bytes" }
	return a == b || text(a) && text(b)
}

// CheckKeyType refuses a job whose keys would not find their state in a snapshot. `was` is the key type in the snapshot, or "" if
// that is unknown.
func CheckKeyType(was string, job *holdfastv1.Operator) *holdfastv1.Error {
	now := KeyType(job)
	if was == "" || now == "" || SameKeys(was, now) {
		return nil
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE,
		fmt.Sprintf("the keys of operator %q have the type %s in the snapshot, but %s in the job, so no key would find its state; key the stream as it was, or write a savepoint with the new keys (docs/guides/state.md)",
			job.GetUid(), coordinator.Quote(was), coordinator.Quote(now)), "operator_uid", job.GetUid())
}
