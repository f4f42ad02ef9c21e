package oracle

import "github.com/holdfast-io/holdfast/integration/nexmark/generator"

// ConnectorQueries are the names of the queries over orders. A program runs such a query several times, over the same orders.
var ConnectorQueries = []string{"append", "upsert", "parquet", "avro", "avro-nodes", "avro-key", "csv"}

// Digest is the SQL, for PostgreSQL and DuckDB, that makes a Result of the rows that a query has written. Every column counts in the sum.
const Digest = `count(*) || ' ' || sum(id + customer + quantity + (amount * 100)::bigint + (discount * 100)::bigint + paid::int +
	length(product) * ascii(product) + length(note) * ascii(note) + ascii(country) + (date_part('epoch', placed) * 1000)::bigint % 1000000007)`

func digest(o generator.Order) int64 {
	sum := o.ID + o.Customer + o.Quantity + o.Cents + o.Percent + o.Placed.UnixMilli()%1000000007
	if o.Paid {
		sum++
	}
	return sum + int64(len(o.Product)*int(o.Product[0])+len(o.Note)*int(o.Note[0])+int(o.Country[0]))
}

// ExpectOfOrders returns the result of each of [ConnectorQueries], for one job over n orders.
func ExpectOfOrders(n int64) map[string]Result {
	var all, newest, counted Result
	counts, last := map[int64]int64{}, map[int64]int64{}
	for o := range generator.Orders(n) {
		counts[o.Customer]++
		last[o.Customer] = digest(o)
		counted.add(counts[o.Customer])
		all.add(digest(o))
	}
	for _, sum := range last {
		newest.add(sum)
	}
	return map[string]Result{
		"append": all, "upsert": newest, "parquet": all,
		"avro": counted, "avro-nodes": counted, "avro-key": counted, "csv": counted,
	}
}
