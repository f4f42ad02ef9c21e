//go:build full

package connectors

import (
	"fmt"
	"time"
)

// result describes what a job writes to its table and to its files.
type result struct {
	// columns declares the table. It has no key, so that a row that is written twice shows.
	table, columns string
	// rows computes the rows from the orders alone, with | between the columns.
	rows func([]order) []string
}

// numbered is the result of the short job: each order with its number among the orders of its customer, from 1.
var numbered = result{"numbered", "id bigint, customer_id bigint, amount numeric(12,2), number bigint", func(orders []order) (rows []string) {
	counts := map[int64]int{}
	for _, o := range orders {
		counts[o.customer]++
		rows = append(rows, fmt.Sprintf("%d|%d|%s|%d", o.id, o.customer, money(o.cents), counts[o.customer]))
	}
	return rows
}}

// revenue is the result of the shop job.
var revenue = result{"revenue", "customer_id bigint, minute timestamptz, revenue numeric(12,2), orders bigint", func(orders []order) (rows []string) {
	cents, counts := map[string]int64{}, map[string]int{}
	for _, o := range orders[:len(orders)-partitions] { // the last minute stays open
		if !isNew(o.customer) || !isRisky(o.id) {
			key := fmt.Sprintf("%d|%s", o.customer, o.at.Truncate(time.Minute).Format(time.RFC3339))
			cents[key] += o.cents
			counts[key]++
		}
	}
	for key, n := range counts {
		rows = append(rows, fmt.Sprintf("%s|%s|%d", key, money(cents[key]), n))
	}
	return rows
}}

func money(cents int64) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }
