package stateserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/probe"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// This file has the kinds of resources that a node probes: how each is tested, which jobs use it, and what users are told.

// serverResource, followed by a host and a port, names a broker, a database or a registry. A resource that has no such prefix, and no name
// of package driver, is the URL of a directory for checkpoints, savepoints or backups.
const serverResource = "tcp://"

// resourceKind is the word for a kind of resource in the status and the metrics.
type resourceKind string

const (
	diskKind    resourceKind = "disk"
	serviceKind resourceKind = "service"
	peerKind    resourceKind = "peer"
	storageKind resourceKind = "storage"
	// limitKind replaces the kind of any resource that fails for lack of file descriptors.
	limitKind resourceKind = "limit"
	// Users see an access as a service or as storage.
	accessKind resourceKind = "access"
)

// kindOf returns the kind of a resource, and its address, node id, URL or name.
func kindOf(resource string) (kind resourceKind, place string) {
	if resource == driver.DiskResource {
		return diskKind, ""
	}
	if address, ok := strings.CutPrefix(resource, serverResource); ok {
		return serviceKind, address
	}
	if node, ok := strings.CutPrefix(resource, driver.PeerResource); ok {
		return peerKind, node
	}
	if name, ok := strings.CutPrefix(resource, accessResource); ok {
		return accessKind, name
	}
	return storageKind, resource
}

// shownName returns the name of a resource for the log. The real name of an access may contain a secret.
func shownName(resource string) string {
	if kind, name := kindOf(resource); kind == accessKind {
		return connector.ParseAccess(name).What
	}
	return resource
}

// testResource probes a resource once.
func (s *Server) testResource(ctx context.Context, resource string) error {
	switch kind, place := kindOf(resource); kind {
	case diskKind:
		return s.testDisk()
	case serviceKind:
		return testServer(ctx, s.cfg.Connectors.Env, place)
	case accessKind:
		return s.testAccess(ctx, place)
	case peerKind:
		conn, err := s.node.DialPeer(ctx, place)
		if err != nil {
			return err
		}
		return conn.Close()
	default:
		return s.testDirectory(ctx, place)
	}
}

// testServer connects to a server, says nothing, and waits until the server hangs up too. That needs no login and no protocol, and yet the
// server's process must run, and not only its kernel.
func testServer(ctx context.Context, env *connector.Env, address string) error {
	conn, err := env.Dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if tcp, ok := conn.(*net.TCPConn); ok && tcp.CloseWrite() == nil {
		_, _ = io.ReadFull(conn, make([]byte, 1)) // any answer will do, also a reset
	}
	return ctx.Err()
}

// testDirectory writes, reads and deletes a file in a checkpoint directory.
func (s *Server) testDirectory(ctx context.Context, url string) error {
	if mountPath(url) != "" {
		return s.testMount(ctx, url)
	}
	dir, err := s.directories.Get(ctx, url)
	if err != nil {
		return err
	}
	return storage.Probe(ctx, storage.Sub(dir, jobfiles.ProbesDir))
}

// jobsUsing returns the ids of the jobs that need a resource, on their hosts or to publish their output.
func (s *Server) jobsUsing(resource string, services []string) (ids []string) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, j := range view.JobRecords() {
			if !coordinator.Ended(j.Status) && hostUses(view, j, resource, services, true) || publisherUses(j, resource, services) {
				ids = append(ids, j.JobId)
			}
		}
	})
	return ids
}

// hostUses reports whether the hosts of a job use a resource. Only with onNode do they connect to the job's sources themselves.
func hostUses(view *coordinator.View, j *internalv1.Job, resource string, services []string, onNode bool) bool {
	switch kind, place := kindOf(resource); kind {
	case diskKind:
		return coordinator.OnHost(j) || len(j.Sinks) > 0
	case peerKind:
		return coordinator.HasRegions(j) && view.NodeRecord(place) != nil
	case storageKind:
		return j.Spec.GetCheckpoint().GetDirectory() == place
	case accessKind:
		return onNode && needsAccess(j, connector.ParseAccess(place), false)
	default:
		return onNode && slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool {
			return namesService(o.Source.GetProperties(), services) || !connector.Published(o.Sink) && namesService(o.Sink.GetProperties(), services)
		})
	}
}

func publisherUses(j *internalv1.Job, resource string, services []string) bool {
	if kind, name := kindOf(resource); kind == accessKind {
		return needsAccess(j, connector.ParseAccess(name), true)
	}
	return slices.ContainsFunc(j.Sinks, func(k *internalv1.Sink) bool {
		return coordinator.Publishes(j, k) &&
			(j.Spec.GetCheckpoint().GetDirectory() == resource || namesService(coordinator.SpecOfSink(j, k).GetProperties(), services))
	})
}

// namesService reports whether the value of a property, or the host in that value, is one of the services.
func namesService(properties map[string]string, services []string) bool {
	if len(services) == 0 {
		return false
	}
	for _, value := range properties {
		if slices.Contains(services, value) {
			return true
		}
		if u, err := url.Parse(value); err == nil && strings.HasPrefix(u.Scheme, "http") && slices.Contains(services, u.Hostname()) {
			return true
		}
	}
	return false
}

// problemOf describes a failing resource for users.
func (s *Server) problemOf(r probe.Result) *holdfastv1.NodeProblem {
	if errors.Is(r.Err, syscall.EMFILE) || errors.Is(r.Err, syscall.ENFILE) {
		return &holdfastv1.NodeProblem{
			Resource: string(limitKind), Message: s.node.Name() + " has reached the limit of open files, so it can open no file or connection",
			Remedy: "raise the limit (LimitNOFILE in systemd), or close the clients that hold connections to it",
		}
	}
	kind, place := kindOf(r.Resource)
	p := &holdfastv1.NodeProblem{Resource: string(kind), Warning: !r.AtFault}
	what := ""
	switch kind {
	case diskKind:
		what = "write to its state directory " + s.cfg.StateDir
		p.Remedy = "free space on that disk, or repair it"
		p.Warning = false
	case serviceKind:
		what = "reach the server at " + place
		p.Remedy = "check that server, and the network between it and this node"
	case peerKind:
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) { what = "reach node " + view.NodeName(place) })
		p.Remedy = "check the network between the two nodes"
	case storageKind:
		what = "use the checkpoint directory " + place
		if hasJobs, isMount := s.mounts()[place]; isMount && !hasJobs {
			what = "use the directory " + place
		}
		p.Remedy = "check that storage, and this node's mount, network and credentials"
	case accessKind:
		a := connector.ParseAccess(place)
		what = fmt.Sprintf("%s for job %q", a.What, a.Job)
		p.Resource = string(serviceKind)
		p.Remedy = "check this node's secrets, and whether the server accepts this node's address"
		if a.Files {
			p.Resource = string(storageKind)
			p.Remedy = "check that storage, and this node's mount, permissions and credentials"
		}
	}
	p.Message = fmt.Sprintf("%s cannot %s (%v)", s.node.Name(), what, r.Err)
	if r.AtFault {
		p.Message += ", so other nodes do the work that needs it"
	}
	return p
}
