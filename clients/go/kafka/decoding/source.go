// Package decoding reads a Kafka topic in a format, and decodes its records in the program.
//
// [kafka.Source.WithFormat] gives the same rows, but leaves the work to the nodes. With this package, the records bypass the nodes,
// so the nodes need no access to the topic or the Schema Registry. The drawback is that the program links the libraries of all
// formats.
package decoding

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
)

// registryTimeout bounds one request to a registry.
const registryTimeout = 30 * time.Second

type rowSource struct {
	*kafka.Source
	format *messageformat.Source
	env    registry.Env
	err    error // for Spec to report
}

// Option changes how a source reaches its Schema Registry.
type Option func(*rowSource)

// WithHTTPClient sets the client for requests to the registry.
func WithHTTPClient(c *http.Client) Option { return func(s *rowSource) { s.env.HTTP = c } }

// WithSecrets sets the function that replaces the references to secrets in properties. That function is called for each request to
// the registry. By default, ${env:NAME} refers to one of the program's environment variables and ${file:PATH} to a file on the
// program's machine.
func WithSecrets(resolve func(properties map[string]string) (map[string]string, error)) Option {
	return func(s *rowSource) { s.env.Resolve = resolve }
}

// NewSource returns a source that decodes the records of src to rows. Deserialize them with holdfast.FromRow.
func NewSource(src *kafka.Source, f format.Format, options ...Option) source.Source {
	client := &http.Client{Transport: http.DefaultTransport, Timeout: registryTimeout}
	s := rowSource{Source: src, env: registry.Env{HTTP: client, Resolve: localSecrets}}
	for _, set := range options {
		set(&s)
	}
	if src.ForNodes() != nil {
		s.err = errors.New("decoding.NewSource decodes records in the program, so its source must use neither OnNodes nor WithFormat")
	} else {
		s.format, s.err = messageformat.ForSource(f)
		if s.err == nil {
			_, s.err = s.env.Resolve(f)
		}
	}
	return s
}

// Spec implements source.Source.
func (s rowSource) Spec() (source.Spec, error) {
	if s.err != nil {
		return source.Spec{}, fmt.Errorf("%w: %w", source.ErrPermanent, s.err)
	}
	spec, err := s.Source.Spec()
	if err == nil {
		spec.Properties["format"] = s.format.Format
	}
	return spec, err
}

// HasTimeColumn reports whether the format reads event time from a column. If so, the job uses event time.
func (s rowSource) HasTimeColumn() bool { return s.err == nil && s.format.EventTime != "" }

// AsTable returns the source configured as the table of a join. It overrides the embedded source's AsTable, which would drop the
// format.
func (s rowSource) AsTable() source.Source {
	s.Source = s.Source.AsTable().(*kafka.Source)
	return s
}

// ForCheckpoints returns the source with the defaults of a job with checkpoints, and keeps the format.
func (s rowSource) ForCheckpoints() source.Source {
	s.Source = s.Source.ForCheckpoints().(*kafka.Source)
	return s
}

// Open implements source.Source.
func (s rowSource) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	if s.err != nil {
		return nil, s.err
	}
	r, err := s.Source.Open(ctx, options)
	if err != nil {
		return nil, err
	}
	decoder := s.format.NewDecoder(s.env)
	decoder.NoticeWith(options.Notice)
	return &reader{kafkaReader: r.(kafkaReader), decoder: decoder, splits: slices.Clone(options.Splits), log: options.Logger, memory: budget.NewBuffer(ctx)}, nil
}
