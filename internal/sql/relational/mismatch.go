package relational

import (
	"fmt"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// A source has a mismatch once the key of a record has differed from the primary key in its value. A delete by key may then miss its row,
// so it fails (rule Q171).

// StoreMismatches lets each source of a plan that may get a mismatch keep that in its checkpoints.
func StoreMismatches(p *planv1.Plan) {
	for _, o := range p.GetOperators() {
		s := o.GetSource()
		if s.GetConnector() != nil && s.GetEncoding() != planv1.Encoding_ENCODING_TUPLES && !FromProgram(o) && s.GetRelations()[0].GetChanges() {
			o.StoresMismatch = true
		}
	}
}

// snapshotMismatches ends the part of each such source with a byte, which is 1 after a mismatch.
func (c *Chain) snapshotMismatches(all map[int][]byte) {
	for _, n := range c.nodes {
		if r, isSource := n.operator.(*reader); isSource && n.spec.GetStoresMismatch() {
			var mark byte
			if r.json.hasMismatch {
				mark = 1
			}
			all[n.index] = append(all[n.index], mark)
		}
	}
}

// restoreMismatch reports whether any former subtask of a source had a mismatch. A part from before that byte has only the clock.
func restoreMismatch(n *node) (bool, error) {
	if !n.spec.GetStoresMismatch() {
		return false, nil
	}
	restored, err := n.chain.host.Restored(n.index)
	for _, data := range restored {
		d := decoder{rest: data}
		if n.spec.GetSource().GetFollowsClock() {
			d.int()
		}
		if len(d.rest) > 0 && d.rest[0] == 1 {
			return true, err
		}
	}
	return false, err
}

func errMismatch(column string) error {
	return fmt.Errorf("the record deletes a row by its key, but the key of an earlier record does not match its column %s, so the row would stay; "+
		`set "key.format" if the keys are binary, or identify rows by their keys: k text OPTIONS (metadata 'key') PRIMARY KEY; then use --rebuild`, column)
}
