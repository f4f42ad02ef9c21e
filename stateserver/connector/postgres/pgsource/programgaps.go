package pgsource

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// onGap returns the error that suspends the job because of a gap, and names the user's choices.
func (r *programConsumer) onGap(g *gap) error {
	return r.suspendWith(g, fmt.Sprintf("%s (%s).", g.what, g.kind))
}

// suspendWith is like onGap, with the text that precedes the choices.
func (r *programConsumer) suspendWith(g *gap, cause string) error {
	const stay = "; rows that were deleted in the gap stay downstream"
	var effect string
	switch {
	case g.kind == gapNotInserted:
		effect = "skips the updates and deletes up to now"
	case g.kind == gapTruncated:
		effect = "continues, and the removed rows stay downstream; the property on-truncate=ignore always does so"
	case r.readsAgain():
		effect = "reads the current rows again (with the property after-gap=continue, it does not)" + stay
	default:
		effect = "continues without the missed changes (with the property after-gap=read-again, it reads the current rows again)" + stay
	}
	text := fmt.Sprintf("%s `holdfast resume %s --accept-gap` %s", cause, r.spec.Owner.JobName, effect)
	if r.Mode != modeLatest { // otherwise a new job begins where the slot is, which is before the gap
		text += ". For an exact result, " + r.fromScratch(g.kind == gapUndecodable)
	}
	return &gapError{text, &source.OffsetOutOfRangeError{Topic: splitTopic, Offset: r.state.Offset, First: r.state.Offset, Gap: g.kind}}
}

// fromScratch returns the advice for a new job. A fresh start has no effect on a job that runs, as it does after an accepted gap. If
// `dropsSlot` is set, the new job must not get the old slot.
func (r *programConsumer) fromScratch(dropsSlot bool) string {
	cancel := "holdfast cancel " + r.spec.Owner.JobName
	if dropsSlot {
		cancel += " --purge"
	}
	return fmt.Sprintf("run `%s`, empty the job's targets, and start the program with `holdfast run --fresh`", cancel)
}

// withState completes an error with what the job's state says about its cause. Only a job that is suspended with a gap can accept one,
// so an obstacle that comes with a gap becomes one. The user then resumes the job only once.
func (r *programConsumer) withState(err error) error {
	if lack, ok := errors.AsType[missingColumn](err); ok {
		if g := r.rules.missingColumnGap(r.formerShape(lack.table), lack.table); g != nil {
			return needsUser("%s", g.what)
		}
	}
	if o, ok := errors.AsType[*obstacle](err); ok && o.gap != "" && !r.bounded() && r.formerShape(o.table) != nil {
		return r.suspendWith(&gap{kind: o.gap}, fmt.Sprintf("%s Changes may have been missed (%s). After that repair,", o.text, o.gap))
	}
	return err
}

// resume implements gapHandler.
func (r *programConsumer) resume(t *followed, was *progress, accepted *gap, moved bool, since lsn) *progress {
	t.progress = was
	if r.accepts {
		t.Since = since
	}
	if accepted != nil {
		r.acceptGap(t, accepted, moved)
	}
	r.noteNewColumns(t)
	return t.progress
}

// acceptGap lets a table continue after a gap that the user has accepted.
func (r *programConsumer) acceptGap(t *followed, accepted *gap, moved bool) {
	p, was := t.progress, r.shapes[t.given]
	if moved || was.OID != t.OID {
		p.Count, p.CountOf = 0, 0
	}
	effect := "the source continues without the missed changes"
	switch sameKeys := was.OID == t.OID && slices.Equal(was.Key, t.Key); {
	case r.readsAgain() || p.Reading != nil && !sameKeys:
		p.Reading, effect = &reading{Again: true}, t.Name+" is read again"
	case p.Reading != nil && moved && p.Reading.Snapshot != nil:
		p.Reading.Snapshot = &snapshot{} // its end and its transactions may belong to another log
	}
	r.options.Notice("gap", fmt.Sprintf("%s (%s); the gap was accepted, and %s", accepted.what, accepted.kind, effect))
}

// compare implements `rules`.
func (c programRules) compare(was *shape, t *table) *gap {
	g := cmp.Or(identityGap(was, t), c.missingColumnGap(was, t), c.typeGap(was, t), c.contentGap(was, t))
	if g != nil && (g.kind == gapPartitionRewrite || g.kind == gapPartitionRemoved) {
		g.what += "; the property on-truncate=ignore allows that"
	}
	return g
}

// missingColumnGap returns a gap if a field of the program has lost its column, and would be null from now on. `was` may be nil.
func (c programRules) missingColumnGap(was *shape, t *table) *gap {
	if was == nil || c.fields == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(was.Columns)) {
		if !c.wanted(name) || slices.ContainsFunc(t.columnNames(), sameColumn(name)) {
			continue
		}
		i := slices.IndexFunc(t.Columns, func(now column) bool { return now.Number == was.Columns[name].Number })
		if i < 0 {
			return gapOf(gapColumnMissing, "the column %q of %s was dropped, but the program's rows have the field %[1]q; remove the field in a new version "+
				"of the program", name, t.Name)
		}
		if now := t.Columns[i].Name; !c.wanted(now) || len(c.spec.Topics) == 1 { // with several tables, the field may serve another one
			return gapOf(gapColumnMissing, "the column %q of %s was renamed to %q, but the program's rows have the field %[1]q; rename the field in a new "+
				"version of the program, or run: ALTER TABLE %[2]s RENAME %[4]s TO %s;", name, t.Name, now, quote(now), quote(name))
		}
	}
	return nil
}
