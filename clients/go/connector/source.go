// Package connector provides a source and a sink for any connector that runs on the nodes, given the connector's name and
// properties. The nodes validate the name and properties when the job starts. A job that uses this source or sink takes a
// checkpoint every 10 seconds unless it sets an interval.
//
// The packages filesystem and postgres provide typed builders for the connectors that every node has. For Kafka, use the package
// kafka.
package connector

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/rowcodec"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// Properties configure a connector. They are stored with the job, so a secret must be a reference such as ${env:HOLDFAST_SECRET_NAME}.
type Properties = map[string]string

// `with` returns a copy of `properties` in which `property` is set to `value`.
func with(properties Properties, property, value string) Properties {
	all := Properties{}
	maps.Copy(all, properties)
	all[property] = value
	return all
}

// Source reads rows through a connector that runs on the nodes. Its methods return modified copies.
type Source struct {
	connector  string
	paths      []string
	properties Properties
}

// NewSource returns a source of the named connector. The connector defines what a path is, such as a URL or a table. Deserialize the
// records with holdfast.FromRow.
func NewSource(connector, path string, properties Properties) *Source {
	return &Source{connector, []string{path}, maps.Clone(properties)}
}

// WithPaths adds more paths.
func (s *Source) WithPaths(paths ...string) *Source {
	return &Source{s.connector, slices.Concat(s.paths, paths), s.properties}
}

// With sets a property.
func (s *Source) With(property, value string) *Source {
	return &Source{s.connector, s.paths, with(s.properties, property, value)}
}

// ForNodes returns the source description that is sent to the nodes. holdfast.FromSource calls it with the type of the stream.
func (s *Source) ForNodes(row reflect.Type) *simplev1.ConnectorSource {
	c := &simplev1.ConnectorSource{Connector: s.connector, Paths: s.paths, Properties: s.properties}
	columns := rowcodec.Columns(row)
	switch {
	case s.properties["columns"] != "" || columns == "":
	case s.properties["format"] == "csv":
		c.Properties = with(s.properties, "columns", columns)
	default:
		c.RowType = rowcodec.RowType(row)
	}
	return c
}

// Spec implements source.Source.
func (s *Source) Spec() (source.Spec, error) {
	return source.Spec{Connector: s.connector, Topics: s.paths, Properties: s.properties}, nil
}

// DiscoverSplits implements source.Source. It fails, because the nodes read the source.
func (s *Source) DiscoverSplits(context.Context, source.DiscoverOptions) ([]source.Split, error) {
	return nil, s.errOnNodes()
}

// Open implements source.Source. It fails, because the nodes read the source.
func (s *Source) Open(context.Context, source.OpenOptions) (source.Reader, error) {
	return nil, s.errOnNodes()
}

func (s *Source) errOnNodes() error {
	return fmt.Errorf("%w: only the nodes can read a source of the connector %s; pass it to holdfast.FromSource", source.ErrPermanent, s.connector)
}
