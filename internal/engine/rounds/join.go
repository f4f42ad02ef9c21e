package rounds

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Join adds a join.
func (g *Graph) Join(step Step, left, right *chain.KeyedStream[string, Row], j Join, assigner window.Assigner) *chain.Stream[Row] {
	pair := window.Pairing[Row, Row, Row]{LeftOuter: j.LeftOuter, Waits: j.Waits, MayWait: j.MayWait, JoinIn: pairOf}
	if j.RightOuter {
		pair.JoinIn, pair.JoinRight = fullPairOf, unmatchedRight
	}
	fn := &rowJoin{join: j}
	switch j.Kind {
	case WindowJoin:
		fn.rowJoiner = window.NewWindowJoin(left, right, step.UID, window.Plan{Assigner: assigner, Lateness: j.Lateness}, pair)
	case IntervalJoin:
		fn.rowJoiner = window.NewIntervalJoin[string](g.graph, step.UID, j.Lower, j.Upper, pair)
	default:
		fn.table, fn.rowJoiner = true, window.NewTableJoin[string](j.Kind == TableJoinAsOf, tableValue, j.Merge, pair)
	}
	return g.Settle(step, window.AddJoin(left, right, step.UID, false, rowJoiner(fn)))
}

// pairOf returns the row with which the program is called for two joined rows. It is valid until the end of the round.
func pairOf(op *chain.Operator, l Row, r *Row) Row {
	more := taskOf(op).pairs.next()
	more.Has = HasRight
	switch {
	case r == nil:
		more.Right = nil
	case r.Value == nil: // null would mean that there is no partner
		more.Right = []byte{}
	default:
		more.Right = r.Value
	}
	return Row{Key: l.Key, Value: l.Value, More: more}
}

// fullPairOf is like pairOf for a full outer join, in which a null left value would mean that there is no partner.
func fullPairOf(op *chain.Operator, l Row, r *Row) Row {
	if l.Value == nil {
		l.Value = []byte{}
	}
	return pairOf(op, l, r)
}

func unmatchedRight(op *chain.Operator, r Row) (Row, error) {
	return pairOf(op, Row{Key: r.Key}, &r), nil
}

// pairRoom has the More of each joined pair of a round, and reuses them in the next round. Only Has and Right are ever set.
type pairRoom struct {
	all  []*More
	used int
}

// keptPairs is the most pairs that a task keeps room for.
const keptPairs = 4 * queueRows

func (p *pairRoom) next() *More {
	if p.used == keptPairs {
		return new(More)
	}
	if p.used == len(p.all) {
		block := make([]More, 64)
		for i := range block {
			p.all = append(p.all, &block[i])
		}
	}
	p.used++
	return p.all[p.used-1]
}

// `reset` frees all pairs. No queue may have rows.
func (p *pairRoom) reset() {
	for _, more := range p.all[:p.used] {
		more.Right = nil
	}
	p.used = 0
}

// tableValue returns the value of a table's row, or nil if the row is a deletion.
func tableValue(r Row) *Row {
	if r.Value == nil {
		return nil
	}
	return &Row{Value: r.Value}
}

type rowJoiner = window.Joiner[string, Row, Row, Row]

// rowJoin wraps a join of rows, and checks the rows' values against the declared types.
type rowJoin struct {
	rowJoiner
	join  Join
	table bool
}

func (j *rowJoin) Definition() *holdfastv1.OperatorDefinition {
	d := j.rowJoiner.Definition()
	if j.join.Kind == TableJoinAsOf {
		d.WrappedStates = []string{"rows of the simple mode"} // rows are stored in base64, which Go and Python programs do not read
	}
	return d
}

// Open gives the attempt its own copy of the join, and opens the copy.
func (j *rowJoin) Open(op *chain.Operator) error {
	values := rowValues{op, map[string]string{window.LeftState: j.join.LeftType, window.RightState: j.join.RightType}}
	op.Values = values
	if j.join.Kind == TableJoinAsOf {
		op.Values = asOfValues{values}
	}
	j.rowJoiner = chain.Copy(j.rowJoiner)
	return j.rowJoiner.Open(op)
}

func (j *rowJoin) TakeLeft(r Row, out *chain.Collector[Row]) error {
	if err := checkNumber(j.join.LeftType, r); err != nil {
		return err
	}
	return j.rowJoiner.TakeLeft(r, out)
}

func (j *rowJoin) TakeRight(r Row, out *chain.Collector[Row]) error {
	if deletes := j.table && r.Value == nil; !deletes {
		if err := checkNumber(j.join.RightType, r); err != nil {
			return err
		}
	}
	return j.rowJoiner.TakeRight(r, out)
}
