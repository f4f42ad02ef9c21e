package kafkaconf

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (c *Connection) setHostCheck(value string) error {
	if OneOf(&c.hostCheck, "https", "none")(value) != nil {
		return errors.New("it must be https or none")
	}
	return nil
}

// addMaterial adds properties with certificates and keys. Those whose names end with .location name a file, and the others contain
// the PEM text.
func (c *Connection) addMaterial(setters map[string]Setter, names ...string) {
	for _, name := range names {
		setters[name] = func(value string) error {
			if value != "" {
				c.material[name] = value
			}
			return nil
		}
	}
}

// `security` returns the options for TLS and SASL.
func (c *Connection) security() ([]kgo.Opt, error) {
	var opts []kgo.Opt
	var secure *tls.Config
	if strings.HasSuffix(c.protocol, "SSL") {
		var err error
		if secure, err = c.tls(); err != nil {
			return nil, err
		}
	}
	switch {
	case c.Dial != nil, c.family != "any" && c.family != "":
		opts = append(opts, kgo.Dialer(c.dialer(secure)))
	case secure != nil:
		opts = append(opts, kgo.DialTLSConfig(secure))
	}
	if strings.HasPrefix(c.protocol, "SASL_") {
		mechanism, err := c.sasl()
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.SASL(mechanism), kgo.WithHooks(loginHook{}))
	}
	return opts, nil
}

// `dialer` returns a function that connects with c.Dial, and only to addresses of the family in broker.address.family.
func (c *Connection) dialer(secure *tls.Config) func(context.Context, string, string) (net.Conn, error) {
	dial, network, timeout := c.Dial, "tcp", c.dialTimeout()
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	if version, limited := strings.CutPrefix(c.family, "v"); limited {
		network += version
	}
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err != nil || secure == nil {
			return conn, err
		}
		return handshake(ctx, conn, address, secure)
	}
}

// handshake secures a connection to a broker. It closes the connection if that fails.
func handshake(ctx context.Context, conn net.Conn, address string, config *tls.Config) (net.Conn, error) {
	config = config.Clone()
	config.ServerName, _, _ = net.SplitHostPort(address) // the dial has accepted the address
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // the handshake's error is the cause
		return nil, err
	}
	return secured, nil
}

func (c *Connection) tls() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if config.RootCAs, err = c.authorities("ssl.ca.pem", "ssl.truststore.certificates", "ssl.ca.location", "ssl.truststore.location"); err != nil {
		return nil, err
	}
	cert, certName, err := c.first("ssl.certificate.pem", "ssl.keystore.certificate.chain", "ssl.certificate.location", "ssl.keystore.location")
	if err != nil {
		return nil, err
	}
	key, keyName, err := c.first("ssl.key.pem", "ssl.keystore.key", "ssl.key.location", "ssl.keystore.location")
	if err != nil {
		return nil, err
	}
	if key != nil && c.keyPassword != "" {
		if key, err = decrypted(key, c.keyPassword); err != nil {
			return nil, err
		}
	}
	switch {
	case c.store != "":
		pair, err := c.fromStore()
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	case cert == nil && key != nil:
		return nil, fmt.Errorf("%s needs a certificate: ssl.certificate.location is missing", keyName)
	case cert != nil && key == nil:
		return nil, fmt.Errorf("%s needs a key: ssl.key.location is missing", certName)
	case cert != nil:
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("%s and %s must be a PEM certificate and its key, without a passphrase", certName, keyName)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	switch {
	case c.verify == "false":
		config.InsecureSkipVerify = true
	case c.hostCheck == "none":
		anyName(config)
	}
	if c.revoked != "" && c.verify != "false" {
		return config, c.refuseRevoked(config)
	}
	return config, nil
}

// `authorities` returns the CA certificates from the given properties, or nil to use the system's.
func (c *Connection) authorities(names ...string) (pool *x509.CertPool, err error) {
	for _, name := range names {
		pem, _, err := c.first(name)
		if err != nil {
			return nil, err
		}
		if pem == nil {
			continue
		}
		if pool == nil {
			pool = x509.NewCertPool()
		}
		if !pool.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate in PEM", name)
		}
	}
	return pool, nil
}

// anyName makes the configuration verify the chain of a broker's certificate, but not the broker's host name.
func anyName(c *tls.Config) {
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		opts := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(opts)
		return err
	}
}

// `first` finds the first of the named properties that is set, and returns that property's value, or the content of the file that
// the value names. Errors never contain that content.
func (c *Connection) first(names ...string) (pem []byte, name string, err error) {
	for _, name := range names {
		value, ok := c.material[name]
		switch {
		case !ok:
			continue
		case !strings.HasSuffix(name, ".location"):
			return []byte(value), name, nil
		case c.ReadFile == nil:
			return nil, name, fmt.Errorf("%s names a file, but files cannot be read for this client; write the PEM itself, as in ssl.truststore.certificates = ${file:PATH}", name)
		}
		raw, err := c.ReadFile(value)
		if err != nil {
			return nil, name, fmt.Errorf("%s: %w", name, err)
		}
		return raw, name, nil
	}
	return nil, "", nil
}
