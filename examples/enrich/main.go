// Enrich adds to each order its customer, from the changes that Debezium captures in a database.
package main

import (
	"fmt"
	"os"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
)

type order struct {
	ID       string
	Customer int64
}

type customer struct {
	ID         int64
	Name, Tier string
}

func enrich(o order, c *customer) (string, error) {
	if c == nil {
		return o.ID + ": unknown customer", nil
	}
	return fmt.Sprintf("%s: %s (%s)", o.ID, c.Name, c.Tier), nil
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	properties := kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}

	debezium := kafka.NewSource("customers", properties).WithFormat(format.Debezium(format.JSON()))
	changes := holdfast.FromSource(env, "customers", debezium, holdfast.FromRow[holdfast.Change[customer]])
	customers := holdfast.ChangesAsTable(changes, "table", func(c customer) int64 { return c.ID })

	orders := holdfast.FromSource(env, "orders", kafka.NewSource("orders", properties), holdfast.JSON[order])
	byCustomer := holdfast.KeyBy(orders, func(o order) int64 { return o.Customer })
	holdfast.TableJoin(byCustomer, customers, "enrich", holdfast.LeftJoin(enrich)).Print()
	env.Main("enrich")
}
