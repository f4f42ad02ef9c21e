// Avro-to-postgres keeps the newest version of each order in a table, and leaves out drafts.
package main

import (
	"encoding/json"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

type order struct {
	ID     int64       `json:"id"`
	Status string      `json:"status"`
	Amount json.Number `json:"amount"` // keeps every digit
	At     time.Time   `json:"at"`
}

func isPlaced(o order) (bool, error) { return o.Status != "draft", nil }

func main() {
	properties := kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}
	source := kafka.NewSource("orders", properties).
		WithFormat(format.Registry(os.Getenv("REGISTRY"))).
		WithBounded(kafka.Latest()) // without this, the job keeps reading
	table := postgres.NewSink(os.Getenv("DATABASE"), "orders").
		WithKey("id").
		WithPassword("${env:HOLDFAST_SECRET_PG}")

	env := holdfast.GetExecutionEnvironment()
	orders := holdfast.FromSource(env, "orders", source, holdfast.FromRow[order])
	placed := holdfast.Filter(orders, "placed", holdfast.FilterOf(isPlaced))
	holdfast.SinkTo(placed, "table", table, holdfast.ToRow[order])
	env.Main("avro-to-postgres")
}
