package plan

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// readTables lets an operator of a view read the job's tables instead of its own.
func (g *grafter) readTables(o *planv1.Operator, result *planv1.Result) {
	for _, in := range o.Inputs {
		e := g.ends[in]
		if !g.storesTable(e.from) {
			continue
		}
		wanted := g.relationOf(e.from.Inputs[0])
		e.from, e.parts = g.tableLike(e.from, result)
		g.ends[in] = e
		stored := &planv1.Relation{Columns: lists.FlatMap(e.parts, func(part *planv1.Input) []*planv1.Column { return g.relationOf(part).Columns })}
		picks := logical.Map(wanted.Columns, func(c *planv1.Column) *planv1.Expr { return expr.Column(columnLike(stored, c), c.Type) })
		in.Steps = slices.Insert(in.Steps, 0, projection(picks))
		if !g.fresh[e.parts[len(e.parts)-1]] { // otherwise the edge gets each row when that part arrives
			in.Replay = g.id
		}
	}
}

func (g *graph) relationOf(part *planv1.Input) *planv1.Relation { return g.ends[part].relation }

// tableLike returns a table operator of the job, and those of its parts that have all that a view's own table has (rules Q81, Q82 and
// Q141). Only the last part may be fresh, so the columns that it still gains move no others.
func (g *grafter) tableLike(own *planv1.Operator, result *planv1.Result) (*planv1.Operator, []*planv1.Input) {
	e := g.ends[own.Inputs[0]]
	source, wanted := g.sourceLike(e.from.GetSource()), proto.CloneOf(e.relation)
	wanted.Recomputation = e.from.GetSource().Recomputation
	tables, _ := partition(g.Operators, func(o *planv1.Operator) bool {
		return g.storesTable(o) && g.ends[o.Inputs[0]].from == source && (own.Paged || !o.Paged)
	})
	for _, o := range tables {
		for _, part := range o.Inputs {
			if stored := g.relationOf(part); proto.Equal(merged(stored, wanted), stored) {
				return o, []*planv1.Input{part}
			}
		}
	}
	for _, o := range tables {
		if parts := g.extend(o, wanted); parts != nil {
			return o, parts
		}
	}
	o := &planv1.Operator{Description: own.Description, Single: true, Packed: true, Paged: own.Paged, Kind: &planv1.Operator_Table{Table: &planv1.Table{}}}
	if wanted.Recomputation != nil {
		o.Build = result.Build.Id
	}
	wanted.Id = cmp.Or(o.Build, newID())
	o.Uid = uidOf(wanted.Name, "table", wanted.Id)
	g.Operators = append(g.Operators, o)
	return o, []*planv1.Input{g.addPart(o, source, wanted)}
}

func (g *grafter) addPart(table, source *planv1.Operator, r *planv1.Relation) *planv1.Input {
	source.GetSource().Relations = append(source.GetSource().Relations, r)
	part := g.link(table, edgeEnds{from: source, relation: r})
	g.fresh[part] = true
	return part
}

// extend returns the parts of a table that have the wanted columns, after it has added those that were missing. It returns nil if the
// table cannot get them.
func (g *grafter) extend(table *planv1.Operator, wanted *planv1.Relation) []*planv1.Input {
	last := table.Inputs[len(table.Inputs)-1]
	hasParts := table.Paged && len(wanted.Key) > 0
	if merged(g.relationOf(last), withColumns(wanted, nil)) == nil || !hasParts && !g.fresh[last] {
		return nil
	}
	parts, missing := g.partsWith(table, wanted)
	if len(missing.Columns) == len(missing.Key) && len(parts) > 0 {
		return parts
	}
	if g.fresh[last] {
		stored := g.relationOf(last)
		if both := merged(stored, missing); both != nil {
			stored.Columns = both.Columns
			stored.Generated = both.Generated
			return append(parts, last)
		}
		return nil
	}
	table.GetTable().LastPart++
	missing.Part = table.GetTable().LastPart
	missing.Id = newID()
	return append(parts, g.addPart(table, g.ends[last].from, missing))
}

// partsWith returns the parts from before this graft that have some wanted columns, and a relation with the key and the other columns.
// The source checks a generated column against the others of its relation, so such columns stay together.
func (g *grafter) partsWith(table *planv1.Operator, wanted *planv1.Relation) (parts []*planv1.Input, missing *planv1.Relation) {
	if len(wanted.Generated) > 0 || len(wanted.Key) == 0 {
		return nil, wanted
	}
	columns, _ := partition(wanted.Columns, func(c *planv1.Column) bool { return !slices.Contains(pick(wanted.Columns, ints(wanted.Key)), c) })
	for _, part := range table.Inputs {
		found, others := partition(columns, func(c *planv1.Column) bool { return columnLike(g.relationOf(part), c) >= 0 })
		if len(found) > 0 && !g.fresh[part] {
			parts = append(parts, part)
			columns = others
		}
	}
	return parts, withColumns(wanted, columns)
}

// withColumns returns a relation with the key of another, followed by some other columns.
func withColumns(r *planv1.Relation, columns []*planv1.Column) *planv1.Relation {
	narrow := proto.CloneOf(r)
	narrow.Columns = append(pick(r.Columns, ints(r.Key)), columns...)
	narrow.Generated = nil
	narrow.Key = uints(logical.Range(len(r.Key)))
	return narrow
}

func columnLike(r *planv1.Relation, like *planv1.Column) int {
	return slices.IndexFunc(r.Columns, func(c *planv1.Column) bool { return proto.Equal(c, like) })
}

func columnNamed(r *planv1.Relation, name string) int {
	return slices.IndexFunc(r.Columns, func(c *planv1.Column) bool { return c.Name == name })
}

// merged returns `stored` with the further columns of `wanted`, or nil unless both describe one table in the same way.
func merged(stored, wanted *planv1.Relation) *planv1.Relation {
	keyOf := func(r *planv1.Relation) []string { return namesOf(pick(r.Columns, ints(r.Key))) }
	switch {
	case stored.Schema != wanted.Schema || stored.Name != wanted.Name || !catalog.IsTable(stored) || !catalog.IsTable(wanted),
		stored.InsertsOnly != wanted.InsertsOnly || !slices.Equal(keyOf(stored), keyOf(wanted)),
		stored.Only != wanted.Only || !slices.Equal(stored.Children, wanted.Children):
		return nil
	}
	both := proto.CloneOf(stored)
	for _, c := range wanted.Columns {
		if i := columnNamed(stored, c.Name); i < 0 {
			both.Columns = append(both.Columns, c)
		} else if !proto.Equal(stored.Columns[i], c) {
			return nil
		}
	}
	for name, expression := range wanted.Generated {
		if cmp.Or(stored.Generated[name], expression) != expression {
			return nil
		}
	}
	proto.Merge(both, &planv1.Relation{Generated: wanted.Generated})
	return both
}
