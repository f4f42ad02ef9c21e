package filesystem

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/connector"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// Sink writes rows to files, exactly once. Its methods return changed copies.
type Sink struct{ to connector.Sink }

// NewSink returns a sink that writes files into a directory. Serialize the values with holdfast.ToRow. The sink can also receive
// dead letters.
func NewSink(directory string, f format.Format) *Sink {
	return &Sink{*connector.NewSink(name, urlOf(directory), f)}
}

// With sets any property.
func (s *Sink) With(property, value string) *Sink { return &Sink{*s.to.With(property, value)} }

// PartitionBy partitions the output into subdirectories by the given columns or time functions, such as "country" and "hour(at)".
func (s *Sink) PartitionBy(parts ...string) *Sink {
	return s.With("partition-by", strings.Join(parts, ","))
}

// WithRollover sets the maximum time that rows wait before they are written. The default is 5 minutes.
func (s *Sink) WithRollover(after time.Duration) *Sink {
	return s.With("sink.rolling-policy.rollover-interval", millis(after))
}

// WithFileSize sets the number of pending bytes at which the sink writes files without waiting for the rollover time. The default
// is 128 MiB.
func (s *Sink) WithFileSize(bytes int64) *Sink {
	return s.With("sink.rolling-policy.file-size", strconv.FormatInt(bytes, 10))
}

// Spec implements sink.Sink.
func (s *Sink) Spec() (sink.Spec, error) { return s.to.Spec() }

// Open implements sink.Sink. It fails, because the nodes write the files.
func (s *Sink) Open(ctx context.Context, o sink.OpenOptions) (sink.Writer, error) {
	return s.to.Open(ctx, o)
}
