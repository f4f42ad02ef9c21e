package bind

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Obstacles collects all refusals of a view, in a second attempt that leaves out each refused part (rule Q75). The plan of that attempt
// never runs. A nil Obstacles tolerates nothing.
type Obstacles struct {
	messages []string
	// incomplete is set once a table or a condition has been left out.
	incomplete bool
}

// maxObstacles keeps the list readable, and the stored plan small.
const maxObstacles = 30

// Tolerate notes a refusal and returns nil. It returns any other error, and a refusal for size, unchanged.
func (o *Obstacles) Tolerate(err error) error {
	r, ok := errors.AsType[*refusal.Error](err)
	if o == nil || !ok || r.Code == tooComplex {
		return err
	}
	if r.Code != notSupported && r.Code != notReady { // an unknown name or a wrong type follows from a part that was left out
		return nil
	}
	for _, message := range r.Messages() {
		if len(o.messages) < maxObstacles {
			o.messages = addMessage(o.messages, message)
		}
	}
	return nil
}

// Incomplete reports whether the query may lack some of its tables or conditions.
func (o *Obstacles) Incomplete() bool { return o != nil && o.incomplete }

// addMessage adds a message to a list, unless the list already says the same.
func addMessage(all []string, message string) []string {
	if slices.ContainsFunc(all, func(known string) bool { return strings.Contains(known, message) }) {
		return all
	}
	return append(all, message)
}

// withOtherReasons returns the first refusal of a statement, together with all others.
func (b *binder) withOtherReasons(first *refusal.Error, statement *ast.Node, plan func(*Script) error) *refusal.Error {
	if first.Code == tooComplex {
		return first
	}
	o := &Obstacles{messages: first.Messages()}
	b.findObstacles(o, statement, plan)
	all := *first
	all.Others = o.messages[1:]
	return &all
}

// findObstacles makes the second attempt. Its failure only ends the list, because the database can recompute the view in any case.
func (b *binder) findObstacles(o *Obstacles, statement *ast.Node, plan func(*Script) error) {
	b.script.Obstacles = o
	defer func() {
		b.script.Obstacles = nil
		if r := recover(); r != nil {
			o.messages = append(o.messages, fmt.Sprintf("the search for further reasons has hit a bug in Holdfast; please report it: %v", r))
		}
	}()
	_ = o.Tolerate(b.try(statement, plan))
}

func (b *binder) tolerate(err error) error { return b.script.Obstacles.Tolerate(err) }

// leaveOut is like tolerate, for a table or a condition.
func (b *binder) leaveOut(err error) error {
	if err != nil && b.script.Obstacles != nil {
		b.script.Obstacles.incomplete = true
	}
	return b.tolerate(err)
}

// omittedType marks a column whose expression was left out. Any expression that reads the column is left out too.
var omittedType = &planv1.Type{Kind: planv1.Kind_KIND_INT4, Name: "omitted"}

func isOmitted(e *planv1.Expr) bool {
	return e.Type.Kind == omittedType.Kind && e.Type.Name == omittedType.Name
}

// standIn returns a relation without rows, in place of one that was left out.
func standIn(name tableName, columns []*planv1.Column) *relation {
	node := &logical.Node{Op: logical.Values{}, Types: logical.Map(columns, (*planv1.Column).GetType)}
	return (&query{node: node, names: namesOf(columns)}).relation(name)
}

// acceptedParts returns the largest parts of a refused expression that can be bound, and notes the refusals of the others.
func (s scope) acceptedParts(m protoreflect.Message) (all []*planv1.Expr) {
	for _, part := range partsOf(m) {
		switch n, _ := part.Interface().(*ast.Node); {
		case n.GetSelectStmt() != nil: // it has another scope
			continue
		case n.GetSubLink() != nil || isDelegable(n) && n.GetAConst() == nil:
			e, err := s.bind(n)
			if err == nil {
				all = append(all, e)
			}
			if err == nil || s.tolerate(err) != nil {
				continue
			}
		}
		all = append(all, s.acceptedParts(part)...)
	}
	return all
}

// omitTarget returns the substitute for a refused column of a select list.
func (s *selection) omitTarget(n *ast.Node, refused error) (*planv1.Expr, error) {
	if err := s.tolerate(refused); err != nil {
		return nil, err
	}
	s.acceptedParts(n.ProtoReflect())
	s.rowCalls = nil // some of them may be gone
	return logical.Null(omittedType), nil
}

// omitCondition returns the accepted parts of a refused condition.
func (s scope) omitCondition(n *ast.Node, refused error) ([]*planv1.Expr, error) {
	if err := s.leaveOut(refused); err != nil {
		return nil, err
	}
	parts := slices.DeleteFunc(s.acceptedParts(n.ProtoReflect()), func(e *planv1.Expr) bool { return e.Type.Kind != planv1.Kind_KIND_BOOL })
	return append(logical.Map(parts, isolateNow), logical.True()), nil
}

// omitGroups treats a SELECT with a refused item of GROUP BY as if it grouped by all columns.
func (s *selection) omitGroups(refused error) error {
	if err := s.tolerate(refused); err != nil || refused == nil {
		return err
	}
	for _, n := range s.stmt.GroupClause {
		if n.GetGroupingSet() == nil && n.GetRowExpr() == nil {
			_, err := s.addGroup(n)
			if err := s.tolerate(err); err != nil {
				return err
			}
		}
	}
	s.groups = s.from.node.Columns()
	s.sets = nil
	return nil
}

// unifySides is like unify, for a column of a set operation. A side that was left out gets the type of the other.
func (b *binder) unifySides(construct string, offset int32, left, right *planv1.Expr) ([]*planv1.Expr, error) {
	switch {
	case isOmitted(left):
		return []*planv1.Expr{logical.Null(typed(right).Type), typed(right)}, nil
	case isOmitted(right):
		return []*planv1.Expr{typed(left), logical.Null(typed(left).Type)}, nil
	}
	return b.unify(construct, offset, left, right)
}
