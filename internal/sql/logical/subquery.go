package logical

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Use says what an outer query takes from a subquery.
type Use int

const (
	// Scalar is the value in the only row, or null.
	Scalar Use = iota
	// Exists is true if there is a row.
	Exists
	// Some is the OR of Test over all rows.
	Some
	// AllRows is for a Lateral node.
	AllRows
)

// Subquery is a query that is evaluated for each row of an outer query.
type Subquery struct {
	Use   Use
	Query *Node
	// Parameters has an id for each argument of the placeholder. Query may also use the parameters of the subqueries around it.
	Parameters []int
	// Test refers to the columns of Query, and to parameters.
	Test   *planv1.Expr
	Offset int32
}

// Subqueries has the subqueries of a script, by the ids in their placeholders.
type Subqueries struct {
	All        []*Subquery
	parameters int
}

// Add adds a subquery, and returns its id.
func (s *Subqueries) Add(q *Subquery) int {
	s.All = append(s.All, q)
	return len(s.All) - 1
}

// Bindings pairs the parameters of a subquery with expressions over the outer row.
type Bindings struct {
	Parameters []int
	Arguments  []*planv1.Expr
}

// Parameter returns the parameter that stands for an expression, and adds one to the bindings if necessary.
func (s *Subqueries) Parameter(b *Bindings, e *planv1.Expr) *planv1.Expr {
	i := Intern(&b.Arguments, e)
	if i == len(b.Parameters) {
		b.Parameters = append(b.Parameters, s.parameters)
		s.parameters++
	}
	return expr.Parameter(b.Parameters[i], e.Type)
}

// Fill replaces the parameters in some expressions with their arguments.
func (b Bindings) Fill(all ...*planv1.Expr) []*planv1.Expr {
	return Map(all, func(e *planv1.Expr) *planv1.Expr {
		return Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			if i := slices.Index(b.Parameters, expr.ParameterOf(part)); i >= 0 {
				return Relabel(b.Arguments[i], part.Type)
			}
			return nil
		})
	})
}

// Lateral turns an inner or left join, whose right side has parameters, into a Lateral node.
func (s *Subqueries) Lateral(join *Node, b Bindings) *Node {
	id := s.Add(&Subquery{Use: AllRows, Query: join.Inputs[1], Parameters: b.Parameters, Offset: join.Offset})
	all := append([]*planv1.Expr{expr.Subquery(id, True().Type, b.Arguments)}, join.Exprs...)
	return Node{Op: Lateral{Outer: join.Outer()[0]}, Types: join.Types, Exprs: all, Offset: join.Offset}.With(join.Inputs[0])
}

// AnyPart reports whether f is true for one of the expressions, or for a part of one.
func AnyPart(f func(*planv1.Expr) bool, all ...*planv1.Expr) bool {
	return slices.ContainsFunc(all, func(e *planv1.Expr) bool { return f(e) || AnyPart(f, Arguments(e)...) })
}

// HasSubquery reports whether an expression has the placeholder of a subquery.
func HasSubquery(e *planv1.Expr) bool {
	_, _, ok := expr.SubqueryOf(e)
	return ok || slices.ContainsFunc(Arguments(e), HasSubquery)
}

// Unit returns a node with one row and no columns.
func Unit() *Node { return &Node{Op: Values{Rows: [][]*planv1.Expr{nil}}} }
