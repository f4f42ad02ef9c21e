package bind

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// sourceOf returns a table as a source.
func (b *binder) sourceOf(t *foreignTable, offset int32) (_ *logical.Table, err error) {
	if t.source != nil {
		return t.source, nil
	}
	from := &logical.Table{Table: t.Table, Changes: len(t.Key) > 0, Computed: t.computed}
	from.Unreadable = map[string]string{}
	maps.Copy(from.Unreadable, t.Unreadable)
	if from.Topics, err = b.topicsOf(t, offset); err != nil {
		return nil, err
	}
	if from.EventTime, err = eventTimeOf(t, offset); err != nil {
		return nil, err
	}
	switch t.server.wrapper {
	case logical.Postgres:
		from.Changes = true
		from.Only = true
		from.InsertsOnly = t.LacksIdentity && t.option("emit") == "inserts"
		from.Endpoint, err = b.postgresSource(t, offset)
	case logical.Stream:
		from.Endpoint = b.request.Program.endpointOf(t)
	case logical.Kafka:
		err = b.kafkaSource(t, from, offset)
	case logical.Blackhole:
		return nil, refusal.At(offset, wrongObject, "the table %q is a blackhole, which cannot be read", t.Name)
	default:
		from.Endpoint, err = b.fileSource(t, offset)
	}
	if err != nil {
		return nil, err
	}
	if mayFollowClock(from) {
		b.script.MayFollowClock = true
		from.FollowsClock = b.request.FollowsClock
	}
	b.warnOfIdleOptions(t, idleInSource)
	t.source = from
	t.used = true
	b.read = append(b.read, placesOf(t, from.Topics, offset)...)
	return from, cmp.Or(
		forbid(t.option("changelog") == "true", offset, "reading a table with the option changelog", "declare _holdfast_weight as a column instead"),
		forbid(t.option("key") != "", offset, "reading a table with the option key", "declare a PRIMARY KEY instead"))
}

func (b *binder) postgresSource(t *foreignTable, offset int32) (*logical.Endpoint, error) {
	mode := t.option("scan.startup.mode")
	switch {
	case mode == "latest-offset":
		return nil, refusal.Unsupported(offset, "the scan.startup.mode latest-offset for PostgreSQL", noGaps)
	case mode == "snapshot":
		return nil, refusal.Unsupported(offset, "the scan.startup.mode snapshot for PostgreSQL", "remove the option; a SQL job always captures the changes of its tables")
	case t.NeedsSetUp:
		return nil, refusal.At(offset, needsSetUp, "cannot capture the changes of the table %q: %s", t.Name, t.Unfollowable)
	case t.Unfollowable != "":
		return nil, refusal.At(offset, notReady, "cannot capture the changes of the table %q: %s", t.Name, t.Unfollowable)
	case t.LacksIdentity && t.Partitioned && t.option("emit") != "inserts" && t.option("publication.name") == "":
		return nil, refusal.At(offset, notReady, "the partitioned table %q has no primary key, so its updates and deletes cannot be captured", t.Name).
			WithHint("add a primary key that has the columns of the partition key, since a new partition inherits no other replica identity%s", b.adviseInserts(t))
	case t.LacksIdentity && t.option("emit") != "inserts":
		b.noIdentity = refusal.At(offset, notReady, "the table %q has no primary key, so its updates and deletes cannot be captured", t.Name).
			WithHint("add a primary key, or run ALTER TABLE %s REPLICA IDENTITY FULL in the database%s", t.QuotedName(), b.adviseInserts(t))
		if !t.MayGetIdentity {
			return nil, b.noIdentity
		}
	}
	if t.server.source == nil {
		t.server.source = &logical.Endpoint{
			Connector: logical.Postgres, Encoding: planv1.Encoding_ENCODING_TUPLES,
			Properties: keep(t.server.options, loginOptions, postgresSourceOptions), Views: t.server.inlined,
		}
	}
	return t.server.source, nil
}

// adviseInserts returns the end of a hint about a table without a key. A declared view has no script in which to follow it.
func (b *binder) adviseInserts(t *foreignTable) string {
	if b.request.TablesExist {
		return ""
	}
	return fmt.Sprintf("; if the table only gets inserts, add ALTER FOREIGN TABLE %s OPTIONS (emit 'inserts') to the script", t.QuotedName())
}

func (b *binder) fileSource(t *foreignTable, offset int32) (*logical.Endpoint, error) {
	e := b.fileEndpoint(t.properties("sink.", "partition-by", "compression", "parquet.compression"))
	e.Bounded = t.option("source.monitor-interval") == ""
	return e, checkFiles(t, offset)
}

func (b *binder) fileEndpoint(properties map[string]string) *logical.Endpoint {
	b.setDefaultZone(properties)
	return &logical.Endpoint{Connector: logical.Filesystem, Encoding: planv1.Encoding_ENCODING_ROWS, Properties: properties, Edition: catalog.Edition}
}

func (b *binder) setDefaultZone(properties map[string]string) {
	// Formats know fewer names of zones than PostgreSQL, and read +05:30 with the opposite sign. Without a zone they reject local times.
	if zone, err := time.LoadLocation(b.script.Session.TimeZone); err == nil {
		setDefault(properties, "time-zone", zone.String())
	}
}

func checkFiles(t *foreignTable, offset int32) error {
	if format := t.option("format"); !slices.Contains([]string{"csv", "json", "parquet", "avro"}, format) {
		return refusal.At(offset, badParameter, "the option format of the table %q must be csv, json, parquet or avro, got %.40q", t.Name, format)
	}
	return forbid(len(t.Key) > 0 || t.option("key") != "", offset, "a key for files", "files are append-only; use DISTINCT ON to keep one row of each key")
}

// topicsOf returns the names by which the connector knows a table.
func (b *binder) topicsOf(t *foreignTable, offset int32) ([]string, error) {
	switch t.server.wrapper {
	case logical.Postgres:
		return []string{t.QuotedName()}, nil
	case logical.Stream:
		return []string{t.Name}, nil
	case logical.Kafka:
		if t.option("topic") == "" && t.option("topic-pattern") == "" {
			return nil, refusal.At(offset, badDefinition, "the table %q needs the option topic", t.Name)
		}
		return splitList(t.option("topic")), nil
	case logical.Blackhole:
		return []string{t.Name}, nil
	}
	path := t.option("path")
	switch {
	case path == "":
		return nil, refusal.At(offset, badDefinition, "the table %q needs a path", t.Name)
	case strings.Contains(path, "://"):
		return []string{path}, nil
	case !filepath.IsAbs(path) && b.request.Directory == "":
		return nil, refusal.At(offset, badParameter, "expected an absolute path or a URL, got %.200q", path)
	case !filepath.IsAbs(path):
		path = filepath.Join(b.request.Directory, path)
	}
	return []string{"file://" + filepath.ToSlash(filepath.Clean(path))}, nil
}

// readFiles binds read_csv(path, option => value, ...), and the same for other formats.
func (b *binder) readFiles(name string, call *ast.FuncCall) (*relation, error) {
	options := map[string]string{"format": strings.TrimPrefix(name, "read_")}
	for i, argument := range call.Args {
		option := "path"
		if named := argument.GetNamedArgExpr(); named != nil {
			option = named.Name
			argument = named.Arg
		} else if i > 0 {
			return nil, refusal.At(scalar.Offset(argument), syntaxError, `%s takes one path, and then options as "name" => 'value'`, name)
		}
		text, err := literal(argument)
		if err := cmp.Or(err, addOption(options, option, text, scalar.Offset(argument))); err != nil {
			return nil, err
		}
	}
	key := fmt.Sprintf("%q", options)
	if b.files[key] == nil {
		t := &foreignTable{Table: catalog.Table{Name: name}, server: &server{wrapper: logical.Filesystem}, options: options}
		if err := b.inferColumns(t, call.Location); err != nil {
			return nil, err
		}
		b.files[key] = t
	}
	return b.scan(b.files[key], tableName{name: name}, call.Location)
}

func (b *binder) inferColumns(t *foreignTable, offset int32) error {
	if t.option(eventTimeOption) != "" {
		return refusal.Unsupported(offset, "event time for inferred columns", "declare the columns with CREATE FOREIGN TABLE")
	}
	from, err := b.sourceOf(t, offset)
	if err != nil {
		return err
	}
	if header, err := strconv.ParseBool(t.option("csv.header")); err == nil && !header {
		return refusal.Unsupported(offset, "inferring columns without a header", "declare the columns with CREATE FOREIGN TABLE")
	}
	files := &planv1.Connector{Name: logical.Filesystem, Topics: from.Topics, Properties: from.Endpoint.Properties}
	if t.Columns, err = b.request.Catalog.FileColumns(b.ctx, files); err != nil {
		return fmt.Errorf("%s(%.200q): %w", t.Name, t.option("path"), err)
	}
	from.Columns = t.Columns
	from.Name = filepath.Base(t.option("path"))
	return nil
}
