package admin

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// versionPatience bounds how long a submission waits for this node to catch up, and for a cluster version that is about to be
// raised.
const versionPatience = 3 * time.Second

// SettledVersion returns the cluster version. It first waits for this node to catch up and for any imminent raise of the version,
// because a version that is too low could cause a valid job to be refused permanently. A node that has just started may not know
// the version yet, and a new cluster starts at the lowest version.
func (s *Services) SettledVersion(ctx context.Context) (uint32, *holdfastv1.Error) {
	if v := s.node.ClusterVersion(); v == coordinator.MaxVersion {
		return v, nil
	}
	ctx, cancel := context.WithTimeout(ctx, versionPatience)
	defer cancel()
	if e := s.catchUp(ctx); e != nil {
		return 0, e
	}
	for ctx.Err() == nil && s.versionRises() {
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
	return s.node.ClusterVersion(), nil
}

func (s *Services) versionRises() (yes bool) {
	var members []string
	for _, m := range s.node.Members() {
		members = append(members, m.ID)
	}
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { yes = view.VersionRises(members) })
	return yes
}
