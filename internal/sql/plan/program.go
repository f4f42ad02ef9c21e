package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

type (
	// Program describes what a program gives to its query, and what it takes from it.
	Program = bind.Program
	// Input is a stream or a table that the query of a program reads.
	Input = bind.Input
	// Stream describes the values of a program.
	Stream = bind.Stream
)

// completeForProgram chooses the key of a result that goes to a program, and refuses one that the program could not follow (rule Q32).
func completeForProgram(r *planv1.Result, o *logical.Output, f *facts) error {
	changes := o.Table.Endpoint.Encoding == planv1.Encoding_ENCODING_CHANGES
	switch {
	case o.Query.Any(looksUpStream):
		return refusal.Unsupported(o.Offset, "lookup in a stream that does not end",
			"its initial snapshot has no known end; use a plain join, or declare its topic in the query with CREATE FOREIGN TABLE")
	case len(r.Key) > 0:
		r.Unique = f.isUnique(setOf(ints(r.Key)))
	case changes && len(f.keys) > 0 && !isDirect(o, f):
		keys, _ := resultKeys(o, f)
		r.Key = uints(slices.MinFunc(keys, func(a, b columnSet) int { return len(a) - len(b) }))
		r.Unique = true
		r.Surrogate = len(r.Key) == 0
	case f.appends || f.ends:
	case changes:
		return refusal.At(o.Offset, refusal.CodeUnsupported, "the rows of this query can change, and no columns are known to identify them").
			WithHint("select the keys of its tables too, or name the key of the result")
	default:
		return refusal.At(o.Offset, refusal.CodeUnsupported, "the rows of this query can change, but the program takes plain rows").
			WithHint("%s", changesHint(o, f, "take the result as changes", "windows give plain rows if their input names its event time"))
	}
	return nil
}

func looksUpStream(n *logical.Node) bool {
	return isLookup(n) && n.Inputs[len(n.Inputs)-1].Reads(func(t *logical.Table) bool {
		return t.Endpoint.Connector == logical.Stream && !t.Endpoint.Bounded
	})
}
