package holdfast

import (
	stored "github.com/holdfast-io/holdfast/clients/go/internal/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Migration converts the values of an older version of the type of a state to T. MigrateFrom makes it.
type Migration[T any] = stored.Migration[T]

// MigrateFrom converts values that were written as version of the type of a state, which was Old then; 0 is the version of
// a state that declares none. They are converted whenever they are read, and stay as they are until they are written. So
// a large state begins as fast as ever, and the migration is needed as long as there may be such values.
func MigrateFrom[Old, T any](version uint32, convert func(old Old) (T, error)) Migration[T] {
	return statecodec.MigrateFrom(version, convert)
}

// checkMigrations refuses a job that was taken without its migrations: a node of an earlier release does not know them, and
// would let the program read values for what they are not.
func checkMigrations(spec, taken *holdfastv1.JobSpec) error {
	known := map[string]bool{}
	each := func(s *holdfastv1.JobSpec, do func(name string, older []*holdfastv1.MigratedType)) {
		for _, o := range s.GetOperators() {
			for _, d := range o.GetStates() {
				do(o.GetUid()+"\x00"+d.GetName(), d.GetMigrates())
			}
			for _, d := range o.GetOperatorStates() {
				do(o.GetUid()+"\x00"+d.GetName(), d.GetMigrates())
			}
		}
	}
	each(taken, func(name string, older []*holdfastv1.MigratedType) { known[name] = len(older) > 0 })
	var err error
	each(spec, func(name string, older []*holdfastv1.MigratedType) {
		if len(older) > 0 && !known[name] {
			err = &StatusError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
				Message: "the node is of an earlier release, which does not know migrations of state; upgrade all nodes first"}
		}
	})
	return err
}
