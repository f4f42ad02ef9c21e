package logical

import planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"

// Op is what a Node does: a value of one of the types in this file. Each type switch over an Op must list all of them, without a
// default, so that a new operation needs a decision in each pass. TestOperations_SwitchesAreComplete checks that.
type Op interface{ isOp() }

// Is reports whether the operation of a node is a T.
func Is[T Op](n *Node) bool {
	_, ok := n.Op.(T)
	return ok
}

// Scan emits the columns Picks of a table.
type Scan struct {
	Table *Table
	Picks []int
}

// Values emits constant rows.
type Values struct{ Rows [][]*planv1.Expr }

// Filter keeps the rows for which all Exprs are true. It evaluates them in order.
type Filter struct{}

// Project computes Exprs.
type Project struct{}

// Repeat emits each row Exprs[0] times.
type Repeat struct{}

// Expand emits each row once for each result of its Calls, as [planv1.Expand] does. Their arguments are columns or constants.
type Expand struct {
	Calls             []*planv1.Expr
	Ordinality, Outer bool
}

// Join emits the pairs of rows for which all Exprs are true.
type Join struct {
	// Outer says for each side whether its rows are also emitted without a partner.
	Outer [2]bool
	// Lookup is set if the right side is lookup(t).
	Lookup bool
}

// AsOf joins each left row with the latest right row up to its time, or with nulls, as [planv1.AsOf] does. Both inputs begin with the
// Keys and the time. On the right, the columns of Ties come next.
type AsOf struct {
	Keys   int
	Strict bool
	Ties   []*planv1.SortKey
}

// Aggregate groups by the first Keys columns, and emits those and the results of Calls.
type Aggregate struct {
	// The last Dependent of the Keys are determined by the others.
	Keys, Dependent int
	Calls           []*planv1.AggregateCall
	// Label names the construct that the aggregate implements, such as DISTINCT.
	Label string
}

// Top ranks the rows of each partition, and keeps the first ones. A rank without a limit is a Top while a condition can still limit it.
type Top struct{ *planv1.Top }

// Window keeps all rows, and appends the results of Calls.
type Window struct {
	Partition, Order []*planv1.SortKey
	Calls            []*planv1.WindowCall
}

// Union emits the rows of all inputs.
type Union struct{}

// Lateral joins each row with the rows of the subquery Exprs[0], on the other Exprs. If Outer is set, rows without a partner stay.
type Lateral struct{ Outer bool }

// Shared emits its input. Its readers get the same operators, and so the same choice among ties and equal values.
type Shared struct {
	Readers int
	// Needed collects the columns that the readers need.
	Needed *[]int
}

// Named emits its input, which is a view or a WITH query.
type Named struct{ Readers int }

// Hop emits each row Count times, and moves the last column back by Slide microseconds for each further copy.
type Hop struct{ Slide, Count int64 }

// Sessions appends the start and the end of each row's session. The input begins with the Keys and the time.
type Sessions struct {
	Keys int
	// Gap is in microseconds.
	Gap int64
	// If Grouped is set, a session has one row, with the Keys and the results of Calls.
	Grouped bool
	Calls   []*planv1.AggregateCall
}

// Clock is a Filter whose Exprs compare columns with now().
type Clock struct{}

// ClockRow has one row with Values, whose column 0 is now(). It ignores the rows of its input.
type ClockRow struct{ Values []*planv1.Expr }

// Delegate appends what the database computes: an answer for each of Calls, or the rank of each row that Top needs.
type Delegate struct{ *planv1.Delegate }

func (Delegate) isOp()  {}
func (Scan) isOp()      {}
func (Values) isOp()    {}
func (Filter) isOp()    {}
func (Project) isOp()   {}
func (Repeat) isOp()    {}
func (Expand) isOp()    {}
func (Join) isOp()      {}
func (AsOf) isOp()      {}
func (Aggregate) isOp() {}
func (Top) isOp()       {}
func (Window) isOp()    {}
func (Union) isOp()     {}
func (Lateral) isOp()   {}
func (Shared) isOp()    {}
func (Named) isOp()     {}
func (Hop) isOp()       {}
func (Sessions) isOp()  {}
func (ClockRow) isOp()  {}
func (Clock) isOp()     {}
