package acceptance

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// services does what CoreDNS and kube-proxy do, by the endpoints that the control plane keeps.
type services struct {
	api *controlPlane
	// proxied are the addresses of services that are listened at.
	proxied map[string]bool

	mu sync.Mutex
	// names have a dot at their end; backends are by the address and port of their service.
	names, backends map[string][]string
	// chosen is the last backend, by client and service.
	chosen map[string]string
}

var startServices = sync.OnceValues(func() (*services, error) {
	api, err := startControlPlane()
	if err != nil {
		return nil, err
	}
	conn, err := net.ListenPacket("udp", gateway+":53")
	if err != nil {
		return nil, err
	}
	s := &services{api: api, proxied: map[string]bool{}, chosen: map[string]string{}}
	go s.serveNames(conn)
	go func() {
		for range time.Tick(time.Second) {
			_ = s.refresh() // the next round tries again
		}
	}()
	return s, nil
})

func (s *services) refresh() error {
	var list corev1.ServiceList
	var endpoints discoveryv1.EndpointSliceList
	if err := errors.Join(s.api.call(http.MethodGet, "/api/v1/services", nil, &list), s.api.call(http.MethodGet, "/apis/discovery.k8s.io/v1/endpointslices", nil, &endpoints)); err != nil {
		return err
	}
	names, backends := map[string][]string{}, map[string][]string{}
	for _, service := range list.Items {
		name, ip := fmt.Sprintf("%s.%s.svc.cluster.local.", service.Name, service.Namespace), service.Spec.ClusterIP
		if ip != corev1.ClusterIPNone {
			names[name] = []string{ip}
			if err := s.proxy(service); err != nil {
				return err
			}
		}
		for _, slice := range endpoints.Items {
			if slice.Namespace == service.Namespace && slice.Labels[discoveryv1.LabelServiceName] == service.Name {
				addEndpoints(service, slice, name, names, backends)
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names, s.backends = names, backends
	return nil
}

func addEndpoints(service corev1.Service, slice discoveryv1.EndpointSlice, name string, names, backends map[string][]string) {
	for _, e := range slice.Endpoints {
		if !*e.Conditions.Ready {
			continue
		}
		if service.Spec.ClusterIP == corev1.ClusterIPNone {
			names[name] = append(names[name], e.Addresses...)
			if e.Hostname != nil {
				names[*e.Hostname+"."+name] = e.Addresses
			}
		}
		for _, port := range service.Spec.Ports {
			for _, target := range slice.Ports {
				if front := fmt.Sprint(service.Spec.ClusterIP, ":", port.Port); *target.Name == port.Name {
					backends[front] = append(backends[front], fmt.Sprint(e.Addresses[0], ":", *target.Port))
				}
			}
		}
	}
}

// proxy listens at the address of a service.
func (s *services) proxy(service corev1.Service) error {
	for _, port := range service.Spec.Ports {
		front := fmt.Sprint(service.Spec.ClusterIP, ":", port.Port)
		if s.proxied[front] {
			continue
		}
		if _, err := try("ip", "address", "replace", service.Spec.ClusterIP+"/32", "dev", bridge); err != nil {
			return err
		}
		listener, err := net.Listen("tcp", front)
		if err != nil {
			return err
		}
		s.proxied[front] = true
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				go s.forward(conn, front, service.Spec.SessionAffinity)
			}
		}()
	}
	return nil
}

// choose is any backend of a service, or the one that the client had before if that is asked for. It is empty if there is none.
func (s *services) choose(client net.Conn, front string, affinity corev1.ServiceAffinity) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	backends, key := s.backends[front], client.RemoteAddr().(*net.TCPAddr).IP.String()+" "+front
	if len(backends) == 0 {
		return ""
	}
	if affinity != corev1.ServiceAffinityClientIP || !slices.Contains(backends, s.chosen[key]) {
		s.chosen[key] = backends[rand.N(len(backends))]
	}
	return s.chosen[key]
}

func (s *services) forward(client net.Conn, front string, affinity corev1.ServiceAffinity) {
	defer client.Close()
	server, err := net.DialTimeout("tcp", s.choose(client, front, affinity), 10*time.Second)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client) // until either side ends
	}()
	_, _ = io.Copy(client, server)
}

// resolve returns an address of a name, as a pod gets it.
func (s *services) resolve(name string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.names[name]
}

func (s *services) serveNames(conn net.PacketConn) {
	question := make([]byte, 1500)
	for n, from, err := conn.ReadFrom(question); err == nil; n, from, err = conn.ReadFrom(question) {
		var m dnsmessage.Message
		if m.Unpack(question[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		q := m.Questions[0]
		m.Header, m.Additionals = dnsmessage.Header{ID: m.ID, Response: true, Authoritative: true, RecursionAvailable: true}, nil
		addresses := s.resolve(q.Name.String())
		if addresses == nil {
			m.RCode = dnsmessage.RCodeNameError
		}
		for _, a := range addresses {
			if q.Type == dnsmessage.TypeA {
				header := dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class, TTL: 5}
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: netip.MustParseAddr(a).As4()}})
			}
		}
		if answer, err := m.Pack(); err == nil {
			_, _ = conn.WriteTo(answer, from) // it is asked again
		}
	}
}
