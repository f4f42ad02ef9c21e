package plan_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// shop is a catalog with one database.
type shop map[string]*catalog.Table

func (s shop) Database(context.Context, map[string]string) (catalog.Database, error) { return s, nil }

func (shop) FileColumns(context.Context, *planv1.Connector) ([]*planv1.Column, error) {
	return columns("city TEXT, cents INT8, day DATE"), nil
}

func (shop) Info() catalog.Info {
	english := &planv1.Collation{Name: "default", Provider: "c", Collate: "en_US.UTF-8", Ctype: "en_US.UTF-8"}
	return catalog.Info{Identity: "shop", Schema: "public", Session: &planv1.Session{Collation: english}}
}

func (s shop) Table(_ context.Context, schema, name string) (*catalog.Table, error) {
	t := s[name]
	if t == nil || schema != "" && schema != "public" {
		return nil, nil
	}
	t.Schema = "public"
	t.Name = name
	t.PrimaryKey = t.Key
	return t, nil
}

func (s shop) TableNames(context.Context, string) ([]string, error) {
	return slices.Sorted(maps.Keys(s)), nil
}

func (shop) Enum(context.Context, string, string) (*planv1.Type, error) { return nil, nil }

func (shop) CheckUses(context.Context, []*planv1.Use, []string) (*catalog.Conflict, error) {
	return nil, nil
}

// columns parses a list of names and kinds. An exclamation mark means NOT NULL.
func columns(text string) (all []*planv1.Column) {
	for item := range strings.SplitSeq(text, ", ") {
		name, kind, _ := strings.Cut(item, " ")
		kind, notNull := strings.CutSuffix(kind, "!")
		all = append(all, &planv1.Column{Name: name, Type: value.TypeOf(planv1.Kind(planv1.Kind_value["KIND_"+kind])), NotNull: notNull})
	}
	return all
}

func newShop() shop {
	first := []uint32{0}
	return shop{
		"orders":    {Columns: columns("id INT8!, customer INT8!, cents INT4, note TEXT"), Key: first},
		"customers": {Columns: columns("id INT8!, country TEXT!, name TEXT"), Key: first},
		"countries": {Columns: columns("code TEXT!, name TEXT"), Key: first},
		"totals":    {Columns: columns("id INT8!, total NUMERIC"), Key: first},
		"people": {
			Columns: columns("id INT4!, age INT4, months INT4, secret TEXT, odd TEXT"), Key: first,
			Generated: map[string]string{"months": "(age * 12)", "odd": "soundex(secret)"}, Unreadable: map[string]string{"secret": "no permission"},
		},
		"log":      {Columns: columns("line TEXT, level INT2"), LacksIdentity: true},
		"unlogged": {Columns: columns("id INT4"), Unfollowable: "it is unlogged"},
		"revenue":  {Columns: columns("id INT8!"), Key: first, Job: "revenue"},
		"second":   {Columns: columns("id INT8!"), Key: first, Job: "revenue"},
		"report":   {Columns: columns("id INT8"), Definition: "SELECT id FROM public.revenue"},
		"locking":  {Columns: columns("id INT8"), Definition: "SELECT id FROM public.orders FOR UPDATE"},
		"circle":   {Columns: columns("id INT8"), Definition: "SELECT id FROM public.circle"},
	}
}

// declarations precede each script of the tests.
const declarations = `
CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'kafka:9092');
CREATE SERVER disk FOREIGN DATA WRAPPER filesystem;
CREATE FOREIGN TABLE clicks (customer bigint OPTIONS (field 'user.id'), url text) SERVER bus OPTIONS (topic 'clicks');
CREATE FOREIGN TABLE urls (url text) SERVER bus OPTIONS (topic 'urls');
`

func request(t *testing.T, script string) plan.Request {
	login := map[string]string{"url": "postgres://app@db/shop"}
	return plan.Request{Text: declarations + script, Database: login, Directory: "/data", Catalog: newShop(), Observe: checked(t)}
}

func compile(t *testing.T, script string) (*plan.Script, error) {
	return plan.Compile(t.Context(), request(t, script))
}

func mustCompile(t *testing.T, script string) *plan.Script {
	t.Helper()
	s, err := compile(t, script)
	if err != nil {
		t.Fatalf("%.200s: %v", script, err)
	}
	return s
}
