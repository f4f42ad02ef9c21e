package main

import (
	"slices"
	"strconv"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/nexmark/go/program"
)

type (
	event   = program.Event
	events  = *holdfast.DataStream[event]
	numbers = *holdfast.DataStream[int64]
	counted = holdfast.WindowResult[int64, int64]
)

var queries = map[string]func(all events) numbers{
	"map": func(all events) numbers {
		return holdfast.Map(bids(all), "convert", holdfast.MapFunc[event, int64](func(e event) (int64, error) { return e.Price * 908 / 1000, nil }))
	},
	"sliding": func(all events) numbers {
		return values(count(holdfast.KeyBy(bids(all), auctionOf), holdfast.SlidingEventTimeWindows(10*time.Second, 2*time.Second)))
	},
	"sessions": func(all events) numbers {
		return values(count(holdfast.KeyBy(bids(all), personOf), holdfast.EventTimeSessionWindows(10*time.Second)))
	},
	"last": func(all events) numbers {
		pair := func(e event) string { return strconv.FormatInt(e.Person, 10) + "/" + strconv.FormatInt(e.Auction, 10) }
		return holdfast.FlatMap(holdfast.KeyBy(bids(all), pair), "last", &lastBid{})
	},
	"join": func(all events) numbers {
		both := holdfast.Filter(all, "kinds", holdfast.FilterFunc[event](func(e event) (bool, error) { return e.Kind != program.Person, nil }))
		return holdfast.FlatMap(holdfast.KeyBy(both, auctionOf), "join", &enrich{})
	},
	"interval": func(all events) numbers {
		return holdfast.IntervalJoin(holdfast.KeyBy(auctions(all), auctionOf), holdfast.KeyBy(bids(all), auctionOf), "join",
			holdfast.Interval{Upper: 2 * time.Second},
			holdfast.InnerJoin(func(auction, bid event) (int64, error) { return bid.Price - auction.Price, nil }))
	},
	"left-interval": func(all events) numbers {
		return holdfast.IntervalJoin(holdfast.KeyBy(bids(all), auctionOf), holdfast.KeyBy(auctions(all), auctionOf), "join",
			holdfast.Interval{Lower: -100 * time.Millisecond},
			holdfast.LeftJoin(func(bid event, auction *event) (int64, error) {
				if auction == nil {
					return bid.Price, nil
				}
				return bid.Price - auction.Price, nil
			}))
	},
	"table": func(all events) numbers {
		type row = holdfast.TableRow[int64, event]
		persons := holdfast.Map(ofKind(all, "persons", program.Person), "rows",
			holdfast.MapFunc[event, row](func(e event) (row, error) { return row{Key: e.Person, Value: &e}, nil }))
		return holdfast.TableJoinAsOf(holdfast.KeyBy(bids(all), personOf), persons, "join",
			holdfast.InnerJoin(func(bid, person event) (int64, error) { return bid.Price + person.Time%1000, nil }))
	},
	"top": func(all events) numbers {
		windows := holdfast.TumblingEventTimeWindows(10 * time.Second)
		counts := values(count(holdfast.KeyBy(bids(all), auctionOf), windows))
		return holdfast.ProcessWindow(holdfast.WindowAll(counts, windows), "top", holdfast.ProcessWindowFunc[string, int64, int64](highest))
	},
}

func auctionOf(e event) int64 { return e.Auction }
func personOf(e event) int64  { return e.Person }

func bids(all events) events     { return ofKind(all, "bids", program.Bid) }
func auctions(all events) events { return ofKind(all, "auctions", program.Auction) }

func ofKind(all events, uid string, kind int) events {
	return holdfast.Filter(all, uid, holdfast.FilterFunc[event](func(e event) (bool, error) { return e.Kind == kind, nil }))
}

func count(keyed *holdfast.KeyedStream[int64, event], windows holdfast.WindowAssigner) *holdfast.DataStream[counted] {
	return holdfast.AggregateWindow(holdfast.Window(keyed, windows), "count", holdfast.Count[event]())
}

func values(results *holdfast.DataStream[counted]) numbers {
	return holdfast.Map(results, "values", holdfast.MapFunc[counted, int64](func(r counted) (int64, error) { return r.Value, nil }))
}

// highest emits the three highest counts of a window.
func highest(_ string, _ holdfast.TimeWindow, counts []int64, out holdfast.Collector[int64]) error {
	sorted := slices.Sorted(slices.Values(counts))
	for _, n := range sorted[max(0, len(sorted)-3):] {
		out.Collect(n)
	}
	return nil
}

// lastBid keeps the newest bid of each bidder on each auction, and emits 1 for a new pair.
type lastBid struct{ last *holdfast.ValueState[event] }

func (l *lastBid) Open(ctx holdfast.RuntimeContext) (err error) {
	l.last, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[event]{Name: "last"})
	return err
}

func (l *lastBid) FlatMap(bid event, out holdfast.Collector[int64]) error {
	last, err := l.last.Value()
	if err != nil {
		return err
	}
	if last.Kind != program.Bid {
		out.Collect(1)
	}
	if bid.Time < last.Time {
		return nil
	}
	return l.last.Update(bid)
}

// enrich joins each bid with its auction, whichever comes first.
type enrich struct {
	auction *holdfast.ValueState[event]
	waiting *holdfast.ListState[event]
}

func (e *enrich) Open(ctx holdfast.RuntimeContext) (err error) {
	if e.auction, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[event]{Name: "auction"}); err != nil {
		return err
	}
	e.waiting, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[event]{Name: "waiting"})
	return err
}

func (e *enrich) FlatMap(in event, out holdfast.Collector[int64]) error {
	if in.Kind == program.Auction {
		waiting, err := e.waiting.Get()
		if err != nil {
			return err
		}
		for _, bid := range waiting {
			out.Collect(bid.Price - in.Price)
		}
		if err := e.waiting.Clear(); err != nil {
			return err
		}
		return e.auction.Update(in)
	}
	auction, err := e.auction.Value()
	if err != nil {
		return err
	}
	if auction.Kind != program.Auction {
		return e.waiting.Add(in)
	}
	out.Collect(in.Price - auction.Price)
	return nil
}
