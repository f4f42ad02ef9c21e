package holdfast_test

import (
	"fmt"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// screen sends orders of recalled items to a side output. Every subtask receives every recall, and keeps it in broadcast state.
type screen struct {
	recalled *holdfast.BroadcastState[string, bool]
	refused  holdfast.Collector[Order]
}

var refusedOrders = holdfast.OutputTag[Order]{ID: "refused"}

func (s *screen) Open(ctx holdfast.RuntimeContext) (err error) {
	if s.refused, err = holdfast.SideOutput(ctx, refusedOrders); err != nil {
		return err
	}
	s.recalled, err = holdfast.GetBroadcastState(ctx, holdfast.BroadcastStateDescriptor[string, bool]{Name: "recalled"})
	return err
}

func (s *screen) ProcessBroadcastElement(item string, _ holdfast.Collector[Order]) error {
	return s.recalled.Put(item, true)
}

func (s *screen) ProcessElement(o Order, _ string, out holdfast.Collector[Order]) error {
	recalled, err := s.recalled.Contains(o.Item)
	if recalled {
		out = s.refused
	}
	out.Collect(o)
	return err
}

func ExampleBroadcastProcess() {
	test, stop := newTest()
	defer stop()
	orders, recalls := holdfasttest.NewInput[Order](test), holdfasttest.NewInput[string](test)
	screened := holdfast.BroadcastProcess(holdfast.KeyBy(orders.Stream, customer), recalls.Stream, "screen", &screen{})
	accepted, refused := holdfasttest.NewOutput(test, screened), holdfasttest.NewOutput(test, holdfast.GetSideOutput(screened, refusedOrders))

	recalls.Send("jam")
	orders.Send(Order{"ann", "tea", 300}, Order{"bo", "jam", 450})
	fmt.Println(accepted.Take(), refused.Take())
	// Output: [{ann tea 300}] [{bo jam 450}]
}
