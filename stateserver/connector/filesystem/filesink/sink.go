// Package filesink is the connector that writes rows to files, exactly once (rules K12 and K13).
package filesink

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/fileformat"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Settings holds the properties of the sink, other than those of its format.
type Settings struct {
	PartitionBy []string        `key:"partition-by" doc:"Columns that name subdirectories, and at most one of month(COLUMN), date(COLUMN) and hour(COLUMN). Without a column, these take the record's event time."`
	FileSize    flinkunits.Size `key:"sink.rolling-policy.file-size" default:"128 mb" min:"1 kb" max:"64 gb" doc:"Rows are written once they make about this many bytes of files."`
	Rollover    time.Duration   `key:"sink.rolling-policy.rollover-interval" default:"5 min" doc:"Rows are written at the latest this long after their checkpoint."`
	EmptyText   string          `key:"sink.partition.empty-text" default:"null" choices:"null,empty" doc:"Whether empty text goes to the partition of nulls, __HIVE_DEFAULT_PARTITION__, or to a directory named COLUMN=."`
	Values      string          `key:"sink.partition.values" default:"typed" choices:"typed,written" doc:"Whether a directory has a value in the form of its column's declared type, such as 1.50, or as the program wrote it."`
	rows.Settings
}

// config is a sink's validated specification.
type config struct {
	Settings
	spec   connector.Spec
	env    *connector.Env
	url    string
	format rows.FileFormat
	levels []level
	// `columns` lists the declared columns, if any.
	columns []string
}

func parse(spec connector.Spec, env *connector.Env) (c config, err error) {
	if len(spec.Topics) != 1 {
		return c, errors.New("the sink needs one directory")
	}
	dir, err := env.CheckDirectory(spec.Topics[0])
	if err != nil {
		return c, err
	}
	c.spec, c.env, c.url = spec, env, dir.String()
	if strings.Contains(dir.Path+"/", "/"+storage.PrivateDir+"/") {
		return c, fmt.Errorf("%s is where another sink keeps its commits; choose another directory", dir)
	}
	if c.format, err = fileformat.ForSink(spec.Properties, &c.Settings); err != nil {
		return c, err
	}
	var declared rows.FileSettings
	if err := settings.Pick(spec.Properties, &declared); err != nil {
		return c, err
	}
	if declared.Columns != nil {
		c.columns = declared.Columns.Names()
	}
	if c.Values == "written" {
		declared.Columns = nil
	}
	c.levels, err = parseLevels(c.PartitionBy, declared.Columns)
	return c, err
}

// Sink implements [connector.Sink], [connector.Prober] and [connector.Appender].
type Sink struct{}

// Settings implements [connector.Sink].
func (Sink) Settings() []any { return []any{&fileformat.Choice{}, &Settings{}} }

// Check implements [connector.Sink].
func (Sink) Check(spec connector.Spec, env *connector.Env) ([]connector.Place, error) {
	c, err := parse(spec, env)
	if err != nil {
		return nil, err
	}
	for _, l := range c.levels {
		if l.layout != "" && l.column != "" && c.columns != nil && !slices.Contains(c.columns, l.column) {
			return nil, fmt.Errorf("partition-by takes the time from %q, but the columns are %q", l.column, c.columns)
		}
	}
	return []connector.Place{{URL: c.url + "/", Write: true}}, nil
}

// Open implements [connector.Sink].
func (Sink) Open(_ context.Context, a connector.Assignment, spec connector.Spec, env *connector.Env) (publish.Target, error) {
	c, err := parse(spec, env)
	if err != nil {
		return nil, err
	}
	var store storage.DataStore
	err = watched(env, accessOf(spec, a, c.url, ""), func() (err error) {
		store, err = env.OpenDirectory(c.url)
		return err
	})
	if err != nil {
		return nil, err
	}
	return newTarget(c, a, store), nil
}

// Probe implements [connector.Prober].
func (Sink) Probe(ctx context.Context, spec connector.Spec, env *connector.Env) error {
	store, err := env.OpenDirectory(spec.Topics[0])
	if err == nil {
		defer store.Close()
		err = checkConditional(ctx, store)
	}
	if p, ok := errors.AsType[*publish.Problem](explain(spec.Topics[0], err)); ok && !p.Transient {
		return p
	}
	return nil
}

// Appends implements [connector.Appender].
func (Sink) Appends(ctx context.Context, spec connector.Spec, env *connector.Env) bool {
	store, err := env.OpenDirectory(spec.Topics[0])
	if err != nil {
		return false
	}
	defer store.Close()
	for f, err := range store.List(ctx, "", 0) {
		if err != nil || strings.HasPrefix(path.Base(f.Name), "part-") {
			return err == nil
		}
	}
	return false
}

// explain converts an error for the publisher.
func explain(url string, err error) error {
	if m, ok := errors.AsType[*rows.Mismatch](err); ok {
		return publish.Misfit(url, "the rows do not fit the format of %s: %v", url, m)
	}
	if e, ok := errors.AsType[*storage.Error](err); ok {
		err = withoutPartitions(url, e, err)
	}
	// Another publisher's sweep may have removed a missing file.
	if storage.Permanent(err) && !errors.Is(err, storage.ErrNotFound) && !errors.Is(err, context.Canceled) || errors.Is(err, syscall.ENOTDIR) {
		return &publish.Problem{Message: err.Error(), Err: err}
	}
	return err
}

// withoutPartitions removes partition directories from an error message, because directory names contain row values. If the cause e
// names a file in a partition, only the file's base name is kept. Otherwise err is returned unchanged.
func withoutPartitions(url string, e *storage.Error, err error) error {
	name := strings.TrimPrefix(e.URL, url)
	if !strings.Contains(name, "=") {
		return err
	}
	hidden := *e
	hidden.URL = url + "/..."
	if !strings.Contains(path.Base(name), "=") {
		hidden.URL += "/" + path.Base(name)
	}
	if errno, ok := errors.AsType[syscall.Errno](e.Err); ok {
		hidden.Err = errno
	} else if e.Err != nil && strings.ContainsAny(e.Err.Error(), "=%") { // the text includes a request's URL, or a response that repeats the key
		hidden.Err = errors.Unwrap(e.Err)
	}
	return &hidden
}
