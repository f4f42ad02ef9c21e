package relational

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// unknownCall stands in a stored group for the accumulator of a call that is younger than the group (rule Q111). It is the size -1.
var unknownCall = []byte{1}

// TakesCall reports whether the state of an aggregate stays valid if a call is appended.
func TakesCall(o *planv1.Operator, c *planv1.AggregateCall) bool {
	longer := proto.CloneOf(o)
	longer.GetAggregate().Calls = append(longer.GetAggregate().Calls, c)
	return markedCalls(o) == 0 || markedCalls(longer) != 0
}

// restore reads a stored group. It returns the number of calls that the aggregate had when the group was stored.
func (gs *groups) restore(g *group, stored []byte) (calls int, _ error) {
	d := decoder{rest: stored}
	g.spellings.merge(&d)
	for ; calls < len(gs.calls) && len(d.rest) > 0; calls++ {
		if rest, isUnknown := bytes.CutPrefix(d.rest, unknownCall); isUnknown {
			d.rest = rest
			g.unknown = append(g.unknown, calls)
		} else if err := g.accumulators[calls].Merge(d.sized()); err != nil {
			return 0, err
		}
	}
	for i := calls; i < len(gs.calls); i++ {
		switch c := gs.calls[i]; {
		case c.Added:
			g.unknown = append(g.unknown, i)
		case c.Column != nil:
			return 0, errMalformed
		default:
			for _, keys := range g.spellings {
				g.accumulators[i].Add(value.Value{}, keys.count)
			}
		}
	}
	return calls, d.err
}

// knows reports whether a call has seen all rows of the group.
func (g *group) knows(call int) bool { return !slices.Contains(g.unknown, call) }
