package raftstore

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/holdfast-io/holdfast/coordinator"
)

// `identity` holds a node's own identity and the names of other nodes. The names are for display and, with TLS, for checking
// certificates. It is safe for concurrent use.
type identity struct {
	dir     *dataDir
	name    string
	list    string // canonical list of initial members
	joining bool
	// `versions` holds the cluster versions that this node supports.
	versions coordinator.Versions

	mu    sync.Mutex
	rec   identityRecord
	names map[string]string // node id to name, learned from handshakes
}

func newIdentity(dir *dataDir, cfg Config) (*identity, error) {
	rec, err := dir.loadIdentity()
	if err != nil {
		return nil, err
	}
	if err := checkRole(dir.path, rec, cfg); err != nil {
		return nil, err
	}
	name := cfg.NodeName
	if name == "" {
		name = "node-" + rec.NodeID[:min(8, len(rec.NodeID))]
	}
	id := &identity{dir: dir, name: name, list: rec.Seed.mark(canonicalList(cfg.InitialCluster)), joining: cfg.Join, versions: cfg.Versions, rec: rec, names: map[string]string{}}
	if err := id.checkReplaced(); err != nil {
		return nil, err
	}
	if cfg.Agent {
		id.list = agentList
	}
	if rec.Agent != cfg.Agent {
		if err := id.update(func(r *identityRecord) { r.Agent = cfg.Agent }); err != nil {
			return nil, err
		}
	}
	for _, m := range rec.Initial {
		id.names[m.ID] = m.Name
	}
	id.names[rec.NodeID] = name
	if v := id.clusterVersion(); v != 0 {
		if err := id.versions.Check(v); err != nil {
			return nil, fmt.Errorf("raftstore: start on %s: %w", dir.path, err)
		}
	}
	return id, nil
}

// clusterVersion returns the newest cluster version that this node has applied, or 0 if the node has no cluster yet.
func (i *identity) clusterVersion() uint32 {
	rec := i.record()
	if rec.ClusterID == "" {
		return 0
	}
	return max(rec.ClusterVersion, coordinator.FirstVersion)
}

// noteClusterVersion stores an applied cluster version on disk.
func (i *identity) noteClusterVersion(v uint32) error {
	if v <= max(i.record().ClusterVersion, coordinator.FirstVersion) {
		return nil
	}
	return i.update(func(r *identityRecord) { r.ClusterVersion = v })
}

func (i *identity) record() identityRecord {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec
}

func (i *identity) nodeID() string    { return i.record().NodeID }
func (i *identity) clusterID() string { return i.record().ClusterID }

// `update` applies `change` to the identity record. It writes the record to disk first, so that nobody acts on a change that a
// crash would undo.
func (i *identity) update(change func(*identityRecord)) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	rec := i.rec
	change(&rec)
	if err := i.dir.saveIdentity(rec); err != nil {
		return err
	}
	i.rec = rec
	for _, m := range rec.Initial {
		i.names[m.ID] = m.Name
	}
	return nil
}

// `adopt` makes a joining node part of the given cluster. `adopt` is called when that cluster's leader addresses the node by the
// node's random id. A leader can know this id only if it was asked to add the node.
func (i *identity) adopt(clusterID string) error {
	if err := i.update(func(r *identityRecord) {
		if r.ClusterID == "" {
			r.ClusterID = clusterID
		}
	}); err != nil {
		return err
	}
	if got := i.clusterID(); got != clusterID {
		return fmt.Errorf("%w: the node belongs to cluster %s, not %s", ErrWrongCluster, got, clusterID)
	}
	return nil
}

func (i *identity) learnName(id, name string) {
	if id == "" || name == "" {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	// The limit prevents unknown clients of the peer port from exhausting memory.
	if _, known := i.names[id]; known || len(i.names) < maxLearnedNames {
		i.names[id] = name
	}
}

const maxLearnedNames = 4096

// forgetNames drops the names of nodes that are neither in `listed` nor initial members.
func (i *identity) forgetNames(listed map[string]bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	maps.DeleteFunc(i.names, func(id, _ string) bool {
		return !listed[id] && id != i.rec.NodeID && !slices.ContainsFunc(i.rec.Initial, func(m initialRecord) bool { return m.ID == id })
	})
}

func (i *identity) allNames() map[string]string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return maps.Clone(i.names)
}

// `hello` returns this node's description of itself, which is part of every answer.
func (i *identity) hello(applied uint64) hello {
	rec := i.record()
	return hello{
		NodeID: rec.NodeID, Name: i.name, ClusterID: rec.ClusterID, List: i.list, Applied: applied, Initial: rec.Initial,
		Versions: i.spokenVersions(),
	}
}

func (i *identity) spokenVersions() spokenVersions {
	return spokenVersions{Versions: i.versions, Cluster: i.clusterVersion()}
}

// judgeVersions refuses a connection if either node does not support the cluster version that the other has applied, or if the
// caller is too old for this build.
func (i *identity) judgeVersions(theirs spokenVersions) (answerCode, string) {
	own := i.spokenVersions()
	if own.Cluster != 0 {
		if err := theirs.Check(own.Cluster); err != nil {
			return answerDialerVersion, err.Error()
		}
	}
	if theirs.Cluster != 0 {
		if err := own.Check(theirs.Cluster); err != nil {
			return answerOwnVersion, err.Error()
		}
	}
	if err := theirs.CheckPeer(); err != nil {
		return answerOwnVersion, err.Error() // answerDialerVersion would stop the caller, and so a cluster that still works
	}
	return answerOK, ""
}

// `judge` decides from a greeting whether to accept the connection.
func (i *identity) judge(g greeting) (answerCode, string) {
	rec := i.record()
	if g.Kind != kindRaft && g.Kind != kindRPC && g.Kind != kindHello {
		return answerBadKind, fmt.Sprintf("connection kind %d is not known", g.Kind)
	}
	if slices.Contains(rec.Replaces, g.ClusterID) {
		return answerReplaced, fmt.Sprintf("%s has recovered cluster %s without the caller, which needs an empty data directory and --join", i.name, g.ClusterID)
	}
	if g.To != rec.NodeID && (g.To != "" || g.Kind != kindHello) {
		return answerWrongTarget, fmt.Sprintf("node %s (%s) answers here, not %s: a node that lost its data directory is a new member", rec.NodeID, i.name, g.To)
	}
	if rec.Removed {
		return answerRemoved, fmt.Sprintf("node %s (%s) was removed from cluster %s: start it with an empty data directory and add it as a new member", rec.NodeID, i.name, rec.ClusterID)
	}
	if g.Kind == kindHello {
		return answerOK, ""
	}
	if code, why := i.judgeVersions(g.Versions); code != answerOK {
		return code, why
	}
	if rec.ClusterID == "" && i.joining && g.Kind == kindRaft && g.ClusterID != "" {
		if err := i.adopt(g.ClusterID); err != nil {
			return answerNotReady, err.Error()
		}
		return answerOK, ""
	}
	if rec.ClusterID == "" {
		return answerNotReady, fmt.Sprintf("node %s (%s) is waiting for the other initial members, or to be added to a cluster", rec.NodeID, i.name)
	}
	if g.ClusterID != rec.ClusterID {
		return answerWrongCluster, fmt.Sprintf("node %s (%s) belongs to cluster %s, but the caller belongs to %q: correct the address if it leads to the wrong node; "+
			"to change its cluster, a node needs an empty data directory and --join", rec.NodeID, i.name, rec.ClusterID, g.ClusterID)
	}
	return answerOK, ""
}
