package plan

import (
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

// checkOrder refuses, or warns of, an ORDER BY that a gate cannot keep: over an endless input, it sorts only the rows of each step.
func (s *Script) checkOrder(outputs []*logical.Output) error {
	for _, o := range outputs {
		if len(o.Order) == 0 || o.SortOffset == 0 || ends(o.Query) {
			continue
		}
		if onlyAppends(o) {
			return refusal.Unsupported(o.SortOffset, "ORDER BY over an unbounded input, for an append-only target,",
				"a later row may belong before rows that are already written; remove ORDER BY and sort when you read, or use an input that ends")
		}
		s.Warnings = append(s.Warnings, "the input does not end, so ORDER BY sorts only the rows of each step")
	}
	return nil
}
