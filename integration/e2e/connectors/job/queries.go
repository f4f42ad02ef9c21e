package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

const passwordReference = "${env:HOLDFAST_SECRET_PG}"

type product struct {
	ID   int64
	Name string
}

type purchase struct {
	ID, ProductID, Quantity int64
	At                      time.Time
}

type productTotal struct {
	Product string `json:"product"`
	Sold    int64  `json:"sold"`
}

// runQuery runs one of the jobs of queries_test.go.
func runQuery(inputs string) {
	env := holdfast.GetExecutionEnvironment()
	jobs := map[string]func(*holdfast.StreamExecutionEnvironment){"list": queryList, "tables": queryTables, "topics": queryTopics}
	jobs[inputs](env)
	if err := env.Execute(context.Background(), "queries"); err != nil {
		log.Fatal(err)
	}
}

func queryList(env *holdfast.StreamExecutionEnvironment) {
	products := holdfast.FromElements(env, "products", product{1, "tea"}, product{2, "tea"}, product{4, "café"})
	totals := holdfast.SQL[productTotal](env, "totals", os.Getenv("QUERY"), holdfast.Input("products", products))
	holdfast.Map(totals, "lines", holdfast.MapFunc[productTotal, string](func(t productTotal) (string, error) {
		return fmt.Sprintf("total %s %d", t.Product, t.Sold), nil
	})).Print()
}

func followedInput[T any](env *holdfast.StreamExecutionEnvironment, table string) holdfast.SQLArgument {
	source := postgres.NewSource(os.Getenv("DATABASE"), table).WithPassword(passwordReference)
	return holdfast.Input(table, holdfast.FromSource(env, table, source, holdfast.FromRow[holdfast.Change[T]]))
}

func totalsTable() *postgres.Sink {
	return postgres.NewSink(os.Getenv("DATABASE"), os.Getenv("TABLE")).WithPassword(passwordReference)
}

func queryTables(env *holdfast.StreamExecutionEnvironment) {
	totals := holdfast.SQL[holdfast.Change[productTotal]](env, "totals", os.Getenv("QUERY"),
		followedInput[product](env, "products"), followedInput[purchase](env, "purchases"))
	holdfast.SinkTo(totals, "table", totalsTable().WithKey("product").WithChangelog(), holdfast.ToRow)
}

func queryTopics(env *holdfast.StreamExecutionEnvironment) {
	brokers := kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}
	topic := func(name string, f format.Format) *kafka.Source {
		return kafka.NewSource(os.Getenv(name), brokers).WithStartingOffsets(kafka.Earliest()).WithFormat(f)
	}
	products := holdfast.FromSource(env, "products", topic("PRODUCTS", format.Debezium(format.JSON())), holdfast.FromRow[holdfast.Change[product]])
	purchases := holdfast.FromSource(env, "purchases", topic("PURCHASES", format.JSON()), holdfast.FromRow[purchase])
	timed := holdfast.AssignTimestampsAndWatermarks(purchases, holdfast.ForBoundedOutOfOrderness[purchase](time.Second))
	unique := holdfast.Distinct(holdfast.KeyBy(timed, func(p purchase) int64 { return p.ID }), "unique", time.Hour)

	totals := holdfast.SQL[holdfast.Change[productTotal]](env, "totals", os.Getenv("QUERY"),
		holdfast.Input("products", products).WithKey("id"), holdfast.Input("purchases", unique))
	holdfast.SinkTo(totals, "topic", kafka.NewSink(os.Getenv("TOTALS"), brokers).WithFormat(format.JSON()), holdfast.ToUpsert)
	windows := holdfast.SQL[productTotal](env, "windows", os.Getenv("WINDOWS"), holdfast.Input("purchases", unique).WithEventTime("at"))
	holdfast.SinkTo(windows, "table", totalsTable(), holdfast.ToRow)
}
