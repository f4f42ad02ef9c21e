// Postgres-revenue keeps a table of revenue by day and country current, from the tables of orders and customers.
package main

import (
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

const secret = "${env:HOLDFAST_SECRET_PG}"

type order struct{ Customer, Cents int64 }

type customer struct {
	ID      int64
	Country string
}

type revenue struct {
	Day, Country string
	Cents        int64
}

func locate(o order, c *customer) (revenue, error) {
	if c == nil {
		return revenue{Country: "unknown", Cents: o.Cents}, nil
	}
	return revenue{Country: c.Country, Cents: o.Cents}, nil
}

func asRow(r holdfast.WindowResult[string, int64]) (revenue, error) {
	return revenue{r.Window.StartTime().Format(time.DateOnly), r.Key, r.Value}, nil
}

func main() {
	env, url := holdfast.GetExecutionEnvironment(), os.Getenv("DATABASE")

	changes := holdfast.FromSource(env, "customers", postgres.NewSource(url, "customers").WithPassword(secret), holdfast.FromRow[holdfast.Change[customer]])
	customers := holdfast.ChangesAsTable(changes, "table", func(c customer) int64 { return c.ID })
	inserts := postgres.NewSource(url, "orders").WithPassword(secret).WithInserts().WithEventTime("at")
	orders := holdfast.KeyBy(holdfast.FromSource(env, "orders", inserts, holdfast.FromRow[order]), func(o order) int64 { return o.Customer })

	sales := holdfast.KeyBy(holdfast.TableJoin(orders, customers, "locate", holdfast.LeftJoin(locate)), func(r revenue) string { return r.Country })
	days := holdfast.Window(sales, holdfast.TumblingEventTimeWindows(24*time.Hour)).EarlyResults(time.Second)
	sums := holdfast.AggregateWindow(days, "per-day", holdfast.SumOf(func(r revenue) int64 { return r.Cents }))
	table := postgres.NewSink(url, "revenue").WithKey("day", "country").WithPassword(secret)
	holdfast.SinkTo(holdfast.Map(sums, "rows", holdfast.MapOf(asRow)), "revenue", table, holdfast.ToRow[revenue])
	env.Main("revenue")
}
