//go:build full

package sqlcheck_test

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

var (
	correction = regexp.MustCompile(`«([^«»]*)→([^«»]*)»`)
	directive  = regexp.MustCompile(`/\*(\w+) ?(.*?)\*/`)
)

// followScriptHints checks the cases of hintscripts.sql, whose first lines describe their form. It returns their hints.
func (d *database) followScriptHints(t *testing.T) (hints []string) {
	cases := statements(t, "hintscripts.sql")
	for _, text := range cases[1:] {
		script, part, _ := strings.Cut(text, " -- ")
		err := d.planWithDirectives(cases[0], correction.ReplaceAllString(script, "$1"))
		if r, ok := errors.AsType[*refusal.Error](err); ok && strings.Contains(r.Hint, part) {
			hints = append(hints, r.Hint)
		} else {
			t.Errorf("%s\ngot %v, want a refusal with that hint", text, err)
		}
		if err := d.planWithDirectives(cases[0], correction.ReplaceAllString(script, "$2")); err != nil {
			t.Errorf("%s\nthe hint leads to: %v", text, err)
		}
	}
	return hints
}

// configured is a catalog whose database computes nothing, and has other settings.
type configured struct {
	*database
	info *catalog.Info
}

type configuredDatabase struct {
	catalog.Database
	info catalog.Info
}

func (c configured) Database(context.Context, map[string]string) (catalog.Database, error) {
	return configuredDatabase{c.catalog, *c.info}, nil
}

func (c configuredDatabase) Info() catalog.Info { return c.info }

func (d *database) planWithDirectives(declarations, script string) error {
	info := d.catalog.Info()
	info.Session = proto.CloneOf(info.Session)
	r := plan.Request{Database: d.properties, Directory: "/data", Catalog: configured{d, &info}}
	r.Text = directive.ReplaceAllStringFunc(script, func(text string) string {
		match := directive.FindStringSubmatch(text)
		count, err := strconv.Atoi(match[1])
		if err != nil {
			d.apply(match[1], match[2], &r, &info)
		}
		var repeated strings.Builder
		for i := range count {
			repeated.WriteString(strings.NewReplacer("#", strconv.Itoa(i+1), "@", strconv.Itoa(i)).Replace(match[2]))
		}
		return repeated.String()
	})
	if r.Program == nil {
		r.Text = declarations + ";" + r.Text
	}
	_, err := plan.Compile(d.t.Context(), r)
	return err
}

func (d *database) apply(directive, argument string, r *plan.Request, info *catalog.Info) {
	switch directive {
	case "psql":
		d.run(argument)
		clear(d.catalog.tables)
	case "nodatabase":
		r.Database = nil
	case "computes":
		r.Catalog = recomputing{d}
	case "info":
		require.NoError(d.t, json.Unmarshal([]byte(argument), info))
	case "job":
		r.Job = argument
	case "maintained":
		view := &catalog.Table{Schema: "public", Name: argument, Job: "first"}
		d.catalog.tables[[2]string{"", argument}], d.catalog.tables[[2]string{"public", argument}] = view, view
	case "unpublished":
		table, err := d.catalog.Table(d.t.Context(), "", argument)
		require.NoError(d.t, err)
		table.NeedsSetUp, table.Unfollowable = true, "no publication has it"
	case "program":
		fields, err := rows.ParseColumns("id INT NOT NULL, at TIMESTAMP")
		require.NoError(d.t, err)
		typed := plan.Stream{Fields: fields}
		r.Program = &plan.Program{Inputs: []plan.Input{{Name: "s", Stream: typed}}, Result: typed}
		require.NoError(d.t, json.Unmarshal([]byte("{"+argument+"}"), r.Program))
	default:
		d.t.Fatalf("unknown directive %s", directive)
	}
}
