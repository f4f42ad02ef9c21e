package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// finding describes one problem of a cluster, and what to do about it.
type finding struct {
	// Level is error (the cluster does not work), warning (the cluster is degraded) or note.
	Level string `json:"level"`
	// Code is a machine-readable name for the kind of problem.
	Code    string `json:"code"`
	Node    string `json:"node,omitempty"`
	Message string `json:"message"`
	Remedy  string `json:"remedy"`
}

const (
	levelError   = "error"
	levelWarning = "warning"
	levelNote    = "note"
)

// slowNetwork continues the remedy for a lack of a leader.
const slowNetwork = "; if the term keeps rising, the network or the disks are too slow: raise raft.heartbeat-timeout and raft.leader-lease"

// farBehind is the number of log entries by which a node may lag before it is reported as a problem. The number exceeds what a busy
// cluster commits between two status calls.
const farBehind = 20_000

// agentSilence is how long an agent may be silent before it is reported as a problem.
const agentSilence = 15 * time.Second

// diagnose derives the problems of a cluster from its nodes' answers. `answers` holds each member's view of the cluster, or nil for
// a member that did not answer.
func diagnose(v statusView, answers []*holdfastv1.ClusterServiceDescribeResponse) []finding {
	newest := newestOf(answers)
	var out []finding
	isRemoved := func(a *holdfastv1.ClusterServiceDescribeResponse) bool {
		return a.GetMembership() == holdfastv1.Membership_MEMBERSHIP_REMOVED
	}
	if i := slices.IndexFunc(answers, isRemoved); newest == nil && i >= 0 {
		name := v.Members[i].Name
		return append(out, finding{levelError, "NO_NODE_ANSWERS", name, name + " was removed from the cluster, and leads to no member that answers; the cluster itself may be healthy",
			"name a member with --address, and stop the removed node"})
	}
	if newest == nil && slices.ContainsFunc(answers, func(a *holdfastv1.ClusterServiceDescribeResponse) bool { return a != nil }) {
		return append(out, finding{levelError, "NO_NODE_ANSWERS", "", "no member answers, but only nodes that wait to be added or were removed",
			"start the members, or name them with --address; if all their disks are lost: holdfast snapshot restore"})
	}
	if newest == nil {
		remedy := "start the nodes on their data directories"
		if len(v.Members) > 0 && v.Members[0].dir != "" {
			remedy = "holdfast cluster start --dir " + v.Members[0].dir
		}
		return append(out, finding{levelError, "NO_NODE_ANSWERS", "", "no node answers", remedy})
	}
	out = append(out, quorum(v, newest)...)
	head := uint64(0)
	for _, a := range answers {
		head = max(head, a.GetAppliedIndex())
	}
	for i, m := range v.Members {
		if f := judgeNode(m, answers[i], newest, head); f != nil {
			out = append(out, *f)
		}
	}
	out = append(out, problems(answers, newest)...)
	return append(out, versions(v)...)
}

// problems reports the resources that nodes cannot use. The leader knows those of the members that report to it. The others tell their own.
func problems(answers []*holdfastv1.ClusterServiceDescribeResponse, newest *holdfastv1.ClusterServiceDescribeResponse) (out []finding) {
	if newest.LeaderId == newest.NodeId {
		answers = slices.DeleteFunc(slices.Clone(answers), func(a *holdfastv1.ClusterServiceDescribeResponse) bool { return a != newest && a.GetLeaderId() != "" })
	}
	for _, a := range answers {
		for _, m := range a.GetMembers() {
			for _, p := range m.Problems {
				level := levelWarning
				if p.Warning {
					level = levelNote
				}
				if f := (finding{level, strings.ToUpper(p.Resource), m.Name, render.Printable(p.Message), p.Remedy}); !slices.Contains(out, f) {
					out = append(out, f)
				}
			}
		}
	}
	return out
}

// newestOf returns the view with the newest term, and prefers the view of a leader.
func newestOf(answers []*holdfastv1.ClusterServiceDescribeResponse) (best *holdfastv1.ClusterServiceDescribeResponse) {
	for _, a := range answers {
		if a == nil || len(a.Members) == 0 || a.Membership == holdfastv1.Membership_MEMBERSHIP_REMOVED {
			continue
		}
		leads, led := a.LeaderId == a.NodeId, best != nil && best.LeaderId == best.NodeId
		if best == nil || a.Term > best.Term || a.Term == best.Term && leads && !led {
			best = a
		}
	}
	return best
}

// quorum counts the voters that answer, and returns the resulting findings.
func quorum(v statusView, newest *holdfastv1.ClusterServiceDescribeResponse) []finding {
	up, works := map[string]bool{}, false
	for _, m := range v.Members {
		up[m.NodeID] = m.Term > 0
		works = works || m.Term > 0 && m.LeaderID != "" && m.cutOff == ""
	}
	voters, there := 0, 0
	var out []finding
	for _, m := range newest.Members {
		switch {
		case m.Agent && time.Duration(m.SilentMs)*time.Millisecond > agentSilence:
			out = append(out, finding{levelNote, "AGENT_SILENT", m.Name, "nothing was heard of the agent " + m.Name + " for " + (time.Duration(m.SilentMs) * time.Millisecond).Round(time.Second).String(),
				"start it if it is still needed; else it is removed after agent-timeout"})
		case !m.Agent && !m.Voter:
			out = append(out, finding{levelWarning, "NO_VOTE", m.Name, m.Name + " is a member without a vote: adding it was not completed", "holdfast cluster add " + m.PeerAddress})
		}
		if !m.Voter {
			continue
		}
		voters++
		if up[m.NodeId] {
			there++
		}
	}
	majority := voters/2 + 1
	switch {
	case there < majority && works:
		// A leader without a majority steps down quickly, so the leader must be able to reach the other nodes, even if this command
		// cannot.
	case there < majority:
		out = append(out, finding{levelError, "NO_QUORUM", "", fmt.Sprintf("%d of %d voters answer, %d are needed: nothing can be written or read", there, voters, majority),
			"start the nodes that are down; if a majority is lost for good: holdfast cluster recover"})
	case v.Leader == "":
		out = append(out, finding{levelError, "NO_LEADER", "", "a majority of the voters answers, but there is no leader", "wait for an election; if no leader appears, the nodes cannot reach each other at their peer addresses" + slowNetwork})
	case there == majority && voters > 2:
		out = append(out, finding{levelWarning, "NO_SPARE", "", fmt.Sprintf("%d of %d voters answer: the loss of one more stops the cluster", there, voters), "start or replace the nodes that are down"})
	}
	return out
}

// judgeNode returns the problems of one node.
func judgeNode(m memberView, a, newest *holdfastv1.ClusterServiceDescribeResponse, head uint64) *finding {
	listed := false
	for _, o := range newest.Members {
		listed = listed || o.NodeId == m.NodeID || m.NodeID == "" && o.Name == m.Name
	}
	switch {
	case a.GetMembership() == holdfastv1.Membership_MEMBERSHIP_REMOVED, a != nil && !listed && a.GetMembership() != holdfastv1.Membership_MEMBERSHIP_WAITING:
		return &finding{levelWarning, "REMOVED", m.Name, m.Name + " was removed from the cluster and serves no one", "stop it; to return it needs an empty data directory, --join and holdfast cluster add"}
	case m.otherCluster != "":
		return &finding{levelWarning, "OTHER_CLUSTER", m.Name, fmt.Sprintf("the node at the address of %s belongs to cluster %s", m.Name, m.otherCluster),
			"if " + m.Name + " has lost its disk: holdfast cluster remove " + m.Name + ", start it with --join on an empty data directory, and add it"}
	case a.GetMembership() == holdfastv1.Membership_MEMBERSHIP_WAITING && hasLostData(m, newest):
		return &finding{levelWarning, "WAITING", m.Name, m.Name + " has lost its data, and waits to be added as a new member",
			"once the cluster has a leader: holdfast cluster remove " + m.Name + ", then holdfast cluster add " + a.GetPeerAddress()}
	case a.GetMembership() == holdfastv1.Membership_MEMBERSHIP_WAITING:
		return &finding{levelWarning, "WAITING", m.Name, m.Name + " waits to be added", "holdfast cluster add " + a.GetPeerAddress()}
	case m.State == stateStopped:
		return &finding{levelWarning, "STOPPED", m.Name, m.Name + " is not running", "holdfast node start " + m.Name + " --dir " + m.dir}
	case a == nil && m.ClientAddress == "" && newest.LeaderId == "":
		return &finding{levelWarning, "UNREACHABLE", m.Name, "the client address of " + m.Name + " is not known to the node that was asked, which has no leader",
			"start " + m.Name + " if it is down, or name it with --address"}
	case a == nil && m.ClientAddress == "":
		return &finding{levelWarning, "UNREACHABLE", m.Name, "the client address of " + m.Name + " is not known yet to the node that was asked",
			"wait until that node has caught up, or name more nodes with --address"}
	case a == nil && m.refusal != nil && !m.stuck:
		return &finding{levelWarning, "UNREACHABLE", m.Name, fmt.Sprintf("%s runs, but this command has no TLS with it at %s: %v", m.Name, m.ClientAddress, m.refusal),
			"compare the TLS files of that node with those of this command"}
	case a == nil && reportsProblem(m, newest):
		return &finding{levelWarning, "UNREACHABLE", m.Name, m.Name + " does not answer at " + m.ClientAddress + ", although it runs", "fix its other problem"}
	case a == nil && m.stuck:
		return &finding{levelWarning, "UNREACHABLE", m.Name, m.Name + " does not answer at " + m.ClientAddress + ", although its port is open: its disk hangs, or its process is frozen or out of files",
			"read its log, which names a disk that hangs and a lack of file descriptors; then fix that"}
	case a == nil:
		return &finding{levelWarning, "UNREACHABLE", m.Name, m.Name + " does not answer at " + m.ClientAddress,
			"start it; if its disk is lost: holdfast cluster remove " + m.Name + ", then add a new node"}
	case m.elsewhere:
		return &finding{levelWarning, "WRONG_ADDRESS", m.Name, fmt.Sprintf("%s answers at %s, but clients are sent to %s, where it does not answer", m.Name, m.asked, m.ClientAddress),
			"set the node's advertise key to an address that clients reach"}
	case m.cutOff != "" && a.AppliedIndex <= a.SnapshotIndex && a.AppliedIndex < head && newest.LeaderId == a.LeaderId:
		return &finding{levelWarning, "FAR_BEHIND", m.Name, m.Name + " has just started, and is catching up", "wait; the leader sends it the log within about ten seconds"}
	case m.cutOff != "" && newest.LeaderId == a.LeaderId:
		return &finding{levelWarning, "CUT_OFF", m.Name, m.Name + " does not reach the leader: " + m.cutOff, "check the network from this node to the peer address of " + nameOf(newest, newest.LeaderId)}
	case a.LeaderId == "" && newest.LeaderId != "" && !reportsProblem(m, a):
		return &finding{levelWarning, "LEADERLESS", m.Name, m.Name + " knows no leader, but others do", "the leader cannot reach it at " + a.PeerAddress + ": check the network between them" + slowNetwork}
	case head > a.AppliedIndex+farBehind:
		return &finding{levelWarning, "FAR_BEHIND", m.Name, fmt.Sprintf("%s is %d log entries behind", m.Name, head-a.AppliedIndex), "wait while it catches up; if that number grows, its disk or its network is too slow"}
	}
	return nil
}

// reportsProblem reports whether a view lists a fault of node m.
func reportsProblem(m memberView, newest *holdfastv1.ClusterServiceDescribeResponse) bool {
	isFault := func(p *holdfastv1.NodeProblem) bool { return !p.Warning }
	return slices.ContainsFunc(newest.Members, func(o *holdfastv1.Member) bool {
		return o.NodeId == m.NodeID && slices.ContainsFunc(o.Problems, isFault)
	})
}

// hasLostData reports whether the cluster has a member with the name of node m, but with another id.
func hasLostData(m memberView, newest *holdfastv1.ClusterServiceDescribeResponse) bool {
	return slices.ContainsFunc(newest.Members, func(o *holdfastv1.Member) bool { return o.Name == m.Name && o.NodeId != m.NodeID })
}

// versions reports nodes that run different builds.
func versions(v statusView) []finding {
	by := map[string][]string{}
	var order []string
	for _, m := range v.Members {
		if m.Term == 0 || m.Version == "" {
			continue
		}
		if by[m.Version] == nil {
			order = append(order, m.Version)
		}
		by[m.Version] = append(by[m.Version], m.Name)
	}
	if len(order) < 2 {
		return nil
	}
	var parts []string
	for _, version := range order {
		parts = append(parts, strings.Join(by[version], ", ")+" "+version)
	}
	return []finding{{levelNote, "VERSIONS", "", "nodes run different versions: " + strings.Join(parts, "; "), "finish the upgrade (docs/guides/upgrades.md)"}}
}

// ownCertificates announces the expiry of the TLS files with which this command connects.
func ownCertificates(client *grpctls.Client, now time.Time) (out []finding) {
	for _, e := range client.Expiries() {
		if e.Near(now) {
			out = append(out, finding{levelNote, "CLIENT_CERTIFICATE", "", e.Describe(now), "this command needs it; renew it (docs/guides/operations.md#renew-certificates)"})
		}
	}
	return out
}

// printFindings writes one line for each finding, or a line saying that all is well.
func printFindings(w io.Writer, findings []finding) error {
	if len(findings) == 0 {
		_, err := fmt.Fprintln(w, "all is well")
		return err
	}
	for _, f := range findings {
		if _, err := fmt.Fprintf(w, "%s %s: %s; %s\n", f.Level, f.Code, f.Message, f.Remedy); err != nil {
			return err
		}
	}
	return nil
}

// verdict returns the error of `cluster status --check`, based on the most severe finding.
func verdict(findings []finding) error {
	worst := ""
	for _, f := range findings {
		switch {
		case f.Level == levelError:
			return exit.Errorf(exit.Unavailable, "%s: %s", f.Code, f.Message)
		case f.Level == levelWarning && worst == "":
			worst = f.Code + ": " + f.Message
		}
	}
	if worst != "" {
		return exit.Errorf(exit.Failure, "%s", worst)
	}
	return nil
}
