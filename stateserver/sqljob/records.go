package sqljob

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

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

// hasFormerEdition reports whether a plan, which may be nil, has a topic or files with the defaults of release 0.4.0.
func (s *stored) hasFormerEdition() bool {
	return s != nil && slices.ContainsFunc(s.plan.GetOperators(), func(o *planv1.Operator) bool {
		return hasForms(o) && connectorOf(o).GetEdition() == 0
	})
}

// dropRecordDetails removes the details about records on which no state depends. A derived schema is in a new plan only until it has
// been registered.
func dropRecordDetails(o *planv1.Operator) {
	if s := o.GetSource(); s != nil {
		s.Declaration = nil
	}
	if c := connectorOf(o); c != nil {
		c.Edition = 0
	}
	for _, name := range []string{"registry.schema", "registry.key-schema", "registry.auto-register"} {
		delete(o.GetGate().GetConnector().GetProperties(), name)
	}
}

// needsLaterRecords reports whether release 0.4.0 knows all fields of an operator, but not what they say about a topic's records.
func needsLaterRecords(o *planv1.Operator) bool {
	c := connectorOf(o)
	switch {
	case c.GetName() != logical.Kafka:
		return false
	case slices.Contains([]string{"csv", "raw", "connect-json"}, c.Properties["format"]) || c.Properties["date-order"] != "":
		return true
	case o.GetGate() != nil:
		return slices.ContainsFunc(o.GetGate().Results[0].Columns, func(c *planv1.Column) bool { return c.Metadata != "" || len(c.Field) > 0 })
	}
	return slices.ContainsFunc(o.GetSource().Relations[0].Columns, func(c *planv1.Column) bool {
		return !slices.Contains([]string{"", catalog.Timestamp, catalog.Offset, catalog.Partition}, c.Metadata)
	})
}
