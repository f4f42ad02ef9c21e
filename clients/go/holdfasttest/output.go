package holdfasttest

import (
	"fmt"
	"reflect"
	"sync"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// Output collects the values of a stream for a test to check.
type Output[T any] struct {
	test *Test
	mu   sync.Mutex
	rows []Row[T]
}

// Row is an emitted value with its timestamp, in milliseconds since 1970.
type Row[T any] struct {
	Time  int64
	Value T
}

// NewOutput collects the values of a stream, such as the results or a side output of a function.
func NewOutput[T any](test *Test, s holdfast.Stream[T]) *Output[T] {
	test.t.Helper()
	test.building("NewOutput")
	out := &Output[T]{test: test}
	test.taps++
	if plain, ok := s.(*holdfast.DataStream[T]); ok {
		s = holdfast.WithRevisions(plain)
	}
	holdfast.Map(s, fmt.Sprint(chain.TestOutput, test.taps), &tap[T]{out: out})
	return out
}

// tap is the function that records the values.
type tap[T any] struct {
	out  *Output[T]
	time *holdfast.TimerService
}

func (p *tap[T]) Open(ctx holdfast.RuntimeContext) error {
	p.time = ctx.TimerService()
	return nil
}

func (p *tap[T]) Map(v T) (struct{}, error) {
	p.out.mu.Lock()
	defer p.out.mu.Unlock()
	p.out.rows = append(p.out.rows, Row[T]{p.time.Timestamp(), v})
	return struct{}{}, nil
}

// TakeRows returns the values emitted since the output was last taken or checked, with their timestamps.
func (o *Output[T]) TakeRows() []Row[T] {
	o.test.t.Helper()
	o.test.start().readTables()
	return o.takeRows()
}

func (o *Output[T]) takeRows() []Row[T] {
	o.mu.Lock()
	defer o.mu.Unlock()
	rows := o.rows
	o.rows = nil
	return rows
}

// Take is like [Output.TakeRows], without the timestamps.
func (o *Output[T]) Take() []T {
	o.test.t.Helper()
	var values []T
	for _, r := range o.TakeRows() {
		values = append(values, r.Value)
	}
	return values
}

// Expect fails the test unless exactly these values were emitted, in this order, since the output was last taken or checked.
func (o *Output[T]) Expect(values ...T) {
	o.test.t.Helper()
	if n := o.test.start(); len(values) > 0 { // a test that expects no output does not end the loading of tables
		n.readTables()
	}
	var got []T
	for _, r := range o.takeRows() {
		got = append(got, r.Value)
	}
	if len(got)+len(values) > 0 && !reflect.DeepEqual(got, values) {
		o.test.t.Errorf("came out: %v\nexpected: %v", got, values)
	}
}
