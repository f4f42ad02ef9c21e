package raftstore

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// checkForeign refuses a data directory that belongs to a different cluster than the nodes in initial-cluster. The mistake would
// otherwise go unnoticed, because that list is ignored once a cluster exists. If the directory was created with the same list, no
// node is asked. Otherwise checkForeign asks the listed nodes, and ignores any that do not answer. Because membership may have
// changed, checkForeign fails only if some node reports another cluster and none reports the directory's cluster.
//
// Error: ErrWrongCluster.
func (n *Node) checkForeign(ctx context.Context) error {
	rec := n.self.record()
	var made []InitialMember
	for _, m := range rec.Initial {
		made = append(made, InitialMember{Name: m.Name, Address: m.Address})
	}
	if len(rec.Replaces) > 0 {
		return nil // the list is that of the lost cluster
	}
	if len(n.cfg.InitialCluster) == 0 || canonicalList(made) == canonicalList(n.cfg.InitialCluster) {
		return nil
	}
	var foreign error
	for _, m := range n.askInitial(ctx) {
		switch m.clusterID {
		case rec.ClusterID:
			return nil
		case "":
		default:
			foreign = fmt.Errorf("%w: the data directory %s belongs to cluster %s, but %s at %s, which is in initial-cluster, belongs to cluster %s: "+
				"give this node its own directory; to make it a member of that cluster, start it with --join on an empty directory, and add it",
				ErrWrongCluster, n.dir.path, rec.ClusterID, m.Name, m.Address, m.clusterID)
		}
	}
	return foreign
}

// foundMember is a member of initial-cluster, with the cluster that the member says it belongs to.
type foundMember struct {
	InitialMember
	clusterID string
}

// foreignLimit is how long askInitial waits for members that do not answer. A member that is down causes no wait, because its
// machine refuses the connection at once.
const foreignLimit = 5 * time.Second

// askInitial asks all other members of initial-cluster concurrently, and returns the members that answer within foreignLimit, in
// the order of the list.
func (n *Node) askInitial(ctx context.Context) []foundMember {
	ctx, cancel := context.WithTimeout(ctx, foreignLimit)
	defer cancel()
	var wg sync.WaitGroup
	answers := make([]*foundMember, len(n.cfg.InitialCluster))
	for i, m := range n.cfg.InitialCluster {
		if m.Name == n.self.name {
			continue
		}
		wg.Go(func() {
			if h, err := n.port.askHello(ctx, "", m.Address); err == nil {
				answers[i] = &foundMember{m, h.ClusterID}
			}
		})
	}
	wg.Wait()
	var found []foundMember
	for _, a := range answers {
		if a != nil {
			found = append(found, *a)
		}
	}
	return found
}
