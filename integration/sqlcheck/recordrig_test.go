//go:build full

package sqlcheck_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/filesystem/filesource"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

const recordServers = `CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'unused:1');
CREATE SERVER disk FOREIGN DATA WRAPPER filesystem;`

// recordRig runs scripts over one file or one topic, with the real formats and operators. It implements catalog.Registries.
type recordRig struct {
	catalog.Catalog
	t      *testing.T
	dir    string
	env    *connector.Env
	former bool
	// `said` has the warnings, the notices and the error of the last script.
	said string
}

type topicRecord = relationaltest.Record

func keyed(key, value string) topicRecord { return topicRecord{Key: []byte(key), Value: []byte(value)} }

func unkeyed(value string) topicRecord { return topicRecord{Value: []byte(value)} }

func newRecordRig(t *testing.T) *recordRig {
	r := &recordRig{t: t, dir: t.TempDir(), env: &connector.Env{}}
	var err error
	r.env.Roots, err = storage.ParseRoots([]string{"file://" + r.dir})
	require.NoError(t, err)
	r.env.Storages, err = schemes.New(schemes.Config{})
	require.NoError(t, err)
	return r
}

var openRegistry = registry.Env{HTTP: http.DefaultClient, Resolve: func(p map[string]string) (map[string]string, error) { return p, nil }}

func (*recordRig) Subject(ctx context.Context, properties map[string]string, topic string, ofKeys bool) (catalog.Subject, error) {
	return messageformat.FindSubject(ctx, openRegistry, properties, topic, ofKeys)
}

func (r *recordRig) FileColumns(ctx context.Context, c *planv1.Connector) ([]*planv1.Column, error) {
	return filesource.Columns(ctx, connector.Spec{Topics: c.Topics, Properties: c.Properties}, r.env)
}

// save writes the file "in".
func (r *recordRig) save(content string) {
	require.NoError(r.t, os.WriteFile(r.dir+"/in", []byte(content), 0o600))
}

// readFile returns the rows that a source gives for that file. The operator is nil for a program.
func (r *recordRig) readFile(properties map[string]string, o *planv1.Operator) (all []topicRecord, _ error) {
	spec := connector.Spec{Topics: []string{"file://" + r.dir + "/in"}, Properties: maps.Clone(properties), SQL: o}
	maps.Copy(spec.Properties, map[string]string{"source.splits": "1", "source.settle-time": "0 s"})
	s, err := filesource.Connector{}.Open(r.t.Context(), spec, r.env)
	require.NoError(r.t, err)
	reader, err := s.Open(r.t.Context(), source.OpenOptions{
		Splits: []source.Split{{}}, StateBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler), Notice: func(_, text string) { r.said += text },
	})
	require.NoError(r.t, err)
	defer reader.Close()
	for err == nil {
		var b source.Batch
		err = reader.Poll(r.t.Context(), &b, 100)
		for i := range b.Len() {
			err = cmp.Or(b.Unreadable(i), err)
			all = append(all, unkeyed(string(b.Value(i))))
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return all, err
}

func (r *recordRig) decode(properties map[string]string, records ...topicRecord) (all []topicRecord, _ error) {
	format, err := messageformat.ForSource(properties)
	require.NoError(r.t, err)
	decoder := format.NewDecoder(openRegistry)
	for _, record := range records {
		m := messageformat.Message{Topic: "t", Key: record.Key, Value: record.Value}
		if _, err := decoder.Decode(r.t.Context(), &m); err != nil {
			return nil, err
		}
		all = append(all, topicRecord{Key: bytes.Clone(m.Key), Value: bytes.Clone(m.Value)})
	}
	return all, nil
}

func (r *recordRig) encode(c *planv1.Connector, records []topicRecord) (all []topicRecord) {
	properties, _ := messageformat.Split(c.Properties)
	format, err := messageformat.ForSink(properties, c.Topics)
	require.NoError(r.t, err)
	schemas, err := format.Fetch(r.t.Context(), openRegistry)
	require.NoError(r.t, err)
	for _, record := range records {
		key, value, err := schemas.NewEncoder().Encode(0, record.Key, record.Value)
		require.NoError(r.t, err)
		all = append(all, topicRecord{Key: key, Value: value})
	}
	return all
}

func (r *recordRig) input(o *planv1.Operator, records []topicRecord) ([]topicRecord, error) {
	switch c := o.GetSource().GetConnector(); c.GetName() {
	case "filesystem":
		return r.readFile(c.Properties, o)
	case "kafka":
		properties, _ := messageformat.Split(c.Properties)
		if properties["format"] != "csv" {
			delete(properties, "date-order")
		}
		return r.decode(properties, records...)
	}
	return nil, nil
}

// run returns the records that a script writes.
func (r *recordRig) run(script string, records ...topicRecord) ([]topicRecord, error) {
	r.said = ""
	s, err := plan.Compile(r.t.Context(), plan.Request{Text: recordServers + script, Catalog: r, Directory: r.dir})
	if err != nil {
		return nil, err
	}
	if r.former {
		s.Plan.Operators[0].GetSource().GetConnector().Edition = 0
	}
	gate := len(s.Plan.Operators) - 1
	s.Plan.Operators[gate].GetGate().Encoding = planv1.Encoding_ENCODING_ROWS // so that a bare SELECT writes JSON too
	job, err := relationaltest.New(s.Plan, 1)
	require.NoError(r.t, err)
	records, err = r.input(s.Plan.Operators[0], records)
	for _, record := range records {
		err = cmp.Or(err, job.Feed(0, record.Key, record.Value))
	}
	require.NoError(r.t, job.End(0))
	if err == nil {
		_, err = job.Checkpoint()
	}
	r.said += strings.Join(slices.Concat(s.Warnings, job.InputNotices), "\n")
	if c := s.Plan.Operators[gate].GetGate().GetConnector(); c.Name == "kafka" {
		return r.encode(c, job.Records(gate)), err
	}
	return job.Records(gate), err
}

// show returns records as key=value, or rowstest.Fails.
func (r *recordRig) show(records []topicRecord, err error) string {
	if err != nil {
		r.said += err.Error()
		return rowstest.Fails
	}
	var all []string
	for _, record := range records {
		text := string(record.Value)
		if record.Key != nil {
			text = string(record.Key) + "=" + text
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

// expect runs a script. If `says` is empty, there must be no message.
func (r *recordRig) expect(want, says, script string, records ...topicRecord) {
	r.t.Helper()
	if got := r.show(r.run(script, records...)); got != want || !strings.Contains(r.said, says) || says == "" && r.said != "" {
		r.t.Errorf("%s\ngives %q and says %q\nwant  %q and %q", script, got, r.said, want, says)
	}
}

// topicT and fileT declare the table t. Each option begins with a comma.
func topicT(columns, options string) string {
	return fmt.Sprintf("CREATE FOREIGN TABLE t (%s) SERVER bus OPTIONS (topic 't'%s);", columns, options)
}

func fileT(columns, options string) string {
	return fmt.Sprintf("CREATE FOREIGN TABLE t (%s) SERVER disk OPTIONS (path 'in'%s);", columns, options)
}
