package eventtime

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/integration/eventtime/program"
)

// Record is a record of the orders or of the payments, as it is in its topic.
type Record struct {
	// Time is the timestamp, ms since 1970.
	Time     int64
	Customer string
	// Order names it, and ID a payment.
	Order, ID string
	// Late is set for what was written once the time of its windows was over for certain.
	Late bool
}

// Result is what a program emits: a line, and the time that it has.
type Result struct {
	Text string
	Time int64
}

// Want computes what a program of a shape emits, once each. It holds whatever the watermarks were, as long as each record is
// either in time or so late that nobody waits for it.
func Want(shape program.Shape, orders, payments []Record) []Result {
	customer := func(r Record) string { return r.Customer }
	switch shape {
	case program.Counts:
		return slices.Concat(windows(shape, orders, program.WindowSize, program.WindowSize, customer), late(orders))
	case program.Sliding:
		return slices.Concat(windows(shape, orders, program.SlidingSize, program.WindowSize, customer), late(orders))
	case program.Totals: // of the results of Counts
		return slices.Concat(windows(shape, orders, program.WindowSize, program.WindowSize, func(Record) string { return "all" }), late(orders))
	case program.Sessions:
		return slices.Concat(sessions(orders), late(orders))
	case program.Unpaid:
		return unpaid(orders, payments)
	case program.Joined:
		return joined(orders, payments)
	}
	panic("no shape has the name " + string(shape))
}

// windows emits "shape key start end count". Windows begin at the multiples of slide.
func windows(shape program.Shape, records []Record, size, slide int64, key func(Record) string) (out []Result) {
	type window struct {
		key   string
		start int64
	}
	counts := map[window]int{}
	for _, r := range records {
		if r.Late {
			continue
		}
		// The first multiple of slide above the time, and from there back.
		first := r.Time - r.Time%slide + slide
		if r.Time < 0 && r.Time%slide != 0 {
			first -= slide
		}
		for start := first - slide; start > r.Time-size; start -= slide {
			counts[window{key(r), start}]++
		}
	}
	for w, n := range counts {
		out = append(out, span(shape, w.key, w.start, w.start+size, n))
	}
	return out
}

// late emits "late order" for each that is in no window.
func late(records []Record) (out []Result) {
	for _, r := range records {
		if r.Late {
			out = append(out, Result{"late " + r.Order, r.Time})
		}
	}
	return out
}

func span(shape program.Shape, key string, start, end int64, n int) Result {
	return Result{fmt.Sprintf("%s %s %d %d %d", shape, key, start, end, n), end - 1}
}

// sessions emits "sessions customer start end count": records of which none is further than the gap from the one before it.
func sessions(records []Record) (out []Result) {
	for customer, times := range timesOf(records) {
		first := 0
		for i := range times {
			if i+1 < len(times) && times[i+1]-times[i] <= program.SessionGap {
				continue
			}
			out = append(out, span(program.Sessions, customer, times[first], times[i]+program.SessionGap, i+1-first))
			first = i + 1
		}
	}
	return out
}

// timesOf returns the times of each customer's records in their order.
func timesOf(records []Record) map[string][]int64 {
	out := map[string][]int64{}
	for _, r := range records {
		if !r.Late {
			out[r.Customer] = append(out[r.Customer], r.Time)
		}
	}
	for _, times := range out {
		slices.Sort(times)
	}
	return out
}

// unpaid emits "unpaid order deadline" for each order without a payment up to its deadline. The timer of a late one is due at once:
// its payment has come before or never.
func unpaid(orders, payments []Record) (out []Result) {
	paid := map[string]int64{} // the time of the first payment
	for _, p := range payments {
		if at, ok := paid[p.Order]; !ok || p.Time < at {
			paid[p.Order] = p.Time
		}
	}
	for _, o := range orders {
		deadline := o.Time + program.PaymentDue
		if at, ok := paid[o.Order]; !ok || at > deadline {
			out = append(out, Result{fmt.Sprintf("%s %s %d", program.Unpaid, o.Order, deadline), deadline})
		}
	}
	return out
}

// joined emits "joined order payment" for each order and payment of a customer whose times are near enough.
func joined(orders, payments []Record) (out []Result) {
	of := map[string][]Record{}
	for _, p := range payments {
		if !p.Late {
			of[p.Customer] = append(of[p.Customer], p)
		}
	}
	for _, o := range orders {
		for _, p := range of[o.Customer] {
			if d := p.Time - o.Time; !o.Late && d >= -program.JoinBefore && d <= program.JoinAfter {
				out = append(out, Result{fmt.Sprintf("%s %s %s", program.Joined, o.Order, p.ID), max(o.Time, p.Time)})
			}
		}
	}
	return out
}

// Verdict compares what was put out with what had to be.
type Verdict struct {
	Results int `json:"results"`
	// Lost are missing, Doubled are there again, Wrong are none that had to be put out, and Mistimed have another time.
	Lost     int `json:"lost"`
	Doubled  int `json:"doubled"`
	Wrong    int `json:"wrong"`
	Mistimed int `json:"mistimed"`
	// Why names the first ones of each.
	Why []string `json:"why,omitempty"`
}

// most is how many of a kind Why names.
const most = 3

// Judge compares results. Those behind a time may still be missing.
func Judge(want, got []Result, through int64) Verdict {
	v := Verdict{Results: len(want)}
	expected, seen := map[string]int64{}, map[string]int{}
	for _, r := range want {
		expected[r.Text] = r.Time
	}
	note := func(n *int, what string, r Result) {
		*n++
		if *n <= most {
			v.Why = append(v.Why, fmt.Sprintf("%s: %q at %d", what, r.Text, r.Time))
		}
	}
	for _, r := range got {
		at, ok := expected[r.Text]
		seen[r.Text]++
		switch {
		case !ok:
			note(&v.Wrong, "wrong", r)
		case seen[r.Text] > 1:
			note(&v.Doubled, "again", r)
		case at != r.Time:
			note(&v.Mistimed, fmt.Sprintf("of the time %d", at), r)
		}
	}
	for _, text := range slices.SortedFunc(maps.Keys(expected), func(a, b string) int {
		return cmp.Or(cmp.Compare(expected[a], expected[b]), strings.Compare(a, b))
	}) {
		if at := expected[text]; at <= through && seen[text] == 0 {
			note(&v.Lost, "lost", Result{text, at})
		}
	}
	return v
}

// Err is nil if everything was put out exactly once.
func (v Verdict) Err() error {
	if v.Lost+v.Doubled+v.Wrong+v.Mistimed == 0 {
		return nil
	}
	return fmt.Errorf("of %d results %d are lost, %d came twice, %d are wrong and %d have a wrong time: %q", v.Results, v.Lost, v.Doubled, v.Wrong, v.Mistimed, v.Why)
}
