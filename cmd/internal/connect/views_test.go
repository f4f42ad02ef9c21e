package connect

import (
	"slices"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestBest_IgnoresTheOrderOfAddresses(t *testing.T) {
	type view = holdfastv1.ClusterServiceDescribeResponse
	member := func(cluster string, size int, applied uint64) *view {
		return &view{ClusterId: cluster, Members: make([]*holdfastv1.Member, size), AppliedIndex: applied, Membership: holdfastv1.Membership_MEMBERSHIP_MEMBER}
	}
	want := member("real", 3, 50)
	for name, other := range map[string]*view{
		"silent":               nil,
		"wiped":                {Membership: holdfastv1.Membership_MEMBERSHIP_WAITING},
		"removed":              {ClusterId: "real", AppliedIndex: 60, Members: want.Members, Membership: holdfastv1.Membership_MEMBERSHIP_REMOVED},
		"catching up":          member("real", 3, 0),
		"a cluster of its own": member("own", 1, 1000),
	} {
		views := []*view{other, want, nil}
		for range 2 {
			if got := Best(views); got != want {
				t.Errorf("beside a node that is %s, the best view is %v", name, got)
			}
			slices.Reverse(views)
		}
	}
}
