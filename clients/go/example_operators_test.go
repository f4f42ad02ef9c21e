package holdfast_test

import (
	"fmt"
	"strings"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

func ExampleMapWithState() {
	test, stop := newTest()
	defer stop()
	words := holdfasttest.NewInput[string](test)

	byWord := holdfast.KeyBy(words.Stream, func(word string) string { return word })
	counts := holdfast.MapWithState(byWord, "count", func(word string, count *int64) (string, error) {
		*count++
		return fmt.Sprint(word, "=", *count), nil
	})

	out := holdfasttest.NewOutput(test, counts)
	words.Send("to", "be")
	test.Restart()
	words.Send("to")
	fmt.Println(out.Take())
	// Output: [to=1 be=1 to=2]
}

// This job emits every second order of a customer. The state is deleted whenever it is false again.
func ExampleFlatMapWithState() {
	test, stop := newTest()
	defer stop()
	orders := holdfasttest.NewInput[Order](test)

	second := holdfast.FlatMapWithState(holdfast.KeyBy(orders.Stream, customer), "second", func(o Order, odd *bool, out holdfast.Collector[string]) error {
		*odd = !*odd
		if !*odd {
			out.Collect(o.Item)
		}
		return nil
	})

	out := holdfasttest.NewOutput(test, second)
	orders.Send(Order{"ann", "tea", 300}, Order{"bo", "jam", 450}, Order{"ann", "cup", 900})
	_, stored := holdfasttest.Value[bool](test, "second", "state", "ann")
	fmt.Println(out.Take(), stored)
	// Output: [cup] false
}

func ExampleFlatMap() {
	test, stop := newTest()
	defer stop()
	lines := holdfasttest.NewInput[string](test)

	words := holdfast.FlatMap(lines.Stream, "split", holdfast.FlatMapOf(func(line string, out holdfast.Collector[string]) error {
		for word := range strings.FieldsSeq(line) {
			out.Collect(word)
		}
		return nil
	}))
	long := holdfast.Filter(words, "long", holdfast.FilterOf(func(word string) (bool, error) { return len(word) > 2, nil }))
	upper := holdfast.Map(long, "upper", holdfast.MapOf(func(word string) (string, error) { return strings.ToUpper(word), nil }))

	out := holdfasttest.NewOutput(test, upper)
	lines.Send("that is the question")
	fmt.Println(out.Take())
	// Output: [THAT THE QUESTION]
}

func ExampleProcessFunc() {
	test, stop := newTest()
	defer stop()
	orders := holdfasttest.NewInput[Order](test)

	notes := holdfast.Process(holdfast.KeyBy(orders.Stream, customer), "note",
		holdfast.ProcessFunc[string, Order, string](func(o Order, name string, out holdfast.Collector[string]) error {
			out.Collect(name + " bought " + o.Item)
			return nil
		}))

	out := holdfasttest.NewOutput(test, notes)
	orders.Send(Order{"ann", "tea", 300})
	fmt.Println(out.Take())
	// Output: [ann bought tea]
}

func ExampleCoFlatMap() {
	test, stop := newTest()
	defer stop()
	orders, refunds := holdfasttest.NewInput[Order](test), holdfasttest.NewInput[int64](test)

	revenue := holdfast.CoFlatMap(orders.Stream, refunds.Stream, "revenue", holdfast.CoFlatMapFuncs[Order, int64, int64]{
		First:  func(o Order, out holdfast.Collector[int64]) error { out.Collect(o.Cents); return nil },
		Second: func(cents int64, out holdfast.Collector[int64]) error { out.Collect(-cents); return nil },
	})

	out := holdfasttest.NewOutput(test, revenue)
	orders.Send(Order{"ann", "tea", 300})
	refunds.Send(100)
	fmt.Println(out.Take())
	// Output: [300 -100]
}

func ExampleCoProcess() {
	test, stop := newTest()
	defer stop()
	orders, returns := holdfasttest.NewInput[Order](test), holdfasttest.NewInput[Order](test)

	note := func(verb string) holdfast.ProcessFunc[string, Order, string] {
		return func(o Order, name string, out holdfast.Collector[string]) error {
			out.Collect(name + verb + o.Item)
			return nil
		}
	}
	notes := holdfast.CoProcess(holdfast.KeyBy(orders.Stream, customer), holdfast.KeyBy(returns.Stream, customer), "notes",
		holdfast.CoProcessFuncs[string, Order, Order, string]{First: note(" bought "), Second: note(" returned ")})

	out := holdfasttest.NewOutput(test, notes)
	orders.Send(Order{"ann", "tea", 300})
	returns.Send(Order{"ann", "tea", 300})
	fmt.Printf("%q\n", out.Take())
	// Output: ["ann bought tea" "ann returned tea"]
}

func ExampleAggregateWindow() {
	test, stop := newTest()
	defer stop()
	orders := holdfasttest.NewInput[Order](test)

	minutes := holdfast.Window(holdfast.KeyBy(orders.Stream, customer), holdfast.TumblingEventTimeWindows(time.Minute))
	totals := holdfast.AggregateWindow(minutes, "total", holdfast.SumOf(func(o Order) int64 { return o.Cents }))

	out := holdfasttest.NewOutput(test, totals)
	orders.SendAt(1_000, Order{"ann", "tea", 300}, Order{"ann", "cup", 900})
	orders.SendAt(61_000, Order{"ann", "jam", 450})
	test.End()
	for _, r := range out.Take() {
		fmt.Println(r.Key, r.Window.Start, r.Value)
	}
	// Output:
	// ann 0 1200
	// ann 60000 450
}

func ExampleProcessWindow() {
	test, stop := newTest()
	defer stop()
	orders := holdfasttest.NewInput[Order](test)

	visits := holdfast.Window(holdfast.KeyBy(orders.Stream, customer), holdfast.EventTimeSessionWindows(time.Minute))
	sizes := holdfast.ProcessWindow(visits, "visit", holdfast.ProcessWindowFunc[string, Order, int](
		func(_ string, _ holdfast.TimeWindow, visit []Order, out holdfast.Collector[int]) error {
			out.Collect(len(visit))
			return nil
		}))

	out := holdfasttest.NewOutput(test, sizes)
	for _, ms := range []int64{1_000, 50_000, 200_000} {
		orders.SendAt(ms, Order{"ann", "tea", 300})
	}
	test.End()
	fmt.Println(out.Take())
	// Output: [2 1]
}

// This job reports whether each order was paid within a minute.
func ExampleIntervalJoin() {
	test, stop := newTest()
	defer stop()
	orders, payers := holdfasttest.NewInput[Order](test), holdfasttest.NewInput[string](test)

	paid := holdfast.IntervalJoin(holdfast.KeyBy(orders.Stream, customer), holdfast.KeyBy(payers.Stream, func(name string) string { return name }),
		"paid", holdfast.Interval{Upper: time.Minute},
		holdfast.LeftJoin(func(o Order, payer *string) (string, error) { return fmt.Sprint(o.Item, ":", payer != nil), nil }))

	out := holdfasttest.NewOutput(test, paid)
	orders.SendAt(1_000, Order{"ann", "tea", 300}, Order{"bo", "jam", 450})
	payers.SendAt(30_000, "ann")
	test.End()
	fmt.Println(out.Take())
	// Output: [tea:true jam:false]
}

func ExampleRowsAsTable() {
	test, stop := newTest()
	defer stop()
	orders, earlier := holdfasttest.NewInput[Order](test), holdfasttest.NewInput[Order](test)

	table := holdfast.RowsAsTable(earlier.Stream, "table", customer)
	pairs := holdfast.TableJoin(holdfast.KeyBy(orders.Stream, customer), table, "earlier",
		holdfast.InnerJoin(func(o, last Order) (string, error) { return o.Item + " after " + last.Item, nil }))

	out := holdfasttest.NewOutput(test, pairs)
	earlier.Send(Order{"ann", "jam", 200}, Order{"ann", "bun", 100}, Order{"bob", "pie", 400})
	orders.Send(Order{"ann", "tea", 300})
	fmt.Println(out.Take())
	// Output: [tea after bun]
}

func ExampleTableJoin() {
	test, stop := newTest()
	defer stop()
	orders, cities := holdfasttest.NewInput[Order](test), holdfasttest.NewInput[holdfast.TableRow[string, string]](test)

	parcels := holdfast.TableJoin(holdfast.KeyBy(orders.Stream, customer), cities.Stream, "city",
		holdfast.InnerJoin(func(o Order, city string) (string, error) { return o.Item + " to " + city, nil }))

	out := holdfasttest.NewOutput(test, parcels)
	cities.Send(holdfast.TableRow[string, string]{Key: "ann", Value: new("Oslo")})
	orders.Send(Order{"ann", "tea", 300})
	fmt.Println(out.Take())
	// Output: [tea to Oslo]
}
