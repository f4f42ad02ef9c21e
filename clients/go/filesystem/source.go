// Package filesystem provides a source and a sink for files that the nodes read and write, on their disks or in S3. The paths must
// be below the nodes' connector.allowed-roots. A job that uses this source or sink takes a checkpoint every 10 seconds unless it
// sets an interval.
//
// A path without a scheme is a local path, relative to the program's working directory. docs/guides/files.md is the manual.
package filesystem

import (
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/connector"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/source"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// name is the name of the connector.
const name = "filesystem"

// Source reads the rows of files. Its methods return changed copies.
type Source struct{ from connector.Source }

// NewSource returns a source that reads a file, all files below a directory, or those that match a pattern such as "data/*.csv". It
// reads each row once, and ends when it finds no more. Deserialize the records with holdfast.FromRow.
func NewSource(path string, f format.Format) *Source {
	return &Source{*connector.NewSource(name, urlOf(path), f)}
}

// urlOf converts a path into an absolute URL. If that fails, it returns the path unchanged, and the nodes later reject the path.
func urlOf(path string) string {
	absolute, err := filepath.Abs(path)
	if err != nil || path == "" || strings.Contains(path, "://") {
		return path
	}
	return "file://" + filepath.ToSlash(absolute)
}

// WithPaths adds more files, directories or patterns.
func (s *Source) WithPaths(paths ...string) *Source {
	var urls []string
	for _, path := range paths {
		urls = append(urls, urlOf(path))
	}
	return &Source{*s.from.WithPaths(urls...)}
}

// With sets any property, such as "source.splits".
func (s *Source) With(property, value string) *Source {
	return &Source{*s.from.With(property, value)}
}

// Watch makes the source look for new files at the given interval. The source then never ends.
func (s *Source) Watch(every time.Duration) *Source {
	return s.With("source.monitor-interval", millis(every))
}

func millis(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

// WithEventTime takes the timestamp of each record from the given column, which must contain instants or milliseconds since 1970.
// Several columns, such as "date,time" or "year,month,day,hour", give a local time in the format's time-zone.
func (s *Source) WithEventTime(column string) *Source { return s.With("event-time", column) }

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
