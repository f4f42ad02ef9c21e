package stream

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sourceKey names a source of a job.
type sourceKey struct{ job, operator string }

// sourceProgress is the client's latest report on the source of the attempt that a stream holds.
type sourceProgress struct {
	operator string
	// `resumed` is set if an earlier stream has already counted records of this attempt.
	resumed, heard bool
	records        uint64
	failed         uint64
	late           uint64
}

// onProgress handles the client's progress report. The caller holds mu.
func (x *session) onProgress(p *holdfastv1.SourceProgress) {
	if p == nil || x.hold.subtask == 0 || p.Attempt != x.hold.attempt {
		return
	}
	s := &x.hold.source
	if p.Records != s.records {
		x.noteWork()
	}
	if s.heard || !s.resumed {
		x.s.sessions.countRecords(sourceKey{x.jobID, s.operator}, recordCounts{
			records: max(p.Records, s.records) - s.records, failed: max(p.FailedRecords, s.failed) - s.failed,
		})
	}
	s.heard, s.records, s.failed, s.late = true, p.Records, p.FailedRecords, p.LateRecords
	if p.Lag != nil {
		x.keepLag(*p.Lag)
	}
	x.measure(p)
}

// onInHand records the attempt's current record. r is nil if there is no current record, or if the client does not report that
// record. The caller holds mu.
func (x *session) onInHand(r *holdfastv1.RecordPlace, attempt uint64) {
	if x.hold.subtask == 0 || attempt != x.hold.attempt || proto.Equal(r, x.hold.inHand) {
		return
	}
	x.hold.inHand, x.hold.inHandSince = r, time.Now()
}

// inHand returns the attempt's current record for the leader, or nil.
func (x *session) inHand() *internalv1.RecordInHand {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.hold.inHand == nil {
		return nil
	}
	return &internalv1.RecordInHand{
		SessionId: x.id, FencingToken: x.hold.token, Record: x.hold.inHand, HeldMs: uint64(time.Since(x.hold.inHandSince).Milliseconds()),
	}
}

// recordCounts holds the number of processed records, and how many of those records failed.
type recordCounts struct{ records, failed uint64 }

func (h *Sessions) countRecords(of sourceKey, n recordCounts) {
	h.mu.Lock()
	defer h.mu.Unlock()
	sum := h.records[of]
	h.records[of] = recordCounts{sum.records + n.records, sum.failed + n.failed}
}

// ForgetCounts drops the counts of the jobs that have ended. [Sessions.Sources] does so too, but only if somebody reads the metrics.
func (h *Sessions) ForgetCounts(hasEnded func(job string) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.records, func(of sourceKey, _ recordCounts) bool { return hasEnded(of.job) })
}

// Source is the progress of this host's subtasks in one source of a job.
type Source struct {
	JobID, Operator string
	// Records counts the records processed during the current unbroken period in which this host has had streams of the source.
	Records uint64
	// Failed counts the records that failed and were skipped or sent to a dead-letter topic.
	Failed uint64
}

// Sources lists the sources for which clients on this host have reported progress.
func (h *Sessions) Sources() []Source {
	h.mu.Lock()
	all := slices.Collect(maps.Values(h.byID))
	h.mu.Unlock()
	found := map[sourceKey]*Source{}
	for _, s := range all {
		s.mu.Lock()
		of, p := sourceKey{s.jobID, s.hold.source.operator}, s.hold.source
		s.mu.Unlock()
		if !p.heard {
			continue
		}
		if found[of] == nil {
			found[of] = &Source{JobID: of.job, Operator: of.operator}
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.records, func(of sourceKey, _ recordCounts) bool { return found[of] == nil })
	out := make([]Source, 0, len(found))
	for of, x := range found {
		x.Records, x.Failed = h.records[of].records, h.records[of].failed
		out = append(out, *x)
	}
	return out
}

// `totals` returns the totals that the client reported plus this host's notices. Both are trimmed to their size limits. The caller
// holds mu.
func (x *session) totals(reported []*holdfastv1.OperatorTotals) []*holdfastv1.OperatorTotals {
	reported = slices.Concat(reported, x.hold.notices)
	if len(reported) == 0 {
		return nil
	}
	return coordinator.BoundTotals(reported, x.chain())
}

// notify adds a notice from this host to the totals of an operator and to the program's log, once per attempt. The caller holds mu.
func (x *session) notify(operator, kind, text string) {
	h := &x.hold
	if slices.ContainsFunc(h.notices, func(t *holdfastv1.OperatorTotals) bool { return t.OperatorUid == operator && t.Notices[0].Kind == kind }) {
		return
	}
	h.notices = append(h.notices, &holdfastv1.OperatorTotals{OperatorUid: operator, Notices: []*holdfastv1.Notice{{Kind: kind, Text: text}}})
	x.log.Warn(text, "operator", operator)
	x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_FlushAck{FlushAck: &holdfastv1.FlushAck{
		FencingToken: h.token, ThroughSeq: h.flying.acked, Notice: text}}})
}
