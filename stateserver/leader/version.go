package leader

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// raiseTick is how often a leader that serves nobody checks whether all voters have registered.
const raiseTick = 10 * time.Millisecond

// raiseToServed raises a new or an old cluster to a version that this build serves, once all voters support that version. It returns
// false if the leadership of the given term ends first.
func (l *Leadership) raiseToServed(ctx context.Context, term uint64) bool {
	for l.store.ClusterVersion() < coordinator.ServedVersion {
		voters, _ := l.members()
		var raise *internalv1.Command
		l.store.Read(func(view *coordinator.View, _ *keyed.Store) {
			if raise = view.ClusterVersionDue(voters); raise != nil {
				l.logRaise(view, raise)
			}
		})
		var err error
		if raise != nil {
			_, _, err = l.store.Do(ctx, raise)
		} else {
			err = backoff.Sleep(ctx, raiseTick)
		}
		if err != nil || !l.store.IsLeader() || l.store.Term() != term {
			return false
		}
	}
	return true
}

// members returns the ids of the cluster's members.
func (l *Leadership) members() (voters, agents []string) {
	for _, m := range l.store.Members() {
		if m.Voter {
			voters = append(voters, m.ID)
		} else {
			agents = append(agents, m.ID)
		}
	}
	return voters, agents
}

func (l *Leadership) logRaise(view *coordinator.View, raise *internalv1.Command) {
	l.log.Info("every voter supports a higher cluster version; raising it", "from", view.ClusterVersion(), "to", raise.GetSetClusterVersion().GetVersion())
}
