package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Login holds the properties with which the source and the sink reach a database.
type Login struct {
	URL         string `key:"url" required:"true" doc:"The database, as postgres://user@host:5432/database. It may end in ?sslmode=MODE, and must not contain a password."`
	User        string `key:"username" doc:"The user. It overrides the user in the URL."`
	Password    string `key:"password" doc:"A reference to a secret of the nodes: ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}."`
	SSLMode     string `key:"sslmode" choices:"disable,require,verify-ca,verify-full" doc:"require encrypts, and verifies the server only if ssl.ca.pem is set. verify-ca verifies its certificate, but not its host name. The default is verify-full, or disable for a loopback address."`
	CA          string `key:"ssl.ca.pem" doc:"The CA certificates to trust instead of the system's, as PEM or a reference to a secret."`
	Certificate string `key:"ssl.certificate.pem" doc:"A client certificate, as PEM or a reference to a secret."`
	PrivateKey  string `key:"ssl.key.pem" doc:"A reference to the secret that has the client certificate's key."`
}

const connectTimeout = 10 * time.Second

// Database is a validated [Login].
type Database struct {
	login                         Login
	host, database, user, sslMode string
	port                          uint16
}

// Parse validates the properties. Its errors do not quote the URL, which might contain a password.
func (s Login) Parse() (a Database, _ error) {
	plain := func(secret string) bool { return secret != "" && !connector.IsReference(secret) }
	if plain(s.Password) || plain(s.PrivateKey) {
		return a, errors.New("password and ssl.key.pem are stored with the job, so they must refer to a secret of the nodes: ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}")
	}
	u, err := url.Parse(strings.TrimPrefix(strings.TrimSpace(s.URL), "jdbc:"))
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" || u.Hostname() == "" || strings.ContainsAny(u.Host, ",/") || len(u.Path) < 2 || u.Fragment != "" {
		return a, errors.New("url must have the form postgres://user@host:5432/database, with one host")
	}
	query, err := url.ParseQuery(u.RawQuery)
	if _, has := u.User.Password(); has || query.Has("password") {
		return a, errors.New("url must not contain a password; set the property password to ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}")
	}
	a = Database{login: s, host: strings.ToLower(u.Hostname()), database: u.Path[1:], user: cmp.Or(s.User, u.User.Username())}
	a.sslMode = cmp.Or(s.SSLMode, query.Get("sslmode"))
	if a.sslMode == "" && s.CA+s.Certificate == "" && (a.host == "localhost" || net.ParseIP(a.host).IsLoopback()) {
		a.sslMode = "disable"
	}
	query.Del("sslmode")
	if err != nil || len(query) > 0 || !slices.Contains([]string{"", "disable", "require", "verify-ca", "verify-full"}, a.sslMode) {
		return a, errors.New("url may have only the parameter sslmode, with the value disable, require, verify-ca or verify-full")
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), "5432"), 10, 16)
	a.port = uint16(port)
	switch {
	case err != nil:
		return a, errors.New("the port in url must be below 65536")
	case a.sslMode == "verify-ca" && s.CA == "":
		return a, errors.New("sslmode verify-ca needs ssl.ca.pem, because anyone can get a certificate from the system's CAs")
	case a.user == "":
		return a, errors.New("the connector needs a user: write postgres://user@host:5432/database, or set the property username")
	case strings.Contains(a.user+a.database, "${"):
		return a, errors.New("the user and the database cannot be secrets, because the server's messages quote them")
	case strings.ContainsRune(a.user+a.database, 0):
		return a, errors.New("the user and the database must not contain the character U+0000")
	}
	return a, nil
}

// User returns the name of the user who logs in.
func (a Database) User() string { return a.user }

// Place returns the name of the database as it appears in grants and messages.
func (a Database) Place() string {
	return "postgres://" + net.JoinHostPort(a.host, fmt.Sprint(a.port)) + "/" + url.PathEscape(a.database)
}

// The constant `neutral` is a connection string that overrides every setting that pgx would otherwise take from the node's PG*
// variables and home directory.
const neutral = "host=none port=5432 user=none dbname=none password=none passfile='' sslmode=disable sslcert='' sslkey='' sslrootcert='' sslpassword='' " +
	"sslcertmode=allow sslnegotiation=postgres connect_timeout=0 target_session_attrs=read-write channel_binding=prefer require_auth='' " +
	"min_protocol_version=3.0 max_protocol_version=3.0"

// Config returns the settings of a connection, with the current values of the secrets.
func (a Database) Config(env *connector.Env) (*pgconn.Config, error) {
	secrets, err := env.Secrets.Resolve(map[string]string{
		"password": a.login.Password, "ssl.ca.pem": a.login.CA, "ssl.certificate.pem": a.login.Certificate, "ssl.key.pem": a.login.PrivateKey,
	})
	if err != nil {
		return nil, publish.Problemf("%v", err)
	}
	pc, err := pgconn.ParseConfig(neutral)
	if err != nil {
		return nil, publish.Problemf("the node's environment has a PG variable that is not valid; unset PGSERVICE")
	}
	pc.Host, pc.Port, pc.Database, pc.User, pc.Password = a.host, a.port, a.database, a.user, secrets["password"]
	pc.RuntimeParams = map[string]string{"application_name": "holdfast", "client_encoding": "UTF8"}
	pc.ConnectTimeout, pc.Fallbacks, pc.MaxProtocolMessageBodyLen = connectTimeout, nil, 4*rows.MaxRecord
	pc.DialFunc, pc.LookupFunc = env.Watched(a.login.URL, env.Dial), a.watchedLookup(env, pc.LookupFunc)
	if pc.TLSConfig, err = tlsConfig(a, secrets); err != nil {
		return nil, err
	}
	pc.RequireAuth = "password,md5,scram-sha-256"
	if env.AllowNoLogin {
		pc.RequireAuth += ",none"
	}
	return pc, nil
}

// watchedLookup returns a lookup whose failures and delays count like those of a dial.
func (a Database) watchedLookup(env *connector.Env, lookup pgconn.LookupFunc) pgconn.LookupFunc {
	return func(ctx context.Context, host string) ([]string, error) {
		server := connector.Stall{Address: net.JoinHostPort(host, fmt.Sprint(a.port)), Service: a.login.URL}
		defer env.Waiting(server)()
		addresses, err := lookup(ctx, host)
		if err != nil && !errors.Is(err, context.Canceled) {
			env.Unreachable(server)
		}
		return addresses, err
	}
}

func tlsConfig(a Database, secrets map[string]string) (*tls.Config, error) {
	if a.sslMode == "disable" {
		return nil, nil
	}
	ca := secrets["ssl.ca.pem"]
	c := &tls.Config{ServerName: a.host, InsecureSkipVerify: a.sslMode == "require" && ca == ""}
	if ca != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM([]byte(ca)) {
			return nil, publish.Problemf("ssl.ca.pem has no certificate in PEM format")
		}
	}
	if a.sslMode == "verify-ca" {
		if ca == "" {
			return nil, publish.Problemf("sslmode verify-ca needs a certificate in ssl.ca.pem, but its secret is empty")
		}
		c.InsecureSkipVerify = true
		c.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, c.RootCAs) }
	}
	if cert, key := secrets["ssl.certificate.pem"], secrets["ssl.key.pem"]; cert+key != "" {
		pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
		if err != nil {
			return nil, publish.Problemf("ssl.certificate.pem and ssl.key.pem: %v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// verifyChain checks that one of the given CAs has signed a server's certificate, for any host name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] { // TLS refuses a server without a certificate
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

// DatabaseOf validates the [Login] among the properties of a source or a sink.
func DatabaseOf(properties map[string]string) (Database, error) {
	var login Login
	if err := settings.Pick(properties, &login); err != nil {
		return Database{}, err
	}
	return login.Parse()
}

// Connect logs in with the current values of the secrets. `configure` may change the result of [Database.Config] first. If the server
// has just refused the same login, Connect returns that error without trying.
func (a Database) Connect(ctx context.Context, env *connector.Env, configure func(*pgconn.Config)) (*pgconn.PgConn, error) {
	config, err := a.Config(env)
	if err != nil {
		return nil, err
	}
	configure(config)
	end, err := env.Logins.Begin(ctx, loginKey(config))
	if err != nil {
		return nil, err
	}
	pg, err := pgconn.ConnectConfig(ctx, config)
	end(err, refusesLogin(err))
	return pg, err
}

// loginKey identifies everything by which a server may accept or refuse a connection.
func loginKey(c *pgconn.Config) logins.Key {
	parts := []string{c.Host, fmt.Sprint(c.Port), c.Database, c.User, c.Password}
	if c.TLSConfig != nil {
		parts = append(parts, "tls")
		for _, certificate := range c.TLSConfig.Certificates {
			parts = append(parts, string(certificate.Certificate[0]))
		}
	}
	return logins.KeyOf(parts...)
}
