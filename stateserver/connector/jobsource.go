package connector

import (
	"context"
	"maps"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/migration"
)

// ForSource returns the specification that the connector of a source gets.
func ForSource(spec Spec) Spec {
	spec.Properties = migration.SourceProperties(spec.Connector, spec.Properties)
	return spec
}

// OpenSource returns the source of a specification that has passed [Table.CheckSource].
//
// A program may join a job whose source has migrated properties, which the program does not know. A source is opened before its job is
// submitted or assigned, so it calls `migrated` each time it looks for splits or opens a reader.
func (t *Table) OpenSource(ctx context.Context, spec Spec, migrated func() map[string]string) (source.Source, error) {
	k, err := find(t.Sources, spec.Connector)
	if err != nil {
		return nil, err
	}
	open := func(migrated map[string]string) (source.Source, error) {
		own := spec
		own.Properties = map[string]string{}
		maps.Copy(own.Properties, migrated)
		maps.Copy(own.Properties, spec.Properties)
		return k.Open(ctx, ForSource(own), t.Env)
	}
	src, err := open(nil)
	stateful, ok := src.(source.Stateful)
	if err != nil || !ok {
		return src, err
	}
	return jobSource{stateful, spec.Properties, func() (source.Source, error) { return open(migrated()) }}, nil
}

// jobSource is a source that reads with the migrated properties of its job.
type jobSource struct {
	source.Stateful
	// declared holds the properties as the program has set them.
	declared map[string]string
	current  func() (source.Source, error)
}

// Spec implements [source.Source]. The result has no migrated properties.
func (s jobSource) Spec() (source.Spec, error) {
	spec, err := s.Stateful.Spec()
	spec.Properties = s.declared
	return spec, err
}

// DiscoverSplits implements [source.Source].
func (s jobSource) DiscoverSplits(ctx context.Context, options source.DiscoverOptions) ([]source.Split, error) {
	src, err := s.current()
	if err != nil {
		return nil, err
	}
	return src.DiscoverSplits(ctx, options)
}

// Open implements [source.Source].
func (s jobSource) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	src, err := s.current()
	if err != nil {
		return nil, err
	}
	return src.Open(ctx, options)
}
