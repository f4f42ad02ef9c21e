// Command job is the short job in Go. The tests of the parent package run it, and its equivalent in each other language, while they
// kill programs, nodes and the database. It numbers the orders of each customer, and writes them to a table and to Parquet files.
// With the variable COPIES it is the job of copies.go instead, with CONNECTOR the job of tally.go, with FOLLOW that of follow.go,
// with SALES that of bestsellers.go, and with RELAY_FROM that of relay.go. QUERY_OVER selects a job of queries.go.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

type row struct {
	ID       int64       `json:"id"`
	Customer int64       `json:"customer_id"`
	Amount   json.Number `json:"amount"`
	Number   int64       `json:"number,omitempty"`
}

func number(r row, count *int64, out holdfast.Collector[row]) error {
	*count++
	r.Number = *count
	out.Collect(r)
	return nil
}

func main() {
	if copies := os.Getenv("COPIES"); copies != "" {
		copyGoldenRows(copies)
		return
	}
	if os.Getenv("CONNECTOR") != "" {
		tally()
		return
	}
	if shape := os.Getenv("FOLLOW"); shape != "" {
		follow(shape)
		return
	}
	if inputs := os.Getenv("QUERY_OVER"); inputs != "" {
		runQuery(inputs)
		return
	}
	if os.Getenv("SALES") != "" {
		rankBestsellers()
		return
	}
	if os.Getenv("RELAY_FROM") != "" {
		relay()
		return
	}
	env := holdfast.GetExecutionEnvironment()
	avro := kafka.NewSource(os.Getenv("ORDERS"), kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}).
		WithStartingOffsets(kafka.Earliest()).WithFormat(format.Registry(os.Getenv("REGISTRY")))
	orders := holdfast.FromSource(env, "orders", avro, holdfast.FromRow[row])
	numbered := holdfast.FlatMapWithState(holdfast.KeyBy(orders, func(r row) int64 { return r.Customer }), "number", number)

	table := postgres.NewSink(os.Getenv("DATABASE"), "numbered").WithPassword("${env:HOLDFAST_SECRET_PG}")
	holdfast.SinkTo(numbered, "table", table, holdfast.ToRow[row])
	parquet := format.Parquet().WithColumns("id BIGINT, customer_id BIGINT, amount DECIMAL(12,2), number BIGINT")
	holdfast.SinkTo(numbered, "files", filesystem.NewSink(os.Getenv("LAKE"), parquet).WithRollover(300*time.Millisecond), holdfast.ToRow[row])
	log.Fatal(env.Execute(context.Background(), "numbered"))
}
