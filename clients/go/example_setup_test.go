package holdfast_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// exampleT gives examples the testing.TB that holdfasttest needs.
type exampleT struct {
	testing.TB
	cleanups []func()
}

func (*exampleT) Helper()                           {}
func (*exampleT) Logf(string, ...any)               {}
func (*exampleT) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (*exampleT) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (t *exampleT) Cleanup(f func())                { t.cleanups = append(t.cleanups, f) }

// newTest is holdfasttest.New for an example, which calls stop at its end.
func newTest() (test *holdfasttest.Test, stop func()) {
	t := &exampleT{}
	return holdfasttest.New(t), func() {
		for _, f := range slices.Backward(t.cleanups) {
			f()
		}
	}
}

type Order struct {
	Customer, Item string
	Cents          int64
}

func customer(o Order) string { return o.Customer }
