package sqljob

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// connectorOf returns the connector of a source or a gate, or nil.
func connectorOf(o *planv1.Operator) *planv1.Connector {
	return cmp.Or(o.GetSource().GetConnector(), o.GetGate().GetConnector())
}

func usesDatabase(o *planv1.Operator) bool   { return connectorOf(o).GetName() == "postgres" }
func readsDatabase(o *planv1.Operator) bool  { return usesDatabase(o) && o.GetSource() != nil }
func writesDatabase(o *planv1.Operator) bool { return usesDatabase(o) && o.GetGate() != nil }

// operators returns the operators for which `keep` is true. `s` may be nil.
func (s *stored) operators(keep func(*planv1.Operator) bool) []*planv1.Operator {
	if s == nil {
		return nil
	}
	return lists.Filter(s.plan.GetOperators(), keep)
}

// has reports whether `fits` is true for any operator. `s` may be nil.
func (s *stored) has(fits func(*planv1.Operator) bool) bool {
	return s != nil && slices.ContainsFunc(s.plan.GetOperators(), fits)
}

func (s *stored) results() []*planv1.Result {
	return lists.FlatMap(s.plan.GetOperators(), func(o *planv1.Operator) []*planv1.Result { return o.GetGate().GetResults() })
}

func (s *stored) resultNames() []string { return lists.Map(s.results(), nameOf) }

func nameOf(r *planv1.Result) string { return strings.TrimPrefix(r.GetSchema()+"."+r.GetName(), ".") }

// writes reports whether the plan has a table, whose name is qualified and quoted. `s` may be nil.
func (s *stored) writes(table string) bool {
	return s != nil && slices.ContainsFunc(s.results(), func(r *planv1.Result) bool { return postgres.QualifiedName(r.Schema, r.Name) == table })
}

// openRegistry connects to the database of a source or a gate. The submission has authorized its secrets and its place.
func openRegistry(ctx context.Context, node Node, job string, s *stored, o *planv1.Operator) (*postgres.Registry, error) {
	return postgres.OpenRegistry(ctx, connectorOf(o).GetProperties(), node.Connectors().Env, ownerOf(node, job, s, o))
}

// newest returns the plan's last result with the name of another one, or nil.
func (s *stored) newest(like *planv1.Result) *planv1.Result {
	return lists.Last(lists.Filter(s.results(), func(r *planv1.Result) bool { return r.Schema == like.Schema && r.Name == like.Name }))
}

// eachTable calls `visit` with each table that a plan writes. It stops at the first error.
func (x *submission) eachTable(ctx context.Context, s *stored, visit func(*postgres.Registry, postgres.Table) error) error {
	return lists.Each(s.operators(writesDatabase), func(gate *planv1.Operator) error {
		registry, err := x.registry(ctx, s, gate)
		if err != nil {
			return err
		}
		tables, err := registry.Tables(ctx)
		if err != nil {
			return err
		}
		return lists.Each(tables, func(t postgres.Table) error { return visit(registry, t) })
	})
}

// registry is like openRegistry, for a connection that ends with the submission.
func (x *submission) registry(ctx context.Context, s *stored, o *planv1.Operator) (*postgres.Registry, error) {
	if opened := x.registries[o]; opened != nil {
		return opened, nil
	}
	opened, err := openRegistry(ctx, x.node, x.response.Name, s, o)
	if err == nil {
		x.registries[o] = opened
	}
	return opened, err
}

// tablesOf returns the quoted names of the tables that some operators of the plan store.
func (s *stored) tablesOf(parts []*planv1.Operator) (names []string) {
	for _, o := range parts {
		if o.GetTable() != nil {
			r := s.plan.Operators[o.Inputs[0].Operator].GetSource().GetRelations()[o.Inputs[0].Relation]
			names = append(names, postgres.QualifiedName(r.Schema, r.Name))
		}
	}
	return names
}
