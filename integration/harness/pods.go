package harness

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/holdfast-io/holdfast/internal/testport"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// Pods starts a cluster as Kubernetes starts the pods of a StatefulSet with its defaults: the
// next one when the one before is ready, under a name that resolves from then on, and at
// another IP address each time. The nodes run in this process; their addresses are of the
// loopback range.
func Pods(t testing.TB, o Options) *Cluster {
	t.Helper()
	names := serveNames(t)
	tune := o.Tune
	o.Tune = func(n Node, cfg *daemon.Config) {
		host, _, _ := net.SplitHostPort(n.ListenAddress)
		cfg.MetricsListen = net.JoinHostPort(host, metricsPort)
		if tune != nil {
			tune(n, cfg)
		}
	}
	o.pods = names
	return InProcess(t, o)
}

// metricsPort is that of docs/guides/deployment.md, as the two others are.
const metricsPort = "9464"

// place gives every pod an IP address that it did not have before.
func (c *Cluster) place() {
	c.pods.generation++
	c.readdress(func(n *Node) {
		name, ip := podName(*n), fmt.Sprintf("127.%d.%d.%d", 64+os.Getpid()%64, c.pods.generation, n.Index+1)
		n.ListenAddress, n.PeerAddress = ip+":7070", ip+":7080"
		n.ClientAddress, n.PeerAdvertise = name+":7070", name+":7080"
	})
}

// podDomain is that of the headless service.
const podDomain = ".holdfast.test"

func podName(n Node) string { return n.Name + podDomain }

// startPods starts one after the other.
func (c *Cluster) startPods() {
	c.t.Helper()
	c.place()
	var wg sync.WaitGroup
	errs := make([]error, len(c.nodes))
	for i, n := range c.nodes {
		wg.Go(func() { errs[i] = c.Backend.Start(n, c.initial) })
		c.setRunning(i, true)
		host, _, _ := net.SplitHostPort(n.ListenAddress)
		Until(c.t, "the pod "+n.Name+" to be ready", func() error { return probe("http://" + net.JoinHostPort(host, metricsPort) + "/readyz") })
		c.pods.publish(podName(n), host)
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatalf("start the pods: %v", err)
	}
}

// probe returns a readiness probe.
func probe(url string) error {
	client := http.Client{Timeout: time.Second}
	answer, err := client.Get(url)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if body, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s (%w)", answer.Status, body, errors.Join(err, errors.New("not ready")))
	}
	return nil
}

// Reschedule kills all pods at once and starts them at other addresses.
func (c *Cluster) Reschedule() {
	c.t.Helper()
	c.KillAll()
	c.pods.forget()
	c.StartAll()
}

// MoveAll kills all nodes at once and starts them on other ports, with the list of these.
func (c *Cluster) MoveAll() {
	c.t.Helper()
	c.KillAll()
	ports := testport.Free(c.t, portsOfNode*len(c.nodes))
	c.readdress(func(n *Node) {
		n.ListenAddress, n.PeerAddress = ports[portsOfNode*n.Index], ports[portsOfNode*n.Index+1]
		n.ClientAddress, n.PeerAdvertise = n.ListenAddress, n.PeerAddress
	})
	c.StartAll()
}

// readdress changes where the nodes are, none of which runs.
func (c *Cluster) readdress(move func(*Node)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []string
	for i := range c.nodes {
		n := &c.nodes[i]
		move(n)
		list = append(list, n.Name+"="+n.PeerAdvertise)
		if c.security != nil {
			c.security.Secure(n.ClientAddress, n.ListenAddress)
		}
		if c.conns[i] != nil {
			_ = c.conns[i].Close() // nobody is there any more
			c.conns[i] = nil
		}
	}
	c.initial = strings.Join(list, ",")
}

// nameServer resolves the names of pods for this process.
type nameServer struct {
	mu         sync.Mutex
	addresses  map[string]string // by name, with a dot at its end
	generation int
}

// serveNames replaces the resolver of this process until the test ends.
func serveNames(t testing.TB) *nameServer {
	s := &nameServer{addresses: map[string]string{}}
	before := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go s.serve(server)
		return client, nil
	}}
	t.Cleanup(func() { net.DefaultResolver = before })
	return s
}

func (s *nameServer) publish(name, ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addresses[name+"."] = ip
}

func (s *nameServer) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.addresses)
}

// serve answers the questions of one connection, which are framed as over TCP.
func (s *nameServer) serve(conn net.Conn) {
	defer conn.Close()
	for {
		var length [2]byte
		if _, err := io.ReadFull(conn, length[:]); err != nil {
			return
		}
		question := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(conn, question); err != nil {
			return
		}
		answer, err := s.answer(question)
		if err != nil {
			return
		}
		if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...)); err != nil {
			return
		}
	}
}

func (s *nameServer) answer(question []byte) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(question); err != nil || len(m.Questions) != 1 {
		return nil, errors.Join(err, errors.New("not one question"))
	}
	q := m.Questions[0]
	s.mu.Lock()
	ip := net.ParseIP(s.addresses[q.Name.String()]).To4()
	s.mu.Unlock()
	m.Header = dnsmessage.Header{ID: m.ID, Response: true, Authoritative: true, RecursionAvailable: true}
	m.Additionals = nil
	switch {
	case ip == nil:
		m.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class, TTL: 1},
			Body:   &dnsmessage.AResource{A: [4]byte(ip)},
		}}
	}
	return m.Pack()
}
