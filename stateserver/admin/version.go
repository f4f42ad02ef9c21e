package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// versionPatience bounds how long a submission waits for this node to catch up, and for a cluster version that is about to be
// raised.
const versionPatience = 3 * time.Second

// SettledVersion returns the cluster version. It first waits for this node to catch up and for any imminent raise of the version,
// because a version that is too low could cause a valid job to be refused permanently. A node that has just started may not know
// the version yet, and a new cluster starts at the lowest version. If the version stays below coordinator.ServedVersion, the error is
// that of [Services.Unserved].
func (s *Services) SettledVersion(ctx context.Context) (uint32, *holdfastv1.Error) {
	if v := s.node.ClusterVersion(); v == coordinator.MaxVersion {
		return v, nil
	}
	ctx, cancel := context.WithTimeout(ctx, versionPatience)
	defer cancel()
	if e := s.catchUp(ctx); e != nil {
		return 0, e
	}
	for ctx.Err() == nil && (s.Unserved() != nil || s.versionRises()) {
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
	if e := s.Unserved(); e != nil {
		return 0, e
	}
	return s.node.ClusterVersion(), nil
}

// Unserved returns why the cluster serves no client while its version is below coordinator.ServedVersion, and otherwise nil. The node
// must have caught up. The reason is NO_LEADER, after which the clients of every release try again.
func (s *Services) Unserved() *holdfastv1.Error {
	version := s.node.ClusterVersion()
	if version >= coordinator.ServedVersion {
		return nil
	}
	e := failure.NoLeader()
	e.Message = fmt.Sprintf("the cluster is at version %d, and serves clients from version %d on", version, coordinator.ServedVersion)
	if names := s.Unupgraded(); len(names) > 0 {
		e.Message += fmt.Sprintf("; it waits for %s to start with this release. Remove a node that is gone for good with `holdfast cluster remove %s`",
			strings.Join(names, " and "), names[0])
	} else {
		e.Message += "; its leader is about to raise the version"
	}
	return e
}

// Unupgraded returns the names of the voters that have never run a release that supports coordinator.ServedVersion.
func (s *Services) Unupgraded() (names []string) {
	members := s.node.Members()
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, m := range members {
			if n := view.NodeRecord(m.ID); m.Voter && n.GetMaxClusterVersion() < coordinator.ServedVersion {
				names = append(names, cmp.Or(n.GetName(), m.Name, m.ID))
			}
		}
	})
	return names
}

func (s *Services) versionRises() (yes bool) {
	var members []string
	for _, m := range s.node.Members() {
		members = append(members, m.ID)
	}
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { yes = view.VersionRises(members) })
	return yes
}
