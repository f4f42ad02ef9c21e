package grpctls

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// The variables that say how a client's connections are secured.
const (
	CAVariable         = "HOLDFAST_TLS_CA_FILE"
	CertVariable       = "HOLDFAST_TLS_CERT_FILE"
	KeyVariable        = "HOLDFAST_TLS_KEY_FILE"
	ServerNameVariable = "HOLDFAST_TLS_SERVER_NAME"
)

// Settings say how a client's connections are secured. If all fields are empty, TLS is off.
type Settings struct {
	// Files names the TLS files. Setting the CA turns TLS on. The certificate and the key are for nodes that require one.
	Files tlsfiles.Files
	// ServerName is the name that the nodes' certificates must have, instead of the dialed host. ServerNameSetting names the
	// setting that supplied ServerName.
	ServerName, ServerNameSetting string
	// Token is presented with or without TLS. Environment and Override omit the token, because their results are printed.
	Token Token
}

// FromEnvironment returns the TLS settings of a process.
func FromEnvironment(getenv func(string) string) Settings {
	file := func(name string) tlsfiles.File { return tlsfiles.File{Setting: name, Name: getenv(name)} }
	return Settings{
		Files:      tlsfiles.Files{CA: file(CAVariable), Cert: file(CertVariable), Key: file(KeyVariable)},
		ServerName: getenv(ServerNameVariable), ServerNameSetting: ServerNameVariable,
	}
}

// On reports whether connections are to be secured.
func (s Settings) On() bool { return s.Files.CA.Name != "" }

// Environment returns the variables that make another process use the same settings.
func (s Settings) Environment() []string {
	var out []string
	for _, v := range [][2]string{
		{CAVariable, s.Files.CA.Name}, {CertVariable, s.Files.Cert.Name}, {KeyVariable, s.Files.Key.Name}, {ServerNameVariable, s.ServerName},
	} {
		if v[1] != "" {
			out = append(out, v[0]+"="+v[1])
		}
	}
	return out
}

// Override returns environment variables that make a process use exactly these settings, regardless of inherited variables. Unset
// settings are included as empty variables.
func (s Settings) Override() []string {
	return []string{
		CAVariable + "=" + s.Files.CA.Name, CertVariable + "=" + s.Files.Cert.Name, KeyVariable + "=" + s.Files.Key.Name,
		ServerNameVariable + "=" + s.ServerName,
	}
}

// check returns an error if a setting would have no effect, so that a client that expects TLS never runs without TLS.
func (s Settings) check() error {
	if m := s.Files.Incomplete(); m != nil {
		return m
	}
	if s.On() {
		return nil
	}
	if f := s.Files.Cert; f.Name != "" {
		return &tlsfiles.Missing{Setting: s.Files.CA.Setting, Because: fmt.Sprintf("%s is %s, which needs TLS: also set the CA certificate of the nodes", f.Setting, f.Name)}
	}
	if s.ServerName != "" {
		return &tlsfiles.Missing{Setting: s.Files.CA.Setting, Because: fmt.Sprintf("%s is %s, which needs TLS: also set the CA certificate of the nodes", s.ServerNameSetting, s.ServerName)}
	}
	return nil
}

// Client secures a client's connections. The zero value uses no TLS.
type Client struct {
	files      *tlsfiles.Source
	serverName string
	bearer     *Bearer
}

// Open reads the TLS files. If a file cannot be used, the error names the file and the setting that refers to the file.
func (s Settings) Open() (*Client, error) {
	bearer, err := s.Token.Open()
	if err = cmp.Or(s.check(), err); err != nil || !s.On() {
		return &Client{bearer: bearer}, err
	}
	files, err := tlsfiles.Open(s.Files, nil, nil)
	if err != nil {
		return nil, err
	}
	return &Client{files: files, serverName: s.ServerName, bearer: bearer}, nil
}

// Expiries returns when the client's certificate and CA expire.
func (c *Client) Expiries() []tlsfiles.Expiry {
	if c == nil || c.files == nil {
		return nil
	}
	return c.files.Expiries()
}

// Bearer returns the Bearer that presents the token of the settings.
func (c *Client) Bearer() *Bearer {
	if c == nil {
		return nil
	}
	return c.bearer
}

// Credentials returns the credentials for one connection to an address.
func (c *Client) Credentials() *Credentials {
	if c == nil || c.files == nil {
		return &Credentials{TransportCredentials: insecure.NewCredentials()}
	}
	info := insecure.NewCredentials().Info()
	info.SecurityProtocol = "tls"
	return &Credentials{TransportCredentials: insecure.NewCredentials(), client: c, info: &info, refusal: &atomic.Pointer[error]{}}
}

// For returns the credentials for one connection to an address. A Unix socket (unix:PATH) needs no TLS, and has no host name to
// verify. If a server name is set, however, TLS is used on Unix sockets too, because nodes of the first release require TLS there.
func (c *Client) For(address string) *Credentials {
	if c != nil && c.serverName == "" && strings.HasPrefix(address, "unix:") {
		return (&Client{}).Credentials()
	}
	return c.Credentials()
}

// Credentials implement credentials.TransportCredentials, and remember why a handshake failed, because gRPC keeps only the text of
// the error.
type Credentials struct {
	credentials.TransportCredentials
	client  *Client
	info    *credentials.ProtocolInfo
	refusal *atomic.Pointer[error]
}

// Refusal returns the reason why the latest handshake failed, or nil if that handshake succeeded.
func (c *Credentials) Refusal() error {
	if c.refusal == nil {
		return nil
	}
	if err := c.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// ClientHandshake implements credentials.TransportCredentials. Each connection uses the current content of the files.
func (c *Credentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if c.client == nil {
		return c.TransportCredentials.ClientHandshake(ctx, authority, raw)
	}
	if c.client.serverName != "" {
		authority = c.client.serverName // gRPC verifies the certificate against this name
	}
	now := credentials.NewTLS(c.client.files.Client("", protocol))
	conn, auth, err := now.ClientHandshake(ctx, authority, raw)
	if err != nil {
		if ctx.Err() == nil {
			err = tlsfiles.ExplainDial(err)
			c.refusal.Store(&err)
		}
		return nil, nil, err
	}
	c.refusal.Store(nil)
	return &explainedConn{Conn: conn, refusal: c.refusal}, auth, nil
}

// Info implements credentials.TransportCredentials.
func (c *Credentials) Info() credentials.ProtocolInfo {
	if c.info != nil {
		return *c.info
	}
	return c.TransportCredentials.Info()
}

// Clone implements credentials.TransportCredentials. Clones share the last refusal.
func (c *Credentials) Clone() credentials.TransportCredentials {
	clone := *c
	return &clone
}

// explainedConn turns TLS alerts into readable errors. In TLS 1.3, a node rejects a certificate only after the client's handshake
// has completed.
type explainedConn struct {
	net.Conn
	refusal *atomic.Pointer[error]
}

// Read implements net.Conn.
func (c *explainedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil && tlsfiles.IsAlert(err) {
		err = tlsfiles.ExplainDial(err)
		refusal := err
		c.refusal.Store(&refusal)
	}
	return n, err
}
