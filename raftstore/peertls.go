package raftstore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// nodeDomain is the suffix of the DNS name that identifies a node in its certificate: node n1 has n1.node.holdfast among its
// subject alternative names. Machines and clients have no reason to have such a name, so a client's certificate cannot pass for a
// node's.
const nodeDomain = ".node.holdfast"

// peerTLS secures the peer port with mutual TLS. A nil peerTLS means no TLS.
type peerTLS struct {
	files *tlsfiles.Source
}

// openPeerTLS reads the files, and checks that other nodes will accept this node's certificate.
func openPeerTLS(files tlsfiles.Files, name string, log *slog.Logger) (*peerTLS, error) {
	set := files.Cert.Name + files.Key.Name + files.CA.Name
	if set == "" {
		return nil, nil
	}
	if err := files.Incomplete(); err != nil {
		return nil, err
	}
	for _, f := range []struct{ file, other tlsfiles.File }{{files.Cert, files.CA}, {files.CA, files.Cert}} {
		if f.file.Name == "" {
			return nil, &tlsfiles.Missing{Setting: f.file.Setting, Because: fmt.Sprintf("%s is %s: nodes always show each other certificates", f.other.Setting, f.other.Name)}
		}
	}
	src, err := tlsfiles.Open(files, func(m *tlsfiles.Material) error { return checkOwn(files, m, name) }, log)
	if err != nil {
		return nil, err
	}
	return &peerTLS{src}, nil
}

// PeerTLS returns the TLS files of the peer port, or nil if that port has no TLS.
func (n *Node) PeerTLS() *tlsfiles.Source {
	if n.port.tls == nil {
		return nil
	}
	return n.port.tls.files
}

func checkOwn(files tlsfiles.Files, m *tlsfiles.Material, name string) error {
	if err := files.VerifiedBy(m, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth); err != nil {
		return err
	}
	if m.Cert.Leaf.VerifyHostname(name+nodeDomain) != nil {
		return files.Cert.Errorf("the certificate has the DNS names [%s] instead of %s, so it does not belong to the node %s", strings.Join(m.Cert.Leaf.DNSNames, ", "), name+nodeDomain, name)
	}
	return nil
}

// `accept` performs the TLS handshake of an incoming connection.
func (t *peerTLS) accept(ctx context.Context, raw net.Conn) (*tls.Conn, error) {
	cfg := t.files.Server()
	cfg.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		now := t.files.Server()
		now.GetConfigForClient, now.VerifyConnection = nil, mustBeNode
		return now, nil
	}
	conn := tls.Server(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return conn, nil
}

// `dial` performs the TLS handshake of an outgoing connection. The certificate is not compared with the address, because only the
// following frame says which node answers. The certificate must be a node certificate from the CA, and must then match the node
// that the frame names.
func (t *peerTLS) dial(ctx context.Context, raw net.Conn) (*tls.Conn, error) {
	cfg := t.files.Client("")
	roots := cfg.RootCAs
	cfg.InsecureSkipVerify = true // skips only the host name check; the next line verifies the rest
	cfg.VerifyConnection = func(s tls.ConnectionState) error {
		chain := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			chain.AddCert(c)
		}
		_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: chain, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return mustBeNode(s)
	}
	conn := tls.Client(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, tlsfiles.ExplainDial(err)
	}
	return conn, nil
}

// mustBeNode refuses certificates that do not belong to a node, before any frame is exchanged.
func mustBeNode(s tls.ConnectionState) error {
	c := s.PeerCertificates[0]
	if slices.ContainsFunc(c.DNSNames, func(n string) bool { return strings.HasSuffix(strings.ToLower(n), nodeDomain) }) {
		return nil
	}
	return fmt.Errorf("%w: it has the DNS names [%s], but a node's certificate must have NAME%s", ErrWrongCertificate, strings.Join(c.DNSNames, ", "), nodeDomain)
}

// certificateOf returns the certificate that the other end presented, or nil without TLS.
func certificateOf(conn net.Conn) *x509.Certificate {
	p, ok := conn.(*peerConn)
	if !ok {
		return nil
	}
	t, ok := p.Conn.(*tls.Conn)
	if !ok {
		return nil
	}
	return t.ConnectionState().PeerCertificates[0]
}

// `proves` checks a node's claimed name against the node's certificate, and against the name already known for the node's id.
// Otherwise one node could impersonate another.
func (i *identity) proves(c *x509.Certificate, id, name string) error {
	if c == nil {
		return nil
	}
	if c.VerifyHostname(name+nodeDomain) != nil {
		return fmt.Errorf("%w: it has the DNS names [%s], but was presented by the node %s, whose certificate must have %s", ErrWrongCertificate, strings.Join(c.DNSNames, ", "), name, name+nodeDomain)
	}
	if known := i.nameOf(id); known != "" && known != name {
		return fmt.Errorf("%w: it belongs to %s, but the node %s is known here as %s; a node cannot change its name", ErrWrongCertificate, name, id, known)
	}
	return nil
}

func (i *identity) nameOf(id string) string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.names[id]
}

// `plaintext` reports whether a handshake failed because a Holdfast node dialed without TLS.
func plaintext(err error) bool {
	var header tls.RecordHeaderError
	return errors.As(err, &header) && string(header.RecordHeader[:len(frameMagic)]) == frameMagic
}
