// Package authority issues the certificates of a cluster. There are two CAs, so that a client's certificate can never pass for a
// node's, or vice versa.
package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"
)

// The file names of the two CAs, without .crt and .key.
const (
	OfNodes   = "ca"
	OfClients = "client-ca"
)

// Validity is the default lifetime of a certificate.
const Validity = 365 * 24 * time.Hour

const (
	authorityValidity = 10 * Validity
	// skew is how far certificates are backdated, so that machines whose clocks are slightly behind accept them.
	skew = time.Hour
)

// Authority signs certificates.
type Authority struct {
	cert *x509.Certificate
	key  crypto.PrivateKey
}

// Create creates a CA, and writes NAME.crt and NAME.key into dir.
func Create(dir, name string) (*Authority, error) {
	title := map[string]string{OfNodes: "Holdfast nodes", OfClients: "Holdfast clients"}[name]
	self := &x509.Certificate{
		Subject: pkix.Name{CommonName: title + " " + rand.Text()[:8]}, IsCA: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if _, err := (&Authority{}).issue(filepath.Join(dir, name), self, authorityValidity); err != nil {
		return nil, err
	}
	return Open(dir, name)
}

// Open reads a CA that Create has written. The error matches fs.ErrNotExist if dir contains no such CA.
func Open(dir, name string) (*Authority, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"))
	if err != nil {
		return nil, fmt.Errorf("the CA %s cannot be read: %w", filepath.Join(dir, name+".crt"), err)
	}
	if !pair.Leaf.IsCA || time.Now().After(pair.Leaf.NotAfter) {
		return nil, fmt.Errorf("%s is not a CA certificate, or has expired", filepath.Join(dir, name+".crt"))
	}
	return &Authority{cert: pair.Leaf, key: pair.PrivateKey}, nil
}

// IssueNode writes FILE.crt and FILE.key, which a node uses on both of its ports. `hosts` lists the names under which clients reach
// the node. IssueNode returns the certificate's expiry time.
func (a *Authority) IssueNode(file, name string, hosts []string, validity time.Duration) (time.Time, error) {
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name + ".node.holdfast"},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range append([]string{"localhost", "127.0.0.1", "::1"}, hosts...) {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return a.issue(file, c, validity)
}

// IssueClient writes FILE.crt and FILE.key for a user, and returns the certificate's expiry time.
func (a *Authority) IssueClient(file, user string, groups []string, validity time.Duration) (time.Time, error) {
	return a.issue(file, &x509.Certificate{
		Subject:  pkix.Name{CommonName: user, Organization: groups},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, validity)
}

// issue signs c with a new key. If the Authority has no certificate yet, c is self-signed.
func (a *Authority) issue(file string, c *x509.Certificate, validity time.Duration) (expires time.Time, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return expires, err
	}
	now := time.Now()
	c.NotBefore, c.NotAfter, c.BasicConstraintsValid = now.Add(-skew), now.Add(validity), true
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = c, key
	}
	if c.NotAfter.After(parent.NotAfter) {
		c.NotAfter = parent.NotAfter
	}
	certDER, certErr := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), signer)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return expires, fmt.Errorf("the certificate of %q cannot be created: %w", c.Subject.CommonName, err)
	}
	if err := Replace(file+".key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600); err != nil {
		return expires, err
	}
	return c.NotAfter, Replace(file+".crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}), 0o644)
}
