package publish

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Policy says what happens to a row that a target rejects (rule K8). The zero value stops the sink.
type Policy struct {
	Action holdfastv1.RecordErrorAction
	// InARow is how many consecutive rows may be rejected; 0 means any number. Share is the fraction of each minute's rows that may
	// be rejected.
	InARow uint64
	Share  float64
}

// shareFrom is the threshold for Policy.Share: the share is enforced only once this many rows have been rejected within a minute.
const shareFrom = 100

// `tolerance` tracks the rows that earlier commits rejected, so that a Policy can be enforced across commits.
type tolerance struct {
	Policy
	streak         uint64 // the number of consecutive rejected rows at the end of the last commit
	since          time.Time
	rows, rejected uint64
}

func (t *tolerance) committed(o *Output, now time.Time) {
	t.streak = o.streakBefore(o.Records())
	if now.Sub(t.since) > time.Minute {
		t.since, t.rows, t.rejected = now, 0, 0
	}
	t.rows += o.Records()
	t.rejected += uint64(len(o.rejected))
}

// streakBefore counts the consecutive rejected rows that precede the row at `index`.
func (o *Output) streakBefore(index uint64) (n uint64) {
	for ; n < index; n++ {
		if !o.rejected[index-n-1] {
			return n
		}
	}
	return n + o.tolerance.streak
}

// Reject reports a row that the target does not accept. The reason must not quote the row's values. If Reject returns an error, the
// commit must fail with that error. Otherwise the commit continues without the row, and includes the row as a dead letter if the
// result `keep` is set.
func (o *Output) Reject(r Row, reason string) (keep bool, err error) {
	t := o.tolerance
	if t.Action == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED {
		return false, Rejected(r, reason)
	}
	o.rejected[r.Index] = true
	if t.InARow > 0 && o.streakBefore(r.Index) >= t.InARow {
		return false, Rejected(r, fmt.Sprintf("%s; the %d rows before it were rejected too, which is the sink's limit (rejected-rows.tolerable-in-a-row)", reason, t.InARow))
	}
	if n := t.rejected + uint64(len(o.rejected)); n >= shareFrom && t.Share < 1 && float64(n) > t.Share*float64(t.rows+o.Records()) {
		return false, Rejected(r, fmt.Sprintf("%s; more than %g of all rows were rejected, which is the sink's limit (rejected-rows.tolerable-share)", reason, t.Share))
	}
	return t.Action == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER, nil
}

// ForgetRejections clears the recorded rejections. A target calls ForgetRejections after undoing its writes, before writing the
// output again.
func (o *Output) ForgetRejections() { clear(o.rejected) }

// Rejected returns the problem to report when a sink stops at the row r.
func Rejected(r Row, reason string) *Problem {
	p := Problemf("record %d of the output of checkpoint %d is rejected: %s; `holdfast sink show JOB SINK --record %[1]d` prints it, and "+
		"`holdfast sink discard JOB SINK --record %[1]d` continues without it", r.Record, r.Unit, reason)
	p.Metadata = map[string]string{"checkpoint": fmt.Sprint(r.Unit), "record": fmt.Sprint(r.Record)}
	return p
}
