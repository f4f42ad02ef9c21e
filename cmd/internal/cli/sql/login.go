package sql

import (
	"net/url"
	"os"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// These variables take the login of --database to a private node.
const passwordVariable, authorityVariable = "HOLDFAST_SECRET_SQL_PASSWORD", "HOLDFAST_SECRET_SQL_CA"

// login returns the connector's properties for --database.
func (c *command) login() (map[string]string, error) {
	if c.database == "" {
		return nil, nil
	}
	u, err := url.Parse(c.database)
	if err != nil || u.Host == "" {
		return nil, exit.Errorf(exit.Usage, "--database must have the form postgres://user@host:5432/database")
	}
	properties := map[string]string{}
	query := u.Query()
	if file := query.Get("sslrootcert"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "sslrootcert: %w", err)
		}
		if properties["ssl.ca.pem"], err = c.pass(authorityVariable, string(pem)); err != nil {
			return nil, err
		}
		query.Del("sslrootcert")
	}
	switch _, hasPassword := u.User.Password(); {
	case c.password != "":
		properties["password"] = c.password
	case c.local:
		found, err := pgconn.ParseConfig(c.database) // reads PGUSER, PGPASSWORD and .pgpass as psql does
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "--database: %w", err)
		}
		u.User = url.User(found.User)
		query.Del("password")
		if properties["password"], err = c.pass(passwordVariable, found.Password); err != nil {
			return nil, err
		}
	case hasPassword:
		return nil, exit.Errorf(exit.Usage, "a cluster stores the job, so --database must not contain a password; refer to a secret of the nodes "+
			"with --password '${env:HOLDFAST_SECRET_NAME}' or '${file:NAME}'")
	}
	u.RawQuery = query.Encode()
	properties["url"] = u.String()
	return properties, nil
}

// pass returns the value of a property. A private node gets it from a variable, which it inherits from this process.
func (c *command) pass(variable, text string) (string, error) {
	if !c.local {
		return text, nil
	}
	return "${env:" + variable + "}", os.Setenv(variable, text)
}
