package sqljob

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/filesystem/filesource"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// jobCatalog implements catalog.Catalog with the grants of one job.
type jobCatalog struct {
	table *connector.Table
	job   string
	// `opened` has the connections by the text of their properties.
	opened map[string]*pgcatalog.Database
	// `denied` is the refusal of a secret or a place. It is the answer to the call, whatever the planner makes of it.
	denied error
}

func (c *jobCatalog) authorize(ctx context.Context, properties map[string]string, places []connector.Place) error {
	c.denied = failure.Status(access.RequireNeeds(ctx, c.job, connector.Needs{Secrets: c.table.Env.Secrets.Named(properties), Places: places}))
	return c.denied
}

// Database implements catalog.Catalog.
func (c *jobCatalog) Database(ctx context.Context, properties map[string]string) (catalog.Database, error) {
	return c.open(ctx, properties, false)
}

// open connects to a database that the job may write or, unless `write` is set, read.
func (c *jobCatalog) open(ctx context.Context, properties map[string]string, write bool) (*pgcatalog.Database, error) {
	if err := c.authorizeDatabase(ctx, properties, write); err != nil {
		return nil, err
	}
	key := fmt.Sprintf("%q", properties)
	if db := c.opened[key]; db != nil {
		return db, nil
	}
	if c.opened == nil {
		c.opened = map[string]*pgcatalog.Database{}
	}
	if _, isCall := grpc.Method(ctx); isCall { // its user may just have repaired the login
		ctx = logins.With(ctx, logins.AtOnce)
	}
	db, err := pgcatalog.Open(ctx, properties, c.table.Env)
	if err == nil {
		c.opened[key] = db
	}
	return db, err
}

func (c *jobCatalog) authorizeDatabase(ctx context.Context, properties map[string]string, write bool) error {
	address, err := postgres.DatabaseOf(properties)
	if err != nil {
		return err
	}
	err = c.authorize(ctx, properties, []connector.Place{{URL: address.Place(), Write: true}})
	if err != nil && !write {
		err = c.authorize(ctx, properties, []connector.Place{{URL: address.Place()}})
	}
	return err
}

// placeOf returns the name of a database whose properties have been checked.
func placeOf(properties map[string]string) string {
	address, _ := postgres.DatabaseOf(properties)
	return address.Place()
}

// sameDatabase reports whether two logins are known to reach one database.
func (c *jobCatalog) sameDatabase(ctx context.Context, a, b map[string]string) bool {
	if placeOf(a) == placeOf(b) {
		return true
	}
	first, err := c.open(ctx, a, false)
	if err != nil {
		return false
	}
	second, err := c.open(ctx, b, false)
	return err == nil && first.Info().Identity == second.Info().Identity
}

// FileColumns implements catalog.Catalog.
func (c *jobCatalog) FileColumns(ctx context.Context, files *planv1.Connector) ([]*planv1.Column, error) {
	spec := connector.Spec{Connector: files.GetName(), Topics: files.GetTopics(), Properties: files.GetProperties()}
	places, err := c.table.CheckSource(spec)
	if err != nil {
		return nil, err
	}
	if err := c.authorize(ctx, spec.Properties, places); err != nil {
		return nil, err
	}
	spec = connector.ForSource(spec)
	return filesource.Columns(ctx, spec, c.table.Env)
}

// registryTimeout bounds the lookup of one schema while a script is planned.
const registryTimeout = 10 * time.Second

// Subject implements catalog.Registries.
func (c *jobCatalog) Subject(ctx context.Context, properties map[string]string, topic string, ofKeys bool) (catalog.Subject, error) {
	var login registry.Settings
	if err := settings.Pick(properties, &login); err != nil {
		return nil, err
	}
	err := c.authorize(ctx, properties, connector.RegistryPlaces(login.URL.String(), true))
	if err != nil {
		err = c.authorize(ctx, properties, connector.RegistryPlaces(login.URL.String(), false))
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	return messageformat.FindSubject(ctx, c.table.Env.Registry(), properties, topic, ofKeys)
}

func (c *jobCatalog) close() {
	for _, db := range c.opened {
		db.Close()
	}
}
