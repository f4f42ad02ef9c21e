package console

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// probeWait is how long a voter may take to accept a connection, and probeLife is how long all pages reuse the result.
	probeWait, probeLife = time.Second, 3 * time.Second
	// agentSilence is how long an agent may be silent before it is shown as away.
	agentSilence = 15 * time.Second
)

// probes detects which voters are down, because the services do not report that. It finds out by connecting to each voter.
type probes struct {
	mu      sync.Mutex
	at      time.Time
	refused map[string]bool // keyed by node id; the map is replaced, never modified
}

func (p *probes) look(c *holdfastv1.ClusterServiceDescribeResponse) map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.at) < probeLife {
		return p.refused
	}
	var wg sync.WaitGroup
	failed := make([]bool, len(c.GetMembers()))
	for i, m := range c.GetMembers() {
		if m.GetAgent() || m.GetNodeId() == c.GetNodeId() || m.GetClientAddress() == "" {
			continue
		}
		wg.Go(func() {
			conn, err := net.DialTimeout("tcp", m.GetClientAddress(), probeWait)
			failed[i] = err != nil
			if err == nil {
				_ = conn.Close() // nothing was sent
			}
		})
	}
	wg.Wait()
	p.at, p.refused = time.Now(), map[string]bool{}
	for i, m := range c.GetMembers() {
		p.refused[m.GetNodeId()] = failed[i]
	}
	return p.refused
}

// clusterView is the cluster as this node sees it.
type clusterView struct {
	*holdfastv1.ClusterServiceDescribeResponse
	away []*holdfastv1.Member
}

func (v *visit) describeCluster() (*clusterView, error) {
	d, err := ask(v, v.cluster.Describe, &holdfastv1.ClusterServiceDescribeRequest{})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(d.Members, func(a, b *holdfastv1.Member) int { return cmp.Compare(a.GetName(), b.GetName()) })
	c, refused := &clusterView{ClusterServiceDescribeResponse: d}, v.probes.look(d)
	for _, m := range d.GetMembers() {
		if refused[m.GetNodeId()] || m.GetSilentMs() > uint64(agentSilence.Milliseconds()) {
			c.away = append(c.away, m)
		}
	}
	return c, nil
}

func nodeName(name, id string) string { return plain(cmp.Or(name, id)) }

func (c *clusterView) leader() string {
	for _, m := range c.GetMembers() {
		if m.GetLeader() {
			return nodeName(m.GetName(), m.GetNodeId())
		}
	}
	return "none"
}

func (c *clusterView) notices() (out []notice) {
	switch {
	case c.GetMembership() == holdfastv1.Membership_MEMBERSHIP_WAITING:
		out = append(out, notice{Tone: warn, Text: "This node waits to be added: holdfast cluster add " + c.GetPeerAddress()})
	case c.GetMembership() == holdfastv1.Membership_MEMBERSHIP_REMOVED:
		out = append(out, notice{Tone: bad, Text: "This node was removed from its cluster. Open the console of another one."})
	case c.GetLeaderId() == "":
		out = append(out, notice{Tone: bad, Text: "This node knows no leader. Nothing can be written or read until a majority of the voters has elected one."})
	}
	for _, m := range c.away {
		if !m.GetAgent() { // agents come and go
			out = append(out, notice{Tone: warn, Text: fmt.Sprintf("The node %s is away: it accepts no connection at %s.", nodeName(m.GetName(), m.GetNodeId()), m.GetClientAddress())})
		}
	}
	for _, m := range c.GetMembers() {
		for _, p := range m.GetProblems() {
			out = append(out, notice{Tone: warn, Text: fmt.Sprintf("Node %s. Remedy: %s.", lines(p.GetMessage()), p.GetRemedy())})
		}
	}
	return out
}

func nodesPage(v *visit) (*page, error) {
	p := &page{Title: "Nodes", Section: "nodes", Live: true}
	c, err := v.describeCluster()
	if err != nil {
		return p, err
	}
	p.Notices = c.notices()
	members := newTable("Members", "This node knows no members yet.", "*Node", "Role", "Status", "Version", "*Client address", "*Peer address")
	for _, m := range c.GetMembers() {
		name := text(nodeName(m.GetName(), m.GetNodeId()))
		if m.GetNodeId() == c.GetNodeId() {
			name.Note = "serves this page"
		}
		members.add(name, memberRole(m), c.memberStatus(m), text(plain(m.GetVersion())), code(m.GetClientAddress()), code(m.GetPeerAddress()))
	}
	p.add(block{Tiles: []fact{
		{"Members", number(len(c.GetMembers())).noted(fmt.Sprintf("%d away", len(c.away)))},
		{"Leader", text(c.leader()).noted("term " + count(c.GetTerm()))},
		{"Applied log index", number(c.GetAppliedIndex()).noted("of " + count(c.GetLastLogIndex()))},
		{"Cluster version", number(c.GetClusterVersion()).noted("of the log's commands")},
	}}, members.card(), block{Title: "This node", Facts: []fact{
		{"Cluster id", code(c.GetClusterId())}, {"Node id", code(c.GetNodeId())}, {"Version", text(c.GetServerVersion())},
		{"Metrics address", code(c.GetMetricsAddress())}, {"Log snapshot at index", id(c.GetSnapshotIndex())},
		{"Largest key", text(humanize.IBytes(uint64(c.GetLimits().GetKeyBytes())))}, {"Largest message", text(humanize.IBytes(uint64(c.GetLimits().GetMessageBytes())))},
	}})
	return p, nil
}

func memberRole(m *holdfastv1.Member) cell {
	switch {
	case m.GetLeader():
		return cell{Text: "LEADER", Tone: primary}
	case m.GetAgent():
		return text("agent")
	case m.GetVoter():
		return text("follower")
	}
	return text("without a vote")
}

func (c *clusterView) memberStatus(m *holdfastv1.Member) cell {
	self := m.GetNodeId() == c.GetNodeId()
	switch {
	case slices.Contains(c.away, m):
		return cell{Text: "AWAY", Tone: bad}
	case !self && m.GetAgent() && c.GetLeaderId() != c.GetNodeId():
		return text("").noted("only the leader knows")
	case !self && m.GetClientAddress() == "":
		return text("")
	}
	return cell{Text: "UP", Tone: good}
}
