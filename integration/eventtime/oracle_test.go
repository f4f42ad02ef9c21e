package eventtime

import (
	"math"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/integration/eventtime/program"
)

// order is one of customer a.
func order(name string, time int64) Record { return Record{Time: time, Customer: "a", Order: name} }

func payment(id, of string, time int64) Record {
	return Record{Time: time, Customer: "a", Order: of, ID: id}
}

func TestWant(t *testing.T) {
	late := order("late", 100)
	late.Late = true
	another := order("another", 4999)
	another.Customer = "b"
	for name, c := range map[string]struct {
		shape            program.Shape
		orders, payments []Record
		want             []string
	}{
		"the start is in a window, its end is not": {program.Counts, []Record{order("", 0), order("", 4999), order("", 5000)}, nil, []string{"counts a 0 5000 2", "counts a 5000 10000 1"}},
		"before 1970":          {program.Counts, []Record{order("", -1), order("", -5000), order("", -5001)}, nil, []string{"counts a -10000 -5000 1", "counts a -5000 0 2"}},
		"each key has its own": {program.Counts, []Record{order("", 0), another}, nil, []string{"counts a 0 5000 1", "counts b 0 5000 1"}},
		"too late":             {program.Counts, []Record{order("", 0), late}, nil, []string{"counts a 0 5000 1", "late late"}},
		"all keys together":    {program.Totals, []Record{order("", 0), another}, nil, []string{"totals all 0 5000 2"}},
		"sliding":              {program.Sliding, []Record{order("", 0)}, nil, []string{"sliding a -10000 5000 1", "sliding a -5000 10000 1", "sliding a 0 15000 1"}},
		"sliding before 1970":  {program.Sliding, []Record{order("", -1)}, nil, []string{"sliding a -10000 5000 1", "sliding a -15000 0 1", "sliding a -5000 10000 1"}},
		"a record in between makes one session of two, in any order": {
			program.Sessions, []Record{order("", 0), order("", 3000), order("", 1500)}, nil, []string{"sessions a 0 4501 3"},
		},
		"a gap ends a session": {program.Sessions, []Record{order("", 0), order("", 1502)}, nil, []string{"sessions a 0 1501 1", "sessions a 1502 3003 1"}},
		"paid at the deadline, and a ms behind it": {
			program.Unpaid, []Record{order("x", 0), order("y", 0), order("z", 0)}, []Record{payment("1", "x", 10_000), payment("2", "y", 10_001)}, []string{"unpaid y 10000", "unpaid z 10000"},
		},
		"the first payment counts":  {program.Unpaid, []Record{order("x", 0)}, []Record{payment("1", "x", 20_000), payment("2", "x", 5)}, nil},
		"the timer of a late order": {program.Unpaid, []Record{late}, nil, []string{"unpaid late 10100"}},
		"both bounds of a join": {
			program.Joined, []Record{order("x", 5000)}, []Record{payment("1", "", 3999), payment("2", "", 4000), payment("3", "", 7000), payment("4", "", 7001)}, []string{"joined x 2", "joined x 3"},
		},
		"other customers are not joined": {program.Joined, []Record{another}, []Record{payment("1", "", 4999)}, nil},
	} {
		var got []string
		for _, r := range Want(c.shape, c.orders, c.payments) {
			got = append(got, r.Text)
		}
		slices.Sort(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestWant_Times(t *testing.T) {
	orders, payments := []Record{order("x", 5000)}, []Record{payment("1", "x", 15_002), payment("2", "", 6000)}
	for shape, want := range map[program.Shape]int64{program.Counts: 9999, program.Sessions: 6500, program.Totals: 9999, program.Unpaid: 15_000, program.Joined: 6000} {
		if got := Want(shape, orders, payments); len(got) != 1 || got[0].Time != want {
			t.Errorf("%s: %v, want one at %d", shape, got, want)
		}
	}
}

func TestJudge(t *testing.T) {
	a, b, c := Result{"a", 1}, Result{"b", 2}, Result{"c", 3}
	want := []Result{a, b, c}
	for name, x := range map[string]struct {
		got     []Result
		through int64
		verdict Verdict
	}{
		"all":                  {[]Result{c, a, b}, math.MaxInt64, Verdict{}},
		"one is lost":          {[]Result{a, c}, math.MaxInt64, Verdict{Lost: 1}},
		"one may still come":   {[]Result{a, b}, 2, Verdict{}},
		"one may be there":     {[]Result{a, b, c}, 1, Verdict{}},
		"one came twice":       {[]Result{a, b, a, c}, 3, Verdict{Doubled: 1}},
		"one has another time": {[]Result{a, b, {"c", 4}}, 3, Verdict{Mistimed: 1}},
		"one is wrong":         {[]Result{a, b, c, {"d", 1}}, 3, Verdict{Wrong: 1}},
		"nothing came":         {nil, 3, Verdict{Lost: 3}},
	} {
		v := Judge(want, x.got, x.through)
		if v.Lost != x.verdict.Lost || v.Doubled != x.verdict.Doubled || v.Wrong != x.verdict.Wrong || v.Mistimed != x.verdict.Mistimed {
			t.Errorf("%s: %+v", name, v)
		}
		if (v.Err() == nil) != (v.Lost+v.Doubled+v.Wrong+v.Mistimed == 0) {
			t.Errorf("%s: %v", name, v.Err())
		}
	}
}
