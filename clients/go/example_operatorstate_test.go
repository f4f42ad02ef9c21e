package holdfast_test

import (
	"fmt"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// pairing emits values two at a time. A value that waits for its partner is kept in operator state, which needs no key.
type pairing struct {
	waiting *holdfast.OperatorListState[string]
}

func (p *pairing) Open(ctx holdfast.RuntimeContext) (err error) {
	p.waiting, err = holdfast.GetOperatorListState(ctx, holdfast.OperatorListStateDescriptor[string]{Name: "waiting"})
	return err
}

func (p *pairing) FlatMap(value string, out holdfast.Collector[string]) error {
	waiting, err := p.waiting.Get()
	if err != nil {
		return err
	}
	if len(waiting) == 0 {
		return p.waiting.Add(value)
	}
	out.Collect(fmt.Sprint(waiting[0], "+", value))
	return p.waiting.Update(waiting[1:])
}

func ExampleGetOperatorListState() {
	test, stop := newTest()
	defer stop()
	values := holdfasttest.NewInput[string](test)
	out := holdfasttest.NewOutput(test, holdfast.FlatMap(values.Stream, "pairing", &pairing{}))

	values.Send("a", "b", "c")
	test.Restart()
	values.Send("d")
	fmt.Println(out.Take())
	// Output: [a+b c+d]
}
