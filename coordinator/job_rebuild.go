package coordinator

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// A SQL job is rebuilt by a generation without state. One entry of the log ends the old generation and starts the new one, so no failure
// leaves the results without a job, and the replication slots stay.

// Rebuilds reports whether a generation rebuilds a SQL job. It needs neither a cut nor the state of its predecessor.
func (view *View) Rebuilds(next jobState) bool {
	return next.Fresh && traits.IsSQL(next.Spec) && view.Has(feature.SQLRebuilds)
}

// dropChanges drops the changes of tables that a job has not published, and removes their sinks from the restore point r. The first release
// of the rebuild has all rows, and must not wait for changes that may no longer fit.
func (m *Machine) dropChanges(j jobState, r *internalv1.Restore) {
	for _, s := range j.Sinks {
		if sinkSpec(j, s).GetSqlGate() != nil {
			m.releaseUnits(j, s, s.Units)
			s.Units, s.Token, s.Problem = nil, 0, nil
		}
	}
	r.Sinks = slices.DeleteFunc(r.Sinks, func(s *holdfastv1.SinkSnapshot) bool { return s.Spec.GetSqlGate() != nil })
}

// continueLogins lets the sinks that a SQL job has taken over use the job's address and user, since the former ones may no longer work. The
// submission has checked that the database is the same, so the markers stay valid.
func (m *Machine) continueLogins(j jobState) {
	if !traits.IsSQL(j.Spec) || !m.Has(feature.SQLRebuilds) {
		return
	}
	for _, s := range j.Sinks {
		for _, o := range j.Spec.Operators {
			if o.Uid == s.OperatorUid && o.Sink.GetSqlGate() != nil && !maps.Equal(o.Sink.Properties, sinkSpec(j, s).GetProperties()) {
				s.Redirected = proto.CloneOf(o.Sink)
			}
		}
	}
}

// yieldsToUser reports whether a submission is the leader's own repair of a SQL job that a user is about to replace or stop.
func (view *View) yieldsToUser(c *internalv1.SubmitJob, cur jobState) bool {
	return c.StandsBy && traits.IsSQL(cur.Spec) && view.Has(feature.SQLRebuilds) && (view.CandidateOf(cur) != nil || cur.Stopping)
}
