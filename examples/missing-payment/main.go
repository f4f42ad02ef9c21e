// Missing-payment reports orders that are not paid within 15 minutes.
package main

import (
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

type order struct {
	ID, Customer string
	At           time.Time
}

type payment struct {
	Order string
	At    time.Time
}

type outcome struct {
	Order order
	Paid  bool
}

func match(o order, p *payment) (outcome, error) { return outcome{o, p != nil}, nil }

func alert(o outcome, out holdfast.Collector[string]) error {
	if !o.Paid {
		out.Collect(o.Order.Customer + " has not paid " + o.Order.ID + " in time")
	}
	return nil
}

func read[T any](env *holdfast.StreamExecutionEnvironment, name string) *holdfast.DataStream[T] {
	source := filesystem.NewSource(name+".csv", format.CSV()).WithEventTime("at")
	return holdfast.FromSource(env, name, source, holdfast.FromRow[T])
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	orders := holdfast.KeyBy(read[order](env, "orders"), func(o order) string { return o.ID })
	payments := holdfast.KeyBy(read[payment](env, "payments"), func(p payment) string { return p.Order })
	inTime := holdfast.Interval{Upper: 15 * time.Minute}
	outcomes := holdfast.IntervalJoin(orders, payments, "match", inTime, holdfast.LeftJoin(match))
	alerts := holdfast.FlatMap(outcomes, "alert", holdfast.FlatMapOf(alert))
	holdfast.Final(alerts, "final").Print()
	env.Main("missing-payment")
}
