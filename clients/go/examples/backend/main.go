// Backend is a web service without a database: it answers from the state of a job that sums up generated orders.
//
//	go run ./clients/go/examples/backend job &
//	go run ./clients/go/examples/backend serve localhost:8000 &
//	curl localhost:8000/customers/7 localhost:8000/customers/7/items/apple localhost:8000/customers
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
)

// The job and the web service share these declarations.
const jobName, operator = "shop", "customers"

var (
	total = holdfast.ReducingStateDescriptor[int64]{Name: "total", Reduce: holdfast.Sum[int64]()}
	items = holdfast.MapStateDescriptor[string, int64]{Name: "items"}
)

func main() {
	switch args := os.Args[1:]; {
	case len(args) == 1 && args[0] == "job":
		if err := runJob(); err != nil {
			log.Print(err)
			os.Exit(holdfast.ExitCode(err))
		}
	case len(args) == 2 && args[0] == "serve":
		log.Fatal(serve(args[1]))
	default:
		log.Fatal("usage: backend job | backend serve HOST:PORT")
	}
}

// Order is the purchase of one item.
type Order struct {
	Customer, Cents int64
	Item            string
}

func runJob() error {
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(time.Second) // answers are about this fresh
	orders := holdfast.FromSource(env, "orders", datagen.NewSource(datagen.Options{RecordsPerSecond: 100}), func(r holdfast.Record) (Order, error) {
		return Order{Customer: r.Offset % 10, Cents: 250, Item: []string{"apple", "pear", "plum"}[r.Offset%3]}, nil
	})
	holdfast.FlatMap(holdfast.KeyBy(orders, func(o Order) int64 { return o.Customer }), operator, &Customers{}).Print()
	return env.Execute(context.Background(), jobName)
}

// Customers keeps what each customer has spent and bought.
type Customers struct {
	total *holdfast.ReducingState[int64]
	items *holdfast.MapState[string, int64]
}

// Open declares the states.
func (c *Customers) Open(ctx holdfast.RuntimeContext) (err error) {
	if c.total, err = holdfast.GetReducingState(ctx, total); err == nil {
		c.items, err = holdfast.GetMapState(ctx, items)
	}
	return err
}

// FlatMap counts an order, and reports a customer's first purchase of an item.
func (c *Customers) FlatMap(o Order, out holdfast.Collector[string]) error {
	n, known, err := c.items.Get(o.Item)
	if err != nil {
		return err
	}
	if !known {
		out.Collect(fmt.Sprintf("customer %d has bought a first %s", o.Customer, o.Item))
	}
	return errors.Join(c.items.Put(o.Item, n+1), c.total.Add(o.Cents))
}
