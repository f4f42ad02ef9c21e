package slot

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// reportsFor is the minimum time for which an attempt reports each record before processing it, in order to find the record that
// crashed earlier attempts. Those attempts crashed within this time.
const reportsFor = time.Minute

// recordReports announces each record to the host before the record is processed, to find a record that crashes the process.
type recordReports struct {
	a *attempt
	// `on` is set while records are reported. `covered` is set once a checkpoint of the attempt has completed.
	on, covered bool
	// `heard` is the newest heartbeat that the host has answered.
	heard uint64
	began time.Time
}

// `announce` reports the next record, and waits until the host has received the report, because the process may not survive that
// record (rule 8.5). It reports nothing for a record that does not come from a single source record.
func (r *recordReports) announce(ctx context.Context, b *source.Batch, i int) error {
	if r.enough() {
		return nil
	}
	in := Run{batch: b, from: i, origins: r.a.origins, moved: len(r.a.edges) > 0}
	place := in.Origin(0).place()
	r.a.slot.session.progress.take(place)
	if place == nil {
		return nil
	}
	for gen, sequence := uint64(0), uint64(0); ; {
		if r.a.link.gen != gen {
			gen = r.a.link.gen
			sequence = r.a.slot.session.beat(gen)
		}
		if r.heard >= sequence {
			return nil
		}
		if err := r.a.wait(ctx); err != nil {
			return err
		}
	}
}

// `enough` ends the reports once the attempt has completed a checkpoint and has run for reportsFor.
func (r *recordReports) enough() bool {
	if r.covered && time.Since(r.began) >= r.a.slot.reportsFor {
		r.on = false
		r.a.slot.session.progress.take(nil)
		r.a.slot.session.beat(r.a.link.gen)
	}
	return !r.on
}

// `beat` sends a heartbeat and returns its sequence number, which increases across all streams of the slot.
func (s *session) beat(gen uint64) uint64 {
	s.beatMu.Lock() // so that the last heartbeat sent names the current record
	defer s.beatMu.Unlock()
	s.beats++
	h := &holdfastv1.Heartbeat{Sequence: s.beats, Source: s.progress.report(), InHand: s.progress.taken()}
	s.addReports(h)
	s.send(gen, &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Heartbeat{Heartbeat: h}})
	return s.beats
}

// `take` sets the current record, or clears it if r is nil.
func (p *progress) take(r *holdfastv1.RecordPlace) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inHand = r
}

func (p *progress) taken() *holdfastv1.RecordPlace {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inHand
}
