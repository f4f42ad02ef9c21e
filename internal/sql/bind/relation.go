package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// relation is an item of FROM, with the names that it provides.
type relation struct {
	node *logical.Node
	// fields has the columns of *, which need no qualifier.
	fields []field
	tables []rangeTable
	keyed  []keyedTable
	// sorted is set if a subquery has ORDER BY, and for a function that returns rows.
	sorted bool
	// order is that ORDER BY, if the nodes can sort by it and the subquery selects its columns.
	order []*planv1.SortKey
	// table is set if the relation is one table.
	table     *foreignTable
	wholeRows map[tableName]wholeRow
	// positions has the ordinality of each function that returns rows.
	positions []*planv1.Expr
	// lookup is the call, if the relation is lookup(t).
	lookup *ast.FuncCall
	// fromLeft has the values that the relation reads through LATERAL. A join has its right side's in lateral, until finishJoin.
	fromLeft, lateral logical.Bindings
	// subqueries has the subqueries in expressions over the relation.
	subqueries []knownSubquery
}

// field is a name for a column, or for the expression that merges two columns of USING.
type field struct {
	name  string
	value *planv1.Expr
	// origin is nil unless the script reads the field from a view of a database.
	origin *viewColumn
	// isRow is set for the only column of a function, which the name of its table also stands for.
	isRow bool
}

// rangeTable is a name that can qualify columns.
type rangeTable struct {
	name   tableName
	fields []field
}

// keyedTable says where a relation has the columns of a table with a primary key. The key counts from `start`.
type keyedTable struct {
	start, width int
	key          []uint32
}

func fieldNames(fields []field) []string {
	return logical.Map(fields, func(f field) string { return f.name })
}

func shiftFields(fields []field, distance int) []field {
	return logical.Map(fields, func(f field) field {
		f.value = logical.Shift([]*planv1.Expr{f.value}, distance)[0]
		return f
	})
}

func isStar(ref *ast.ColumnRef) bool {
	return ref != nil && ref.Fields[len(ref.Fields)-1].GetAStar() != nil
}

// qualified returns the fields among which the last part of a reference chooses.
func (r *relation) qualified(ref *ast.ColumnRef) ([]field, error) {
	qualifier := words(ref.Fields[:len(ref.Fields)-1])
	if len(qualifier) == 0 {
		return r.fields, nil
	}
	if len(qualifier) > 2 {
		return nil, refusal.Unsupported(ref.Location, "a name with a database", "write table.column")
	}
	name := qualifier[len(qualifier)-1]
	var found []rangeTable
	for _, t := range r.tables {
		if t.name.name == name && (len(qualifier) == 1 || t.name.schema == qualifier[0]) {
			found = append(found, t)
		}
	}
	switch len(found) {
	case 0:
		missing := refusal.At(ref.Location, undefinedTable, "missing FROM-clause entry for table %q", strings.Join(qualifier, "."))
		if names := logical.Map(r.tables, func(t rangeTable) string { return t.name.name }); len(names) > 0 {
			return nil, missing.WithHint("the tables here are: %s", strings.Join(names, ", "))
		}
		return nil, missing
	case 1:
		return found[0].fields, nil
	}
	return nil, refusal.At(ref.Location, duplicateAlias, "table reference %q is ambiguous", name)
}

func (r *relation) find(ref *ast.ColumnRef) (field, error) {
	fields, err := r.qualified(ref)
	if err != nil {
		return field{}, err
	}
	return findField(fields, ref.Fields[len(ref.Fields)-1].GetString_().GetSval(), ref.Location)
}

func findField(fields []field, name string, offset int32) (field, error) {
	matches := func(f field) bool { return f.name == name }
	i := slices.IndexFunc(fields, matches)
	switch {
	case i < 0 && slices.Contains(systemColumns, name):
		return field{}, refusal.Unsupported(offset, "the system column "+name, "")
	case i < 0:
		return field{}, unknown(offset, undefinedColumn, "column", name, fieldNames(fields))
	case slices.ContainsFunc(fields[i+1:], matches):
		return field{}, refusal.At(offset, ambiguousColumn, "column reference %q is ambiguous", name)
	}
	return fields[i], nil
}

// rename applies an alias, which hides the names of the relation's tables.
func (r *relation) rename(alias *ast.Alias, offset int32) error {
	if alias == nil {
		return nil
	}
	if len(alias.Colnames) > len(r.fields) {
		return refusal.At(offset, badReference, "table %q has %d columns available but %d columns specified",
			alias.Aliasname, len(r.fields), len(alias.Colnames))
	}
	r.fields = slices.Clone(r.fields)
	for i, name := range words(alias.Colnames) {
		r.fields[i].name = name
	}
	r.tables = []rangeTable{{tableName{name: alias.Aliasname}, r.fields}}
	return nil
}

// addTable adds a qualifier. Only tables of different schemas may have the same name.
func (r *relation) addTable(t rangeTable, offset int32) error {
	for _, other := range r.tables {
		if other.name.name == t.name.name && (other.name.schema == t.name.schema || other.name.schema == "" || t.name.schema == "") {
			return refusal.At(offset, duplicateAlias, "table name %q specified more than once", t.name.name).WithHint("give one of them an alias")
		}
	}
	r.tables = append(r.tables, t)
	return nil
}
