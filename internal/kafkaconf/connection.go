package kafkaconf

import (
	"context"
	"errors"
	"maps"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/version"
)

// Connection holds the connection settings from a client's properties. The setters write into the Connection, so the Connection
// must not be copied between [Connection.Setters] and [Table.Parse].
type Connection struct {
	servers   []string
	port      string // the default port of servers; if empty, each must name one
	clientID  string
	protocol  string // security.protocol
	login     login
	material  map[string]string // PEM, or the name of a PEM file, by property
	hostCheck string            // ssl.endpoint.identification.algorithm

	verify string // enable.ssl.certificate.verification
	family string // broker.address.family
	// `revoked` is the file that holds certificate revocation lists (ssl.crl.location).
	revoked string
	// These properties exist only in librdkafka: the key's password, a PKCS#12 store, and the store's password.
	keyPassword, store, storePassword string

	// RequestTimeout is how long a broker may take for an answer.
	RequestTimeout time.Duration
	// Token supplies the tokens for OAUTHBEARER, if the program provides its own tokens.
	Token func(context.Context) (Token, error)
	// Dial opens connections, below TLS. If Dial is nil, the client uses its own dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// ReadFile reads the files that properties name. If ReadFile is nil, properties must not name files.
	ReadFile func(name string) ([]byte, error)
}

// NewConnection returns a Connection with the default settings.
func NewConnection() Connection {
	return Connection{
		clientID: "holdfast", protocol: "PLAINTEXT", hostCheck: "https", material: map[string]string{}, RequestTimeout: 30 * time.Second,
		login: login{kerberos: kerberosLogin{service: "kafka"}},
	}
}

// Setters returns the setters for the connection properties that all librdkafka clients share. Java clients have most of these
// properties too.
func (c *Connection) Setters() map[string]Setter {
	setters := map[string]Setter{
		"bootstrap.servers": c.setServers,
		"client.id":         Text(&c.clientID),

		"security.protocol":                     OneOf(&c.protocol, "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"),
		"ssl.endpoint.identification.algorithm": c.setHostCheck,
	}
	maps.Copy(setters, c.login.setters())
	c.addMaterial(setters, "https.ca.location", "https.ca.pem")
	c.addMaterial(setters, "ssl.ca.location", "ssl.certificate.location", "ssl.key.location", "ssl.ca.pem", "ssl.certificate.pem", "ssl.key.pem")
	return setters
}

// JavaSetters returns the setters for properties that only Java clients have, or that mean something else in Java. For example, a
// Java key store is in PEM, whereas librdkafka's is in PKCS#12.
func (c *Connection) JavaSetters() map[string]Setter {
	pem := Only("PEM", "only PEM is supported; export the store with keytool and openssl")
	setters := map[string]Setter{
		"request.timeout.ms":  Milliseconds(&c.RequestTimeout),
		"ssl.truststore.type": pem,
		"ssl.keystore.type":   pem,
		"ssl.endpoint.identification.algorithm": func(value string) error {
			if value == "" { // Java's way to write none
				value = "none"
			}
			return c.setHostCheck(value)
		},
	}
	c.addMaterial(setters, "ssl.truststore.location", "ssl.keystore.location",
		"ssl.truststore.certificates", "ssl.keystore.certificate.chain", "ssl.keystore.key")
	return setters
}

// Servers returns the bootstrap brokers.
func (c *Connection) Servers() string { return strings.Join(c.servers, ",") }

func (c *Connection) setServers(value string) error {
	for _, server := range strings.Split(value, ",") {
		server = strings.TrimSpace(server)
		if _, after, ok := strings.Cut(server, "://"); ok {
			server = after // as librdkafka takes it
		}
		if server == "" {
			continue
		}
		if c.port != "" && !strings.Contains(server, ":") {
			server = net.JoinHostPort(server, c.port)
		}
		host, port, err := net.SplitHostPort(server)
		if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || host == "" || n == 0 {
			return errors.New("write host:port, separated by commas")
		}
		c.servers = append(c.servers, server)
	}
	if len(c.servers) == 0 {
		return errors.New("the list names no broker; write host:port, separated by commas")
	}
	return nil
}

// Options returns the client options for these settings. Files that the settings name are read once, during this call.
func (c *Connection) Options() ([]kgo.Opt, error) {
	security, err := c.security()
	if err != nil {
		return nil, err
	}
	return append(security,
		kgo.SeedBrokers(c.servers...),
		kgo.ClientID(c.clientID),
		kgo.SoftwareNameAndVersion("holdfast", version.Version),
		kgo.RequestTimeoutOverhead(c.RequestTimeout),
		kgo.DialTimeout(c.dialTimeout()),
		kgo.DisableClientMetrics(),
	), nil
}

func (c *Connection) dialTimeout() time.Duration { return min(c.RequestTimeout, 10*time.Second) }
