package postgres

import (
	"context"
	"reflect"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/connector"
	"github.com/holdfast-io/holdfast/clients/go/source"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// Source reads tables, and then follows their changes. Its methods return changed copies.
type Source struct{ from connector.Source }

// NewSource returns a source of the changes of one or more tables, which begins with their present rows. The URL is as for [NewSink].
// Deserialize the records with holdfast.FromRow[holdfast.Change[T]].
func NewSource(url, table string, more ...string) *Source {
	return &Source{*connector.NewSource("postgres", table, connector.Properties{"url": url}).WithPaths(more...)}
}

// With sets any property, such as "on-truncate".
func (s *Source) With(property, value string) *Source { return &Source{*s.from.With(property, value)} }

// WithPassword is like [Sink.WithPassword].
func (s *Source) WithPassword(reference string) *Source { return s.With("password", reference) }

// WithInserts makes the source emit plain rows: those of the table, and then each inserted row. Deserialize them with
// holdfast.FromRow[T]. An update or a delete suspends the job.
func (s *Source) WithInserts() *Source { return s.With("emit", "inserts") }

// Once makes the source read the tables and end. It then needs no replication slot.
func (s *Source) Once() *Source { return s.With("scan.startup.mode", "snapshot") }

// WithEventTime names the column that has the time of each row.
func (s *Source) WithEventTime(column string) *Source { return s.With("event-time", column) }

// WithoutColumns leaves columns out. That is not needed for columns that have no field in the type of the rows.
func (s *Source) WithoutColumns(columns ...string) *Source {
	return s.With("exclude-columns", strings.Join(columns, ","))
}

// ForNodes returns the source description that is sent to the nodes. holdfast.FromSource calls it with the type of the stream.
func (s *Source) ForNodes(row reflect.Type) *simplev1.ConnectorSource { return s.from.ForNodes(row) }

// Spec implements source.Source.
func (s *Source) Spec() (source.Spec, error) { return s.from.Spec() }

// DiscoverSplits implements source.Source. It fails, because the nodes read the source.
func (s *Source) DiscoverSplits(ctx context.Context, o source.DiscoverOptions) ([]source.Split, error) {
	return s.from.DiscoverSplits(ctx, o)
}

// Open implements source.Source. It fails, because the nodes read the source.
func (s *Source) Open(ctx context.Context, o source.OpenOptions) (source.Reader, error) {
	return s.from.Open(ctx, o)
}
