// Package postgres provides the source and the sink for PostgreSQL. The nodes connect to the database, and read and write each row
// exactly once, so the program needs no driver. A job with either takes a checkpoint every 10 seconds unless it sets an interval.
package postgres

import (
	"context"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/connector"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// Sink writes rows to a table. Its methods return changed copies.
type Sink struct{ to connector.Sink }

// NewSink returns a sink that inserts rows into an existing table. The URL has the form postgres://user@host:5432/database, without
// a password. Serialize the sink's values with holdfast.ToRow.
func NewSink(url, table string) *Sink {
	return &Sink{*connector.NewSink("postgres", table, connector.Properties{"url": url})}
}

// With sets any property, such as "time-zone".
func (s *Sink) With(property, value string) *Sink { return &Sink{*s.to.With(property, value)} }

// WithKey makes the sink upsert rows by the given columns, which must have a unique index. A record with a nil value deletes the
// row with the record's key: see holdfast.ToDelete.
func (s *Sink) WithKey(columns ...string) *Sink { return s.With("key", strings.Join(columns, ",")) }

// WithChangelog makes the sink accept holdfast.Change values, and upsert or delete a row for each change. The sink must have a key.
func (s *Sink) WithChangelog() *Sink { return s.With("changelog", "true") }

// WithPassword sets the password, as a reference to a secret stored on the nodes: ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}.
func (s *Sink) WithPassword(reference string) *Sink { return s.With("password", reference) }

// Spec implements sink.Sink.
func (s *Sink) Spec() (sink.Spec, error) { return s.to.Spec() }

// Open implements sink.Sink. It fails, because the nodes write the rows.
func (s *Sink) Open(ctx context.Context, o sink.OpenOptions) (sink.Writer, error) {
	return s.to.Open(ctx, o)
}
