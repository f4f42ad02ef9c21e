package bind

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// sinkOf returns a table as a sink for some of its columns.
func (b *binder) sinkOf(t *foreignTable, columns []*planv1.Column, offset int32) (_ *logical.Table, err error) {
	to := &logical.Table{Table: catalog.Table{Schema: t.Schema, Name: t.Name, Columns: columns}}
	if to.Topics, err = b.topicsOf(t, offset); err != nil {
		return nil, err
	}
	if to.Key, err = sinkKey(t, columns, offset); err != nil {
		return nil, err
	}
	switch t.server.wrapper {
	case logical.Postgres:
		to.Endpoint, err = b.postgresSink(t.server, offset)
	case logical.Kafka:
		err = b.kafkaSink(t, to, offset)
	case logical.Blackhole:
		to.Endpoint = &logical.Endpoint{Connector: logical.Blackhole, Encoding: planv1.Encoding_ENCODING_ROWS}
	default:
		to.Endpoint = b.fileEndpoint(t.properties("source."))
		to.Columns = logical.Map(columns, proto.CloneOf)
		chooseDecimals(t, to.Columns, t.option("format"))
		err = checkFiles(t, offset)
	}
	if err := cmp.Or(checkWritable(t, columns, offset), err); err != nil {
		return nil, err
	}
	b.warnOfIdleOptions(t, idleInSink)
	b.warnOfFoldedNames(t, to)
	t.used = true
	b.written = append(b.written, placesOf(t, to.Topics, offset)...)
	if t.option("changelog") != "true" {
		return to, nil
	}
	to.Endpoint.Encoding = planv1.Encoding_ENCODING_CHANGES
	return to, cmp.Or(forbid(len(to.Key) > 0, offset, "the option changelog with a key", "remove one of them"), checkReserved(namesOf(columns), offset))
}

func checkWritable(t *foreignTable, columns []*planv1.Column, offset int32) error {
	if slices.ContainsFunc(columns, func(c *planv1.Column) bool { return t.computed[slices.Index(t.Columns, c)] != nil }) {
		return refusal.Unsupported(offset, "writing to a topic or to files with a generated column", "compute the column in the query")
	}
	if t.server.wrapper != logical.Postgres && lacksField(t, columns) {
		return refusal.Unsupported(offset, "leaving out columns of a topic or of files", "select NULL for them")
	}
	for _, c := range columns {
		if t.Generated[c.Name] != "" {
			return refusal.At(offset, wrongObject, "cannot insert into the generated column %q", c.Name).WithHint("list the other columns after the table")
		}
		if value.Has(c.Type, planv1.Kind_KIND_RECORD) {
			return refusal.Unsupported(offset, fmt.Sprintf("a row as the value of the column %q", c.Name), "convert it with to_jsonb, or select its fields")
		}
		if isReadOnly(c) {
			return refusal.Unsupported(offset, "writing to a column with the option metadata '"+c.Metadata+"'", "declare the target without that column")
		}
		if len(c.Field) > 0 && c.Metadata == "" && (t.server.wrapper != logical.Kafka || t.option("format") == "csv") {
			return refusal.Unsupported(offset, "writing files or CSV with the option field", "name the column as the field")
		}
	}
	return nil
}

// lacksField reports whether an INSERT leaves out a column that records must have. A schema says by itself which fields it requires.
func lacksField(t *foreignTable, columns []*planv1.Column) bool {
	for i, c := range t.Columns {
		isNeeded := c.Metadata == "" && t.computed[i] == nil && !t.fromSchema || catalog.InKey(c) || c.NotNull && !isReadOnly(c)
		if isNeeded && !slices.Contains(columns, c) {
			return true
		}
	}
	return false
}

// sinkKey returns the positions in `columns` by which a sink upserts. If the database fills in a part of the primary key, the sink appends.
func sinkKey(t *foreignTable, columns []*planv1.Column, offset int32) (key []uint32, _ error) {
	if names := splitList(t.option("key")); names != nil {
		key, err := findColumns(columns, names, offset)
		return key, within(err, offset, "option key")
	}
	for _, i := range t.PrimaryKey {
		position := slices.Index(columns, t.Columns[i])
		if position < 0 {
			return nil, nil
		}
		key = append(key, uint32(position))
	}
	return key, nil
}

func (b *binder) postgresSink(s *server, offset int32) (*logical.Endpoint, error) {
	identity := s.database.Info().Identity
	properties := keep(s.options, loginOptions, postgresSinkOptions)
	if b.sinks[identity] == nil {
		b.sinks[identity] = &logical.Endpoint{Connector: logical.Postgres, Encoding: planv1.Encoding_ENCODING_TUPLES, Properties: properties}
	}
	return b.sinks[identity], forbid(!maps.Equal(properties, b.sinks[identity].Properties), offset,
		"writing to one database through servers with different options", "all results in a database change in one transaction; use one server for them")
}

// place is a table, a topic or a path that the job reads or writes.
type place struct {
	wrapper, system, name string
	isPattern             bool
	offset                int32
}

func placesOf(t *foreignTable, topics []string, offset int32) (places []place) {
	system := t.option("bootstrap.servers")
	if t.server.database != nil {
		system = t.server.database.Info().Identity
	}
	for _, name := range topics {
		places = append(places, place{t.server.wrapper, system, name, false, offset})
	}
	if pattern := t.option("topic-pattern"); pattern != "" {
		places = append(places, place{t.server.wrapper, system, pattern, true, offset})
	}
	return places
}

// overlaps reports whether rows that are written to the target may appear in p.
func (p place) overlaps(target place) bool {
	switch {
	case p.wrapper != target.wrapper || p.system != target.system:
		return false
	case p.isPattern:
		matches, _ := regexp.MatchString("^(?:"+p.name+")$", target.name) // the connector refuses a bad pattern
		return matches
	case p.wrapper == logical.Filesystem:
		a := strings.Split(strings.TrimRight(p.name, "/"), "/")
		b := strings.Split(strings.TrimRight(target.name, "/"), "/")
		n := min(len(a), len(b))
		return slices.EqualFunc(a[:n], b[:n], func(pattern, name string) bool {
			matches, _ := filepath.Match(pattern, name)
			return matches || pattern == name
		})
	}
	return p.name == target.name
}

// checkPlaces refuses a job that reads one of its targets, or writes to a target twice.
func (b *binder) checkPlaces() error {
	for i, target := range b.written {
		for _, p := range b.read {
			if p.overlaps(target) {
				return refusal.At(p.offset, notSupported, "a job may not read its own target %s", target.name).
					WithHint("define the query as a view before this statement, and read that view")
			}
		}
		if slices.ContainsFunc(b.written[:i], target.overlaps) {
			return refusal.At(target.offset, notSupported, "the job writes to %s twice", target.name).WithHint("combine the queries with UNION ALL")
		}
	}
	return nil
}
