package capture

import (
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/region"
)

// A Departure names the partitions that have left a table, and whose rows the consumer has yet to remove (rule P28). Their marks stay in
// the shape, so a release that knows no departures finds a gap. Like a shape, a departure is replaced rather than changed.
type Departure struct {
	// Parts is sorted.
	Parts []uint32 `json:"parts"`
	// Named is set once the slot has named one of Parts. That partition may have been attached again, with other bounds.
	Named bool `json:"named,omitempty"`
	// Newcomers lists the partitions that came no earlier than that, and that the slot has not named. Until it does, a row within their
	// bounds may belong to one of Parts.
	Newcomers []uint32 `json:"newcomers,omitempty"`
}

// keepDeparted adds the partitions that have left since the former shape to a new one, if their regions are known.
func (s *Shape) keepDeparted(was *Shape) {
	var d Departure
	if was.Departure != nil {
		d.Named = was.Departure.Named
	}
	for oid, mark := range was.Parts {
		if _, stays := s.Parts[oid]; !stays && mark.Region != nil {
			d.Parts = append(d.Parts, oid)
		}
	}
	if d.Parts == nil {
		return
	}
	for oid := range s.Parts {
		if was.Parts[oid].Region == nil || was.Departure != nil && slices.Contains(was.Departure.Newcomers, oid) {
			d.Newcomers = append(d.Newcomers, oid)
		}
	}
	for _, oid := range d.Parts {
		s.Parts[oid] = was.Parts[oid]
	}
	slices.Sort(d.Parts)
	slices.Sort(d.Newcomers)
	s.Departure = &d
}

func (s *Shape) hasDeparted(oid uint32) bool {
	return s.Departure != nil && slices.Contains(s.Departure.Parts, oid)
}

// hasLost reports whether the table lacks a partition whose region the shape does not know.
func (s *Shape) hasLost(t *Table) bool {
	missing := maps.Clone(s.Parts)
	for _, p := range t.Parts {
		delete(missing, p.OID)
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(missing)), func(mark partMark) bool { return mark.Region == nil })
}

// DepartedRegions returns the regions of the departure's partitions.
func (s *Shape) DepartedRegions() []region.Region {
	return lists.Map(s.Departure.Parts, func(oid uint32) region.Region { return s.Parts[oid].Region })
}

// SteadyRegions returns regions in which the departure's partitions cannot have had a row.
func (s *Shape) SteadyRegions() (regions []region.Region) {
	for oid, mark := range s.Parts {
		if mark.File != 0 && mark.Region.IsExact() && !s.hasDeparted(oid) && !slices.Contains(s.Departure.Newcomers, oid) {
			regions = append(regions, mark.Region)
		}
	}
	return regions
}

// ShapeOf returns the present shape of a table, or nil if the source has given the table up.
func (r *Reader) ShapeOf(t *Followed) *Shape { return r.shapes[t.Given] }

// NoteNamed records which partition the slot has named with an event. The event's table must have a departure.
func (r *Reader) NoteNamed(e *Event) {
	s := *r.ShapeOf(e.Table)
	d := *s.Departure
	switch {
	case s.hasDeparted(e.partition):
		d.Named = true
	case slices.Contains(d.Newcomers, e.partition):
		d.Newcomers = slices.DeleteFunc(slices.Clone(d.Newcomers), func(oid uint32) bool { return oid == e.partition })
	default:
		return
	}
	s.Departure = &d
	r.setShape(e.Table.Given, &s)
}

// EndDeparture forgets the partitions that have left a table.
func (r *Reader) EndDeparture(t *Followed) {
	s := *r.ShapeOf(t)
	s.Parts = maps.Clone(s.Parts)
	for _, oid := range s.Departure.Parts {
		delete(s.Parts, oid)
	}
	s.Departure = nil
	r.setShape(t.Given, &s)
}

// forgetRegions makes the state smaller, at the price of a gap for the next partition that leaves.
func (r *Reader) forgetRegions() {
	for name, was := range r.shapes {
		s := *was
		s.Parts = maps.Clone(s.Parts)
		for oid, mark := range s.Parts {
			if !s.hasDeparted(oid) {
				s.Parts[oid] = partMark{File: mark.File, Link: mark.Link}
			}
		}
		r.setShape(name, &s)
	}
}

// mayHaveDepartures reports whether partitions may leave a table without a gap.
func (r *Reader) mayHaveDepartures() bool {
	return r.Heals && slices.ContainsFunc(r.Described(), (*Table).Partitioned)
}

// NoteSnapshot forgets the horizon once a snapshot has passed it. The next departure may come only after the ids have wrapped around.
func (r *Reader) NoteSnapshot(seen *Snapshot) {
	if r.horizon != nil && !seen.Min.Precedes(*r.horizon) {
		r.horizon = nil
	}
}

// AskForPosition asks the server to say at once how far it has sent the log.
func (r *Reader) AskForPosition() error { return r.stream.ask() }
