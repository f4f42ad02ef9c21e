package tlsfiles

import "crypto/tls"

// Server returns the configuration for accepting connections: TLS 1.3, with a client certificate required if a CA file is set.
// Sessions are never resumed, so each connection is checked against the current contents of the files.
func (s *Source) Server(protocols ...string) *tls.Config {
	c := s.server(protocols)
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.server(protocols), nil }
	return c
}

// WebServer is like Server, for HTTP. It also accepts TLS 1.2, the highest version that proxies such as Envoy speak to a backend by
// default, but only with forward secrecy and authenticated encryption.
func (s *Source) WebServer() *tls.Config {
	current := func(*tls.ClientHelloInfo) (*tls.Config, error) {
		c := s.server([]string{"h2", "http/1.1"})
		c.MinVersion, c.CipherSuites = tls.VersionTLS12, []uint16{
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
			tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
		}
		return c, nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true, GetConfigForClient: current}
}

func (s *Source) server(protocols []string) *tls.Config {
	m := s.Current()
	c := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: protocols, SessionTicketsDisabled: true, Certificates: []tls.Certificate{*m.Cert}}
	if m.Roots != nil {
		c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, m.Roots
		if s.files.Optional {
			c.ClientAuth = tls.VerifyClientCertIfGiven
		}
	}
	return c
}

// Client returns the configuration for one outgoing connection, based on the current content of the files.
func (s *Source) Client(serverName string, protocols ...string) *tls.Config {
	m := s.Current()
	c := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: protocols, ServerName: serverName, RootCAs: m.Roots}
	if m.Cert != nil {
		// Present the certificate even if the peer lists other CAs. The peer's refusal is then more informative than an error about
		// a missing certificate.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return m.Cert, nil }
	}
	return c
}
