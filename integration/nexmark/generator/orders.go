package generator

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"os"
	"time"
)

// Customers is the number of keys among the orders. It is a multiple of Partitions, so each customer's orders stay in one partition.
const Customers = 100_000

// Order is a row of ten columns, for the queries that measure connectors.
type Order struct {
	ID, Customer, Quantity int64
	// Cents is the column amount, a decimal, and Percent is the column discount, a float.
	Cents, Percent         int64
	Paid                   bool
	Product, Note, Country string
	Placed                 time.Time
}

// Orders yields n orders. A customer recurs only after all the others, which leaves an upsert the least to combine.
func Orders(n int64) iter.Seq[Order] {
	const stride = 7919 // has no factor in common with Customers
	countries := []string{"AT", "BR", "CA", "DE", "ES", "FR", "GB", "HU"}
	return func(yield func(Order) bool) {
		c := newCatalog(dice{rand.New(rand.NewPCG(5, 6))})
		for i := range n {
			if !yield(Order{
				ID: i, Customer: i * stride % Customers, Quantity: 1 + c.Int64N(9), Cents: c.Int64N(100_000), Percent: c.Int64N(50), Paid: c.IntN(4) > 0,
				Product: string(c.word()), Note: fmt.Sprintf("%s %s %s", c.word(), c.word(), c.word()), Country: countries[c.IntN(len(countries))],
				Placed: time.UnixMilli(start + i).UTC(),
			}) {
				return
			}
		}
	}
}

// WriteCSV writes orders to a new file.
func WriteCSV(path string, orders iter.Seq[Order]) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(file, 1<<20)
	fmt.Fprintln(w, "id,customer,product,quantity,amount,discount,paid,note,placed,country")
	for o := range orders {
		_, _ = w.Write(o.text("%d,%d,%s,%d,%d.%02d,0.%02d,%t,%s,%s,%s\n")) // Flush returns the error
	}
	return errors.Join(w.Flush(), file.Sync(), file.Close())
}

// JSON returns the order as an object.
func (o Order) JSON() []byte {
	return o.text(`{"id":%d,"customer":%d,"product":"%s","quantity":%d,"amount":"%d.%02d","discount":0.%02d,"paid":%t,"note":"%s","placed":"%s","country":"%s"}`)
}

func (o Order) text(format string) []byte {
	return fmt.Appendf(make([]byte, 0, 256), format, o.ID, o.Customer, o.Product, o.Quantity, o.Cents/100, o.Cents%100, o.Percent, o.Paid, o.Note,
		o.Placed.Format(time.RFC3339Nano), o.Country)
}

// OrderSchema is the Avro schema of orders.
const OrderSchema = `{"type": "record", "name": "Order", "fields": [
	{"name": "id", "type": "long"}, {"name": "customer", "type": "long"}, {"name": "product", "type": "string"}, {"name": "quantity", "type": "int"},
	{"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2}},
	{"name": "discount", "type": "double"}, {"name": "paid", "type": "boolean"}, {"name": "note", "type": "string"},
	{"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}}, {"name": "country", "type": "string"}]}`

// Avro returns the order in Confluent's wire format, with the schema id 1.
func (o Order) Avro() []byte {
	b := append(make([]byte, 0, 96), 0, 0, 0, 0, 1)
	long := func(n int64) { b = binary.AppendVarint(b, n) }
	text := func(s string) { b = append(binary.AppendVarint(b, int64(len(s))), s...) }
	long(o.ID)
	long(o.Customer)
	text(o.Product)
	long(o.Quantity)
	text(string([]byte{byte(o.Cents >> 16), byte(o.Cents >> 8), byte(o.Cents)}))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(o.Percent)/100))
	b = append(b, 0)
	if o.Paid {
		b[len(b)-1] = 1
	}
	text(o.Note)
	long(o.Placed.UnixMilli())
	text(o.Country)
	return b
}
