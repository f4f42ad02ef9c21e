package main

import (
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/integration/nexmark/go/program"
)

type event = program.Event

// query is the state of a query. All times are in milliseconds.
type query struct {
	add func(event)
	// advance emits and forgets what is complete, given that no event before the watermark will come.
	advance func(watermark int64)
}

var queries = map[string]func(emit func(int64)) query{
	"map":      convert,
	"sessions": sessions,
	"last":     last,
	"sliding": func(emit func(int64)) query {
		return windows(10_000, 2000, func(counts map[int64]int64) {
			for _, n := range counts {
				emit(n)
			}
		})
	},
	"top": func(emit func(int64)) query {
		return windows(10_000, 10_000, func(counts map[int64]int64) {
			for _, n := range slices.Sorted(maps.Values(counts))[max(0, len(counts)-3):] {
				emit(n)
			}
		})
	},
	"join": func(emit func(int64)) query {
		return join{kind: program.Auction, pair: func(bid, auction event) { emit(bid.Price - auction.Price) }}.query()
	},
	"as-of": func(emit func(int64)) query {
		return join{kind: program.Person, pair: func(bid, person event) {
			if person.Time <= bid.Time {
				emit(bid.Price + person.Time%1000)
			}
		}}.query()
	},
	"interval": func(emit func(int64)) query { return interval(2000, emit, func(event) {}) },
	"left-interval": func(emit func(int64)) query {
		return interval(100, emit, func(bid event) { emit(bid.Price) })
	},
}

func timeless(int64) {}

func convert(emit func(int64)) query {
	return query{advance: timeless, add: func(e event) {
		if e.Kind == program.Bid {
			emit(e.Price * 908 / 1000)
		}
	}}
}

// windows counts bids by auction in panes as long as the slide, and adds up the panes of each window that has ended.
func windows(size, slide int64, fire func(counts map[int64]int64)) query {
	panes := map[int64]map[int64]int64{} // by their start
	open := map[int64]bool{}             // the starts of windows that have bids
	add := func(e event) {
		if e.Kind != program.Bid {
			return
		}
		start := e.Time / slide * slide
		pane := panes[start]
		if pane == nil {
			pane = map[int64]int64{}
			panes[start] = pane
			for before := int64(0); before < size; before += slide {
				open[start-before] = true
			}
		}
		pane[e.Auction]++
	}
	advance := func(watermark int64) {
		for _, start := range slices.Sorted(maps.Keys(open)) {
			if start+size > watermark {
				return
			}
			counts := map[int64]int64{}
			for at := start; at < start+size; at += slide {
				for auction, n := range panes[at] {
					counts[auction] += n
				}
			}
			fire(counts)
			delete(open, start)
			delete(panes, start)
		}
	}
	return query{add, advance}
}

func sessions(emit func(int64)) query {
	const gap = 10_000
	type session struct{ start, end, bids int64 }
	open := map[int64][]session{} // by bidder
	add := func(e event) {
		if e.Kind != program.Bid {
			return
		}
		merged := session{e.Time, e.Time + gap, 1}
		apart := slices.DeleteFunc(open[e.Person], func(s session) bool {
			touches := s.start <= merged.end && merged.start <= s.end
			if touches {
				merged = session{min(s.start, merged.start), max(s.end, merged.end), s.bids + merged.bids}
			}
			return touches
		})
		open[e.Person] = append(apart, merged)
	}
	advance := func(watermark int64) {
		for person, all := range open {
			left := slices.DeleteFunc(all, func(s session) bool {
				if s.end < watermark {
					emit(s.bids)
				}
				return s.end < watermark
			})
			if len(left) == 0 {
				delete(open, person)
			} else if len(left) < len(all) {
				open[person] = left
			}
		}
	}
	return query{add, advance}
}

func last(emit func(int64)) query {
	newest := map[[2]int64]event{}
	return query{advance: timeless, add: func(e event) {
		if e.Kind != program.Bid {
			return
		}
		pair := [2]int64{e.Person, e.Auction}
		before, known := newest[pair]
		if !known {
			emit(1)
		}
		if e.Time >= before.Time {
			newest[pair] = e
		}
	}}
}

// join pairs each bid with its partner, whichever comes first. The partner is the bid's auction or its person.
type join struct {
	// kind is the kind of the partners.
	kind int
	pair func(bid, partner event)
	// If alone is set, partners are forgotten when they are older than keep, and alone gets each bid that has no partner.
	alone func(bid event)
	keep  int64
}

func (j join) query() query {
	partners, waiting := map[int64]event{}, map[int64][]event{}
	add := func(e event) {
		key := e.Auction
		if j.kind == program.Person {
			key = e.Person
		}
		switch e.Kind {
		case j.kind:
			partners[key] = e
			for _, bid := range waiting[key] {
				j.pair(bid, e)
			}
			delete(waiting, key)
		case program.Bid:
			if partner, ok := partners[key]; ok {
				j.pair(e, partner)
			} else {
				waiting[key] = append(waiting[key], e)
			}
		}
	}
	if j.alone == nil {
		return query{add, timeless}
	}
	return query{add, func(watermark int64) {
		maps.DeleteFunc(partners, func(_ int64, e event) bool { return e.Time+j.keep < watermark })
		maps.DeleteFunc(waiting, func(_ int64, bids []event) bool {
			if slices.ContainsFunc(bids, func(bid event) bool { return bid.Time >= watermark }) {
				return false
			}
			for _, bid := range bids {
				j.alone(bid)
			}
			return true
		})
	}}
}

// interval joins each bid with its auction if the auction is at most keep older. It calls alone for every other bid.
func interval(keep int64, emit func(int64), alone func(bid event)) query {
	return join{kind: program.Auction, keep: keep, alone: alone, pair: func(bid, auction event) {
		if auction.Time <= bid.Time && bid.Time <= auction.Time+keep {
			emit(bid.Price - auction.Price)
		} else {
			alone(bid)
		}
	}}.query()
}
