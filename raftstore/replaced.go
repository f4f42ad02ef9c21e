package raftstore

import (
	"context"
	"fmt"
	"slices"
)

// Replaces returns the ids of the clusters that this node has replaced by recoveries.
func (n *Node) Replaces() []string { return slices.Clone(n.self.record().Replaces) }

// Retire records on disk that a recovery on the node named `survivor` has replaced this node's cluster, and calls Config.Exit. The
// data directory cannot be used again. Retire does nothing on the survivor itself.
func (n *Node) Retire(survivor string) {
	if err := n.self.retire(survivor); err != nil {
		n.exit(err.Error())
	}
}

// `retire` marks this node as a member of a replaced cluster, and returns the reason why the node must stop (rule D4).
func (i *identity) retire(survivor string) error {
	if rec := i.record(); slices.Contains(rec.Replaces, rec.ClusterID) {
		return nil
	}
	reason := replacedError(i.dir.path, i.clusterID(), survivor)
	// Older builds do not know ReplacedBy, but keep a removed node out of its cluster.
	if err := i.update(func(r *identityRecord) { r.ReplacedBy, r.Removed = survivor, true }); err != nil {
		return fmt.Errorf("%w; this could not be saved: %w", reason, err)
	}
	return reason
}

// checkReplaced refuses the data directory of a retired node.
func (i *identity) checkReplaced() error {
	if rec := i.record(); rec.ReplacedBy != "" {
		return replacedError(i.dir.path, rec.ClusterID, rec.ReplacedBy)
	}
	return nil
}

func replacedError(dir, clusterID, survivor string) error {
	return fmt.Errorf("%w: %s belongs to cluster %s, which `holdfast cluster recover` on %s has replaced: "+
		"empty the directory, start this node with --join, and add it as a new member; an agent joins by itself", ErrReplaced, dir, clusterID, survivor)
}

// askWhetherReplaced greets the other voters before a restarted node serves anybody. A survivor's answer retires this node, even if
// enough old nodes have returned to elect a leader.
func (n *Node) askWhetherReplaced(ctx context.Context) error {
	n.responding(ctx, n.voters())
	return n.self.checkReplaced()
}
