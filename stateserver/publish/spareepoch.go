package publish

// ahead is an epoch that was taken while there was nothing to publish, and the marker that
// was read under it. The next unit needs to wait for neither: the epoch is one that nobody
// had (E8), and as long as it counts nobody else has committed anything behind the marker.
// If it does not count any more, the first request says so, and the round begins anew (E11).
type ahead struct {
	producer *producer
	found    found
}

// takeAhead takes what was prepared, once, if it is for what the sequence says now: to
// publish a unit, or to rest on. For everything else the marker is read anew.
func (p *publisher) takeAhead(s Sequence) *ahead {
	a := p.ahead
	p.ahead = nil
	if a == nil {
		return nil
	}
	if d := decide(p.id, s, a.found, false); d.deed != publishUnits && d.deed != rest {
		return nil
	}
	return a
}
