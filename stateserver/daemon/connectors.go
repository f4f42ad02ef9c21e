package daemon

import (
	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/filesystem/filesink"
	"github.com/holdfast-io/holdfast/stateserver/connector/filesystem/filesource"
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
	"github.com/holdfast-io/holdfast/stateserver/connector/program"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// newConnectors returns a table of the built-in connectors and of any that a custom daemon adds.
func newConnectors(env *connector.Env, delivery *program.Sink, added ...connector.Entry) (*connector.Table, error) {
	own := []connector.Entry{
		{Name: "filesystem", Source: filesource.Connector{}, Sink: filesink.Sink{}},
		{Name: "kafka", Source: kafka.Source{}, Sink: kafka.NewSink()},
		{Name: "postgres", Source: pgsource.Connector{}, Sink: postgres.Sink{}},
		{Name: "program", Sink: delivery},
	}
	table := connector.NewTable(env)
	if err := table.Add(append(own, added...)...); err != nil {
		return nil, err
	}
	return table, nil
}

// connectorEnv returns the node's resources that connectors may use.
func (c Config) connectorEnv(storages *storage.Registry) (*connector.Env, error) {
	private := append([]string{
		c.DataDir, c.stateDir(), c.SecretsDir, c.Access.TokensFile, c.Access.AuditFile,
		c.TLS.Client.CertFile, c.TLS.Client.KeyFile, c.TLS.Client.CAFile, c.TLS.Peer.CertFile, c.TLS.Peer.KeyFile, c.TLS.Peer.CAFile,
	}, c.AllowedRoots...)
	roots, err := connector.ParseRoots(c.Connector.Roots(), private)
	if err != nil {
		return nil, err
	}
	return &connector.Env{
		Secrets: connector.Secrets{Directory: c.SecretsDir}, Roots: roots, Storages: storages, TempDir: c.stateDir(), AllowNoLogin: c.Connector.AllowNoLogin,
		Logins: &logins.Gate{},
	}, nil
}
