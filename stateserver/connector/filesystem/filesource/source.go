// Package filesource reads the rows of files on the nodes' disks or in S3, each row once (rule K15). DESIGN.md has the reasons.
package filesource

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/fileformat"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Settings holds the properties of the source, other than those of its format.
type Settings struct {
	Watch      time.Duration `key:"source.monitor-interval" min:"10 ms" doc:"How often to look for new files. Without it, the source ends when it has read all files."`
	Splits     int           `key:"source.splits" default:"16" min:"1" max:"1024" doc:"The number of groups into which files are divided, and so the highest useful parallelism."`
	Settle     time.Duration `key:"source.settle-time" default:"1 s" doc:"How long a file in a directory must have been unchanged before it is read; 15 times as long if the source watches and the file lacks its last line end. Objects in S3 do not wait."`
	Partition  bool          `key:"source.partition-columns" default:"true" doc:"Whether directories named COLUMN=VALUE give columns to the rows of their files."`
	Underscore bool          `key:"source.underscore-partitions" default:"true" doc:"Whether directories such as _id=1 are read. Other names that begin with an underscore never are."`
	EventTime  string        `key:"event-time" doc:"The column that has the timestamp of each record: an instant, or milliseconds since 1970. Several columns, such as date,time or year,month,day,hour, give a local time in time-zone."`
}

const (
	maxPaths = 100
	// splitTopic is the topic of all splits. It does not depend on the paths, so that a new version of the job may change the
	// paths.
	splitTopic = "files"
)

// Connector implements connector.Source.
type Connector struct{}

// Settings implements connector.Kind.
func (Connector) Settings() []any { return []any{&Settings{}} }

// Check implements connector.Kind.
func (Connector) Check(spec connector.Spec, env *connector.Env) (places []connector.Place, _ error) {
	s, err := newSource(spec, env)
	if err != nil {
		return nil, err
	}
	for _, p := range s.paths {
		places = append(places, connector.Place{URL: p.place()})
	}
	return places, nil
}

// Open implements connector.Source.
func (Connector) Open(_ context.Context, spec connector.Spec, env *connector.Env) (source.Source, error) {
	return newSource(spec, env)
}

// fileSource implements source.Stateful.
type fileSource struct {
	Settings
	spec   connector.Spec
	paths  []path
	format rows.FileFormat
	times  rows.Settings
	now    func() time.Time
}

func newSource(spec connector.Spec, env *connector.Env) (_ *fileSource, err error) {
	s := &fileSource{spec: spec, now: time.Now}
	if s.format, err = fileformat.ForSource(spec.Properties, &s.Settings, &s.times); err != nil {
		return nil, err
	}
	if s.EventTime, err = s.timeColumns(spec.Properties["columns"]); err != nil {
		return nil, err
	}
	// If the type's fields cannot be expressed as columns, the only effect is that names are not matched.
	if fileformat.SetRowType(s.format, spec.RowType) == nil && spec.Properties["columns"] == "" {
		s.EventTime = s.spelledAsFields(spec.RowType)
	}
	if err := s.declareTable(); err != nil {
		return nil, err
	}
	s.markInferred()
	if n := len(spec.Topics); n == 0 || n > maxPaths {
		return nil, fmt.Errorf("a file source must have 1 to %d paths, got %d; use a pattern for more files", maxPaths, n)
	}
	for _, url := range spec.Topics {
		p, err := parsePath(url, env)
		if err != nil {
			return nil, err
		}
		p.hidesUnderscores = !s.Underscore
		p.access = listAccess(spec, url)
		s.paths = append(s.paths, p)
	}
	return s, nil
}

func (s *fileSource) bounded() bool { return s.Watch == 0 }

// Spec implements source.Source.
func (s *fileSource) Spec() (source.Spec, error) {
	return source.Spec{Connector: s.spec.Connector, Topics: s.spec.Topics, Properties: s.spec.Properties}, nil
}

// HoldsTime implements source.Stateful.
func (s *fileSource) HoldsTime() bool { return true }

// errFound ends a listing at its first file.
var errFound = errors.New("found a file")

// DiscoverSplits implements source.Source. The files of a restored job may all have been moved away, so only a new job needs a
// matching file.
func (s *fileSource) DiscoverSplits(ctx context.Context, options source.DiscoverOptions) ([]source.Split, error) {
	for i := 0; i < len(s.paths) && s.bounded() && !options.Restored; i++ {
		p := s.paths[i]
		empty, err := p.list(ctx, func(*file) error { return errFound })
		if empty && p.isMounted() {
			p.env.AwaitVerdict(ctx, p.access)
		}
		switch {
		case err == nil:
			return nil, fmt.Errorf("%w: the nodes find no file for %s; names that begin with a dot or an underscore do not count", source.ErrSourceNotFound, s.spec.Topics[i])
		case isLasting(err):
			return nil, fmt.Errorf("%w: %w", source.ErrPermanent, err)
		case !errors.Is(err, errFound):
			return nil, err
		}
	}
	splits := make([]source.Split, s.Splits)
	for i := range splits {
		splits[i] = source.Split{Topic: splitTopic, Partition: uint32(i), Resolved: options.ResolveOffsets, Bounded: s.bounded(), StopOffset: math.MaxInt64}
	}
	return splits, nil
}

// Open implements source.Source. It does no I/O, because checkpoints wait for Open to return.
func (s *fileSource) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	r := &reader{fileSource: s, options: options, converter: s.times.Converter(), indexOf: map[uint32]int{}, changes: map[fileID]int{}}
	r.empty = map[*connector.Access]bool{}
	r.batches, r.decoding = budget.NewBuffer(ctx), budget.NewBuffer(ctx)
	for i, split := range options.Splits {
		r.indexOf[split.Partition], r.offsets, r.ends = i, append(r.offsets, split.StartOffset), append(r.ends, -1)
	}
	if err := r.restore(options.State); err != nil {
		return nil, fmt.Errorf("restore the source of %s: %w", strings.Join(s.spec.Topics, ", "), err)
	}
	return r, nil
}
