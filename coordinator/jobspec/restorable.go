package jobspec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// CheckRestorable compares the descriptor of a state in a snapshot with the job's descriptor of that state. The kind must be the
// same. The job must be able to read every version of the type that stored values may have: directly, by widening ([Widens]), or by
// a migration. A TTL may be added, removed or changed. The error is STATE_INCOMPATIBLE and names the state, what differs and what
// to do.
func CheckRestorable(operatorUID string, snapshot, job *holdfastv1.StateDescriptor) *holdfastv1.Error {
	kind := func(d *holdfastv1.StateDescriptor) string {
		return strings.TrimPrefix(d.GetKind().String(), "STATE_KIND_")
	}
	what := ""
	if snapshot.GetKind() != job.GetKind() {
		what = fmt.Sprintf("the kind %s, but the job declares %s; %s", kind(snapshot), kind(job), rewrite)
	} else {
		what = compareTypes(snapshot, job)
	}
	return incompatibleState("state", operatorUID, job.GetName(), what)
}

// CheckOperatorStateRestorable is like CheckRestorable, but for an operator state. It compares the mode instead of the kind.
func CheckOperatorStateRestorable(operatorUID string, snapshot, job *holdfastv1.OperatorStateDescriptor) *holdfastv1.Error {
	mode := func(d *holdfastv1.OperatorStateDescriptor) string {
		return strings.TrimPrefix(d.GetMode().String(), "OPERATOR_STATE_MODE_")
	}
	what := ""
	if snapshot.GetMode() != job.GetMode() {
		what = fmt.Sprintf("the mode %s, but the job declares %s; %s", mode(snapshot), mode(job), rewrite)
	} else {
		what = compareTypes(snapshot, job)
	}
	return incompatibleState("operator state", operatorUID, job.GetName(), what)
}

// `rewrite` is the advice for changes that no migration can handle.
const rewrite = "declare it as it was, or write a savepoint that converts it (docs/guides/state.md)"

// Typed provides the type fields that all kinds of state descriptors share.
type Typed interface {
	GetType() string
	GetTypeVersion() uint32
	GetMapKeyType() string
	GetMigrates() []*holdfastv1.MigratedType
	GetSchema() string
}

// Widens reports whether values of one type are converted to another automatically. The only such conversion is from int64 to the
// nearest float64.
func Widens(from, to string) bool { return from == "int64" && to == "float64" }

// TypeOf returns the type of the values with the given version, or "" if the descriptor does not know that version.
func TypeOf(d Typed, version uint32) string {
	if version == d.GetTypeVersion() {
		return d.GetType()
	}
	for _, m := range d.GetMigrates() {
		if m.GetTypeVersion() == version {
			return m.GetType()
		}
	}
	return ""
}

// compareTypes explains why a job cannot read the values in a snapshot, and what to do. It returns "" if the job can.
func compareTypes(snapshot, job Typed) string {
	if was, now := snapshot.GetMapKeyType(), job.GetMapKeyType(); was != now {
		return fmt.Sprintf("keys of the type %s, but the job declares %s; %s", coordinator.Quote(was), coordinator.Quote(now), rewrite)
	}
	versions := []uint32{snapshot.GetTypeVersion()}
	for _, m := range snapshot.GetMigrates() {
		versions = append(versions, m.GetTypeVersion())
	}
	slices.Sort(versions)
	for _, v := range slices.Backward(versions) {
		if what := compareVersion(snapshot, job, v); what != "" {
			return what
		}
	}
	return ""
}

// compareVersion is like compareTypes, but for the values of one version.
func compareVersion(snapshot, job Typed, version uint32) string {
	was, now := TypeOf(snapshot, version), TypeOf(job, version)
	migrates := len(job.GetMigrates()) > 0
	if !migrates && len(snapshot.GetMigrates()) == 0 {
		now = job.GetType() // without a migration, the version number is only a label
	}
	declares := fmt.Sprintf("the type %s, but the job declares ", coordinator.Quote(was))
	switch {
	case version > job.GetTypeVersion():
		return fmt.Sprintf("version %d of its type, but the job declares the older version %d; start a program that has version %d", version, job.GetTypeVersion(), version)
	case now == "" && migrates:
		return declares + fmt.Sprintf("%s without a migration from version %d; add one", coordinator.Quote(job.GetType()), version)
	case now == "":
		return declares + fmt.Sprintf("%s without the migration from version %d, which some values may still need; keep it, or write a savepoint in which all are converted (docs/guides/state.md)",
			coordinator.Quote(job.GetType()), version)
	case was == now || Widens(was, now):
		return ""
	case version < job.GetTypeVersion():
		return declares + fmt.Sprintf("%s; add a migration from version %d (docs/guides/state.md), or declare it as it was", coordinator.Quote(now), version)
	}
	return declares + fmt.Sprintf("%s; raise its type version to %d and add a migration from version %d (docs/guides/state.md), or declare it as it was", coordinator.Quote(now), version+1, version)
}

// CheckOperatorStateKind refuses a state that is keyed in the snapshot and an operator
// state in the job, or the other way round.
func CheckOperatorStateKind(old, now *holdfastv1.Operator) *holdfastv1.Error {
	for _, o := range []struct {
		keyed, other *holdfastv1.Operator
		what         string
	}{{old, now, "keyed state, but the job declares an operator state; "}, {now, old, "operator state, but the job declares a keyed state; "}} {
		names := map[string]bool{}
		for _, d := range o.keyed.GetStates() {
			names[d.GetName()] = true
		}
		for _, d := range o.other.GetOperatorStates() {
			if names[d.GetName()] {
				return incompatibleState("operator state", now.GetUid(), d.GetName(), o.what+rewrite)
			}
		}
	}
	return nil
}

// incompatibleState returns the STATE_INCOMPATIBLE error for a difference, or nil if there is none.
func incompatibleState(kind, operatorUID, name, what string) *holdfastv1.Error {
	if what == "" {
		return nil
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE,
		fmt.Sprintf("in the snapshot, %s %q of operator %q has %s", kind, name, operatorUID, what), "operator_uid", operatorUID, "state_name", name)
}
