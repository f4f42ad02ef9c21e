package holdfast_test

import (
	"errors"
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// profile keeps one state of each keyed kind for a customer.
type profile struct {
	last    *holdfast.ValueState[string]
	history *holdfast.ListState[string]
	prices  *holdfast.MapState[string, int64]
	total   *holdfast.ReducingState[int64]
	mean    *holdfast.AggregatingState[int64, holdfast.Mean, float64]
}

func (p *profile) Open(ctx holdfast.RuntimeContext) error {
	var errs [5]error
	p.last, errs[0] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[string]{Name: "last", TTL: holdfast.NewStateTTLConfig(24 * time.Hour)})
	p.history, errs[1] = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[string]{Name: "history"})
	p.prices, errs[2] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[string, int64]{Name: "prices"})
	p.total, errs[3] = holdfast.GetReducingState(ctx, holdfast.ReducingStateDescriptor[int64]{Name: "total", Reduce: holdfast.Sum[int64]()})
	p.mean, errs[4] = holdfast.GetAggregatingState(ctx, holdfast.AggregatingStateDescriptor[int64, holdfast.Mean, float64]{
		Name: "mean", Aggregate: holdfast.Average[int64](),
	})
	return errors.Join(errs[:]...)
}

// Map returns the customer's mean price.
func (p *profile) Map(o Order) (float64, error) {
	err := errors.Join(p.last.Update(o.Item), p.history.Add(o.Item), p.prices.Put(o.Item, o.Cents), p.total.Add(o.Cents), p.mean.Add(o.Cents))
	if err != nil {
		return 0, err
	}
	mean, _, err := p.mean.Get()
	return mean, err
}

func Example_keyedState() {
	test, stop := newTest()
	defer stop()
	orders := holdfasttest.NewInput[Order](test)
	out := holdfasttest.NewOutput(test, holdfast.Map(holdfast.KeyBy(orders.Stream, customer), "profile", &profile{}))

	orders.Send(Order{"ann", "tea", 300}, Order{"ann", "cup", 900})
	last, _ := holdfasttest.Value[string](test, "profile", "last", "ann")
	total, _ := holdfasttest.Value[int64](test, "profile", "total", "ann")
	fmt.Println(last, holdfasttest.List[string](test, "profile", "history", "ann"), holdfasttest.Map[string, int64](test, "profile", "prices", "ann"), total, out.Take())
	// Output: cup [tea cup] map[cup:900 tea:300] 1200 [300 600]
}
