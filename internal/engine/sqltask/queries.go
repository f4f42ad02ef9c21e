package sqltask

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sharedKey takes the records without a key to one subtask, in order.
var sharedKey = []byte{0}

// edgeToProgram returns the way from a gate to the operator that takes the results of a program's query.
func (t *task) edgeToProgram(operator int) (relational.Writer, error) {
	edge := lists.Find(t.rt.Outputs(), func(e *holdfastv1.EdgeId) bool { return e.GetFromUid() == t.uid(operator) })
	if edge == nil {
		return nil, fmt.Errorf("no edge leads from %s to the program", t.uid(operator))
	}
	out := t.rt.EdgeOutput(edge)
	byKey := edge.GetPartitioning() == holdfastv1.Partitioning_PARTITIONING_HASH
	return func(key, record []byte) error {
		if byKey && len(key) == 0 {
			key = sharedKey
		}
		return out.PutRow(key, record, 0, slot.ToSubtask, slot.Origin{})
	}, nil
}
