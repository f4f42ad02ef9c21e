package holdfast_test

import (
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// reminder asks a customer for a review one hour after each order.
type reminder struct{ timers *holdfast.TimerService }

// With this line the compiler checks the signature of OnTimer.
var _ holdfast.TimerFunction[string, string] = (*reminder)(nil)

func (r *reminder) Open(ctx holdfast.RuntimeContext) error {
	r.timers = ctx.TimerService()
	return nil
}

func (r *reminder) ProcessElement(o Order, _ string, _ holdfast.Collector[string]) error {
	return r.timers.Named(o.Item).RegisterEventTimeTimer(r.timers.Timestamp() + time.Hour.Milliseconds())
}

func (r *reminder) OnTimer(timer holdfast.Timer, name string, out holdfast.Collector[string]) error {
	out.Collect(name + ", how is the " + timer.Name + "?")
	return nil
}

func ExampleTimerFunction() {
	test, stop := newTest()
	defer stop()
	orders := holdfasttest.NewInput[Order](test)
	final := holdfast.Final(orders.Stream, "final") // a pause of the input then fires no timer
	out := holdfasttest.NewOutput(test, holdfast.Process(holdfast.KeyBy(final, customer), "remind", &reminder{}))

	orders.SendAt(1_000, Order{"ann", "tea", 300})
	orders.SendAt(9_000, Order{"bo", "jam", 450})
	test.Watermark(3_605_000)
	fmt.Println(out.Take())
	// Output: [ann, how is the tea?]
}
