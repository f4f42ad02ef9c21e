package main

import (
	"os"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/connector"
)

type payment struct {
	ID      int64 `json:"id"`
	Account int64 `json:"account"`
	Total   int64 `json:"total"`
}

func addUp(p payment, total *int64, out holdfast.Collector[payment]) error {
	*total += p.Total
	p.Total = *total
	out.Collect(p)
	return nil
}

// tally is the job of ledger_test.go: it writes the running total of each account, with a connector that the client does not know.
func tally() {
	env := holdfast.GetExecutionEnvironment()
	from := connector.NewSource(os.Getenv("CONNECTOR"), os.Getenv("FROM"), connector.Properties{"rows-per-poll": "7"})
	to := connector.NewSink(os.Getenv("CONNECTOR"), os.Getenv("TO"), connector.Properties{"checkpoints-per-entry": "2"})
	payments := holdfast.FromSource(env, "payments", from, holdfast.FromRow[payment])
	totals := holdfast.FlatMapWithState(holdfast.KeyBy(payments, func(p payment) int64 { return p.Account }), "add", addUp)
	holdfast.SinkTo(totals, "totals", to, holdfast.ToRow[payment])
	env.Main("tally")
}
