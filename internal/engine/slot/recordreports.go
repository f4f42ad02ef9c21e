package slot

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// reportsFor is how long an attempt says which record it takes, at least: those before it came less far.
const reportsFor = time.Minute

// recordReports tells the host each record before it is processed, to find one that kills the process.
type recordReports struct {
	a *attempt
	// on is set while records are reported, and covered once a checkpoint of the attempt has completed.
	on, covered bool
	// heard is the newest heartbeat that the host has answered.
	heard uint64
	began time.Time
}

// announce says which record comes next, and waits until the host has heard it: the process may not survive the record
// (rule 8.5). Of one that comes from no single record of a source there is nothing to say.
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

// enough ends the reports once a checkpoint of the attempt has completed and it has lived for a while.
func (r *recordReports) enough() bool {
	if r.covered && time.Since(r.began) >= r.a.slot.reportsFor {
		r.on = false
		r.a.slot.session.progress.take(nil)
		r.a.slot.session.beat(r.a.link.gen)
	}
	return !r.on
}

// beat sends a heartbeat and returns its sequence, which rises over all streams of the slot.
func (s *session) beat(gen uint64) uint64 {
	s.beatMu.Lock() // the last one sent has the record in hand
	defer s.beatMu.Unlock()
	s.beats++
	h := &holdfastv1.Heartbeat{Sequence: s.beats, Source: s.progress.report(), InHand: s.progress.taken()}
	s.addReports(h)
	s.send(gen, &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Heartbeat{Heartbeat: h}})
	return s.beats
}

// take notes the current record, nil for none.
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
