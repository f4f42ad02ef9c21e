package connector

import (
	"context"
	"maps"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/coordinator/defaults"
)

// expanded returns the specification that a connector gets: without the name of an edition, and with that edition's defaults.
func expanded(side defaults.Side, spec Spec) (_ Spec, err error) {
	spec.Properties, err = defaults.Expand(side, spec.Connector, spec.Properties)
	return spec, err
}

// ForSource returns the specification that the connector of a source gets. It fails if the source names an unknown edition.
func ForSource(spec Spec) (Spec, error) { return expanded(defaults.Source, spec) }

// OpenSource returns the source of a specification that has passed [Table.CheckSource].
//
// A source is opened before its job is submitted or assigned, so the edition of its defaults is not known yet. The source
// therefore calls `edition` each time it looks for splits or opens a reader. An empty result leaves the choice to the specification.
func (t *Table) OpenSource(ctx context.Context, spec Spec, edition func() string) (source.Source, error) {
	k, err := find(t.Sources, spec.Connector)
	if err != nil {
		return nil, err
	}
	open := func(edition string) (source.Source, error) {
		own := spec
		own.Properties = maps.Clone(spec.Properties)
		if edition != "" {
			delete(own.Properties, defaults.Property)
			own.Properties = defaults.With(own.Properties, edition)
		}
		own, err := ForSource(own)
		if err != nil {
			return nil, err
		}
		return k.Open(ctx, own, t.Env)
	}
	src, err := open("")
	stateful, ok := src.(source.Stateful)
	if err != nil || !ok {
		return src, err
	}
	return jobSource{stateful, spec.Properties, func() (source.Source, error) { return open(edition()) }}, nil
}

// jobSource is a source that reads with the defaults of its job.
type jobSource struct {
	source.Stateful
	// declared holds the properties as the program has set them.
	declared map[string]string
	current  func() (source.Source, error)
}

// Spec implements [source.Source]. The result has no defaults, so it is the same with every edition.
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
