package config

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
)

// Conflict describes a value that is invalid, by itself or together with another one.
type Conflict struct {
	Key string
	// With names the other key in the conflict. With is empty if the value is invalid by itself.
	With    string
	Message string
	// Needs names a key that must be set before the conflict can be decided.
	Needs string
}

// Error implements error.
func (c Conflict) Error() string { return c.Key + ": " + c.Message }

// CheckNode returns the conflicts in a node's settings. It opens no file or port.
func CheckNode(n Node) []Conflict {
	var out []Conflict
	if n.Name == "" {
		out = append(out, Conflict{Key: "name", Message: "it is empty"})
	}
	if n.DataDir == "" {
		out = append(out, Conflict{Key: "data-dir", Message: "it is empty"})
	}
	out = append(out, n.addresses()...)
	if n.Debug.Pprof && n.MetricsListen == "" {
		out = append(out, Conflict{Key: "debug.pprof", With: "metrics-listen", Message: "/debug/pprof/ is served on the port of metrics-listen, which is not set"})
	}
	out = append(out, n.TLS.conflicts()...)
	out = append(out, n.Tracing.conflicts()...)
	out = append(out, n.accessConflicts()...)
	if n.SessionTimeout < 2*n.HeartbeatInterval {
		out = append(out, between("session-timeout", n.SessionTimeout, "less than twice", "heartbeat-interval", n.HeartbeatInterval))
	}
	if r := n.Raft; r.ElectionTimeout != 0 && r.ElectionTimeout < r.HeartbeatTimeout {
		out = append(out, between("raft.election-timeout", r.ElectionTimeout, "less than", "raft.heartbeat-timeout", r.HeartbeatTimeout))
	}
	if r := n.Raft; r.LeaderLease > r.HeartbeatTimeout {
		out = append(out, between("raft.leader-lease", r.LeaderLease, "more than", "raft.heartbeat-timeout", r.HeartbeatTimeout))
	}
	if _, c := n.Members(); c != nil {
		out = append(out, *c)
	}
	if (n.S3.AccessKey == "") != (n.S3.SecretKey == "") {
		out = append(out, Conflict{Key: "s3.access-key", With: "s3.secret-key", Message: "s3.access-key and s3.secret-key must be set together or not at all"})
	}
	if n.S3.SessionToken != "" && n.S3.AccessKey == "" {
		out = append(out, Conflict{Key: "s3.session-token", With: "s3.access-key", Message: "s3.session-token is set, but s3.access-key is not"})
	}
	if n.S3.KMSKey != "" && n.S3.Encryption != "sse-kms" {
		out = append(out, Conflict{Key: "s3.sse.kms.key-id", With: "s3.sse.type", Message: "s3.sse.kms.key-id is set, but s3.sse.type is not sse-kms"})
	}
	if n.Agent && len(n.JoinAddresses()) == 0 {
		out = append(out, Conflict{Key: "agent", With: "join", Message: "an agent is not a voter, so it cannot form a cluster by itself: name the peer addresses of some members in join, as in --agent --join n1.example.com:7080"})
	}
	if !n.Agent && len(n.JoinAddresses()) > 0 {
		out = append(out, Conflict{Key: "join", With: "agent", Message: "only agents join at an address; a voter sets join: true, and waits for `holdfast cluster add`"})
	}
	if n.Joins() && n.InitialCluster != "" {
		out = append(out, Conflict{Key: "join", With: "initial-cluster", Message: "a node either forms a new cluster with the members of initial-cluster or joins a running one: set only one of the two keys"})
	}
	return out
}

// Joins reports whether the node is configured to join a running cluster.
func (n Node) Joins() bool { return n.Join != "" && n.Join != "false" }

// JoinAddresses returns the peer addresses at which an agent asks to join.
func (n Node) JoinAddresses() []string {
	if !n.Joins() || n.Join == "true" {
		return nil
	}
	return strings.Split(n.Join, ",")
}

func between(key string, value time.Duration, is, with string, other time.Duration) Conflict {
	return Conflict{Key: key, With: with, Message: fmt.Sprintf("%s of %s is %s %s of %s", key, duration(value), is, with, duration(other))}
}

func duration(d time.Duration) string { return flinkunits.FormatDuration(d) }

func (n Node) addresses() []Conflict {
	var out []Conflict
	for _, a := range []struct {
		key, address   string
		empty, advised bool
		tls            TLSPort
		certKey        string
	}{
		{"listen", n.Listen, false, false, n.TLS.Client, "tls.client.cert-file"}, {key: "advertise", address: n.Advertise, empty: true, advised: true},
		{"peer-listen", n.PeerListen, false, false, TLSPort(n.TLS.Peer), "tls.peer.cert-file"}, {key: "peer-advertise", address: n.PeerAdvertise, empty: true, advised: true},
		{key: "metrics-listen", address: n.MetricsListen, empty: true},
		{"rest-listen", n.RESTListen, true, false, n.TLS.Client, "tls.client.cert-file"},
		{"console-listen", n.ConsoleListen, true, false, n.TLS.Client, "tls.client.cert-file"},
	} {
		if a.address == "" && a.empty {
			continue
		}
		host, problem := splitAddress(a.address)
		if problem != "" {
			out = append(out, Conflict{Key: a.key, Message: problem})
			continue
		}
		if a.key == "advertise" && (host == "" || net.ParseIP(host).IsUnspecified()) {
			out = append(out, Conflict{Key: a.key, Message: a.address + " names no machine, so no client could connect to it; " +
				"set the host name or IP address by which clients reach this node"})
			continue
		}
		if ip := net.ParseIP(host); a.advised || host == "localhost" || ip != nil && ip.IsLoopback() {
			continue
		}
		if a.tls.CertFile != "" || n.InsecureListen {
			if a.certKey != "" {
				out = append(out, n.anonymousConflict(a.key, a.address)...)
			}
			continue
		}
		c := Conflict{Key: a.key, Message: a.address + " is not a loopback address, and this port has no TLS: anyone who reaches it " +
			"could read and change state; set " + a.certKey + ", use 127.0.0.1, or set insecure-listen if the network is trusted"}
		switch {
		case a.certKey == "":
			c.Message = a.address + " is not a loopback address, and this port never has TLS: anyone who reaches it could read what is there; " +
				"use 127.0.0.1, or set insecure-listen if the network is trusted"
		case a.tls != (TLSPort{}):
			c.Needs = a.certKey // the other files are set, and the certificate differs from node to node
			out = append(out, n.anonymousConflict(a.key, a.address)...)
		}
		out = append(out, c)
	}
	return out
}

// `conflicts` reports the TLS file settings that are missing although related ones are set. The content of the files is checked
// when the node starts.
func (t TLS) conflicts() []Conflict {
	type setting struct{ key, file string }
	cert, key, ca := setting{"tls.client.cert-file", t.Client.CertFile}, setting{"tls.client.key-file", t.Client.KeyFile}, setting{"tls.client.ca-file", t.Client.CAFile}
	peerCert, peerKey, peerCA := setting{"tls.peer.cert-file", t.Peer.CertFile}, setting{"tls.peer.key-file", t.Peer.KeyFile}, setting{"tls.peer.ca-file", t.Peer.CAFile}
	var out []Conflict
	for _, rule := range []struct {
		has, needs setting
		why        string
	}{
		{cert, key, "which needs its key"}, {key, cert, "which needs its certificate"},
		{ca, cert, "which verifies clients only if the port has TLS, so the port needs a certificate"},
		{peerCert, peerKey, "which needs its key"}, {peerKey, peerCert, "which needs its certificate"},
		{peerCert, peerCA, "and nodes always verify each other's certificates, so their CA certificates are needed"},
		{peerCA, peerCert, "and nodes always verify each other's certificates, so this node needs one"},
	} {
		missing := Conflict{Key: rule.needs.key, With: rule.has.key, Message: fmt.Sprintf("%s is not set, and %s is %s, %s", rule.needs.key, rule.has.key, rule.has.file, rule.why), Needs: rule.needs.key}
		known := slices.ContainsFunc(out, func(c Conflict) bool { return c.Key == missing.Key })
		if rule.has.file != "" && rule.needs.file == "" && !known {
			out = append(out, missing)
		}
	}
	return out
}

// splitAddress returns the host of an address, or a description of what is wrong with the address.
func splitAddress(address string) (host, problem string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Sprintf("%q is not host:port", address)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", fmt.Sprintf("%q has no port from 0 to 65535", address)
	}
	return host, ""
}

// maxInitialMembers is raftstore's.
const maxInitialMembers = 15

// Member is one of the initial members of a cluster.
type Member struct{ Name, Address string }

// Members parses InitialCluster, which must include this node. It returns nil for a single-node cluster.
func (n Node) Members() ([]Member, *Conflict) {
	if n.InitialCluster == "" {
		return nil, nil
	}
	var out []Member
	bad := func(format string, args ...any) *Conflict {
		return &Conflict{Key: "initial-cluster", Message: fmt.Sprintf(format, args...)}
	}
	names, addresses := map[string]bool{}, map[string]string{}
	for part := range strings.SplitSeq(n.InitialCluster, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok || name == "" || address == "" {
			return nil, bad("%q is not name=host:port", part)
		}
		if _, problem := splitAddress(address); problem != "" {
			return nil, bad("%s: %s", name, problem)
		}
		if names[name] {
			return nil, bad("the name %s is listed twice; give each node its own", name)
		}
		if other := addresses[address]; other != "" {
			return nil, bad("%s and %s have the same address, %s; give each node its own", other, name, address)
		}
		names[name], addresses[address] = true, name
		out = append(out, Member{name, address})
	}
	if len(out) > maxInitialMembers {
		return nil, bad("the list has %d members, but at most %d are allowed; add the others later", len(out), maxInitialMembers)
	}
	if !names[n.Name] {
		c := bad("the list does not include this node, whose name is %s; add it, or set name to one of %s", n.Name, strings.Join(slices.Sorted(maps.Keys(names)), ", "))
		c.Needs = "name"
		return nil, c
	}
	return out, nil
}

func (j Job) conflicts() []Conflict {
	if e := j.Restart.ExponentialDelay; e.MaxBackoff < e.InitialBackoff {
		const family = "restart-strategy.exponential-delay."
		return []Conflict{between(family+"max-backoff", e.MaxBackoff, "less than", family+"initial-backoff", e.InitialBackoff)}
	}
	return nil
}
