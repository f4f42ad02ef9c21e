package main

import (
	"context"
	"os"
	"path/filepath"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka/decoding"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/integration/nexmark/go/program"
)

type order = program.Order

// pass is one of the two jobs of a query over orders. Its name is also that of the table or directory that it writes.
type pass struct {
	*program.Run
	name string
	env  *holdfast.StreamExecutionEnvironment
}

var connectorQueries = map[string]func(pass){
	"append": func(p pass) { p.write(p.table()) },
	"upsert": func(p pass) { p.write(p.table().WithKey("customer")) },
	"parquet": func(p pass) {
		p.write(filesystem.NewSink(inData(p.name), format.Parquet().WithColumns(format.ColumnsOf[order]())).PartitionBy("country"))
	},
	"avro":       func(p pass) { countBy(p, decoding.NewSource(topicOf(p.Run), registry()), customerOf) },
	"avro-nodes": func(p pass) { countBy(p, topicOf(p.Run).WithFormat(registry()), customerOf) },
	"avro-key": func(p pass) {
		type key struct {
			Customer int64 `json:"customer"`
		}
		keysOnly := registry().With("registry.schema", os.Getenv("NEXMARK_KEY_SCHEMA"))
		countBy(p, topicOf(p.Run).WithFormat(keysOnly), func(k key) (int64, error) { return k.Customer, nil })
	},
	"csv": func(p pass) { countBy(p, filesystem.NewSource(inData("orders.csv"), format.CSV()), customerOf) },
}

func customerOf(o order) (int64, error) { return o.Customer, nil }
func registry() format.Format           { return format.Registry(os.Getenv("NEXMARK_REGISTRY")) }

func executeTwice(run *program.Run, query func(pass)) error {
	for _, name := range []string{"warm", "measured"} {
		p := pass{run, name, environmentOf(run)}
		query(p)
		if err := p.env.Execute(context.Background(), run.Job+"-"+name); err != nil {
			return err
		}
	}
	return nil
}

func inData(name string) string { return filepath.Join(os.Getenv("NEXMARK_DATA"), name) }

func (p pass) table() *postgres.Sink {
	return postgres.NewSink("postgres://postgres@"+os.Getenv("NEXMARK_DATABASE")+"/shop", p.name)
}

func read[T any](p pass, from source.Source) *holdfast.DataStream[T] {
	return holdfast.FromSource(p.env, "orders", from, func(r holdfast.Record) (T, error) {
		p.ReadOrder()
		return holdfast.FromRow[T](r)
	})
}

func (p pass) write(to sink.Sink) {
	holdfast.SinkTo(read[order](p, topicOf(p.Run)), "out", to, holdfast.ToRow[order])
}

func countBy[T any](p pass, from source.Source, customer holdfast.MapFunc[T, int64]) {
	customers := holdfast.Map(read[T](p, from), "customers", customer)
	tally(p.Run, holdfast.FlatMap(holdfast.KeyBy(customers, func(customer int64) int64 { return customer }), "count", &runningCount{}))
}

// runningCount emits for each record how many its key has had.
type runningCount struct{ count *holdfast.ValueState[int64] }

func (c *runningCount) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *runningCount) FlatMap(_ int64, out holdfast.Collector[int64]) error {
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	out.Collect(n + 1)
	return c.count.Update(n + 1)
}
