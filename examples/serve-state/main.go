// Serve-state is a web backend without a database: it answers from the state of a job.
package main

import (
	"errors"
	"log"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

// The job and the backend share these declarations.
const jobName, operator = "shop", "customers"

var (
	total = holdfast.ReducingStateDescriptor[int64]{Name: "total", Reduce: holdfast.Sum[int64]()}
	items = holdfast.MapStateDescriptor[string, int64]{Name: "items"}
)

type order struct {
	Customer, Cents int64
	Item            string
}

// count keeps what each customer has spent and bought.
type count struct {
	total *holdfast.ReducingState[int64]
	items *holdfast.MapState[string, int64]
}

func (c *count) Open(ctx holdfast.RuntimeContext) (err error) {
	if c.total, err = holdfast.GetReducingState(ctx, total); err == nil {
		c.items, err = holdfast.GetMapState(ctx, items)
	}
	return err
}

func (c *count) FlatMap(o order, _ holdfast.Collector[order]) error {
	n, _, err := c.items.Get(o.Item)
	if err != nil {
		return err
	}
	return errors.Join(c.items.Put(o.Item, n+1), c.total.Add(o.Cents))
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: serve-state DIRECTORY HOST:PORT")
	}
	go func() { log.Fatal(serve(os.Args[2])) }()

	env := holdfast.GetExecutionEnvironment()
	source := filesystem.NewSource(os.Args[1], format.CSV()).Watch(time.Second)
	orders := holdfast.FromSource(env, "orders", source, holdfast.FromRow[order])
	holdfast.FlatMap(holdfast.KeyBy(orders, func(o order) int64 { return o.Customer }), operator, &count{})
	env.Main(jobName)
}
