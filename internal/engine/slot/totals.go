package slot

import (
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// totalsEvery is how often the totals that heartbeats carry are brought up to date.
const totalsEvery = 500 * time.Millisecond

// `totals` holds the counts and notices of an attempt's operators (section 17 of the protocol).
type totals struct {
	// `count` is nil for a task that counts nothing.
	count   func() []*holdfastv1.OperatorTotals
	notices map[string][]*holdfastv1.Notice
	// `stale` is set if the totals may have changed since sharedAt, when they were last copied for the heartbeats.
	stale    bool
	sharedAt time.Time
}

// CountWith sets the function that returns the chain's totals. That function is called between two records. Call CountWith while
// the task is being created.
func (rt *Runtime) CountWith(count func() []*holdfastv1.OperatorTotals) { rt.a.totals.count = count }

// Noticed reports whether an operator has already issued a notice of this kind in this attempt.
func (rt *Runtime) Noticed(operatorUID, kind string) bool {
	return rt.a.totals.noticed(operatorUID, kind)
}

// Notice logs the first notice of a kind for an operator, and keeps the notice for `holdfast describe`.
func (rt *Runtime) Notice(operatorUID, kind, text string) { rt.a.notice(operatorUID, kind, text) }

// Note is like Notice, but does not log the text, because the caller does.
func (rt *Runtime) Note(operatorUID, kind, text string) { rt.a.totals.note(operatorUID, kind, text) }

func (a *attempt) notice(operatorUID, kind, text string) {
	if a.totals.note(operatorUID, kind, text) {
		a.log.Warn(text, "of", operatorUID)
	}
}

func (t *totals) note(operatorUID, kind, text string) (first bool) {
	if t.noticed(operatorUID, kind) {
		return false
	}
	if t.notices == nil {
		t.notices = map[string][]*holdfastv1.Notice{}
	}
	t.notices[operatorUID] = append(t.notices[operatorUID], &holdfastv1.Notice{Kind: kind, Text: bounded(text, maxWhyBytes)})
	return true
}

func (t *totals) noticed(operatorUID, kind string) bool {
	return slices.ContainsFunc(t.notices[operatorUID], func(n *holdfastv1.Notice) bool { return n.GetKind() == kind })
}

// `now` returns a snapshot of the current totals.
func (t *totals) now() []*holdfastv1.OperatorTotals {
	if t.count == nil {
		return nil
	}
	all := t.count()
	for _, o := range all {
		o.Notices = slices.Clone(t.notices[o.GetOperatorUid()])
	}
	return all
}

// shareTotals copies the totals and the gauges for the heartbeats, if an update is due. shareTotals is called between two records.
// Gauges may change at any time.
func (a *attempt) shareTotals() {
	if at, due := a.totalsDue(); due && !time.Now().Before(at) {
		a.totals.stale, a.totals.sharedAt = a.probe.Metrics.ReadGauges(), time.Now()
		a.slot.session.progress.counted(a.totals.now())
	}
}

func (a *attempt) totalsDue() (time.Time, bool) {
	return a.totals.sharedAt.Add(totalsEvery), a.totals.stale
}
