// Payments finds risky payments. It reads them, leaves out the small ones, and writes a score for each of the others. The scorer
// is another program, which attaches to this job: clients/python/examples/scorer.py.
//
//	go run ./clients/go/examples/payments -bootstrap-servers localhost:9092 -topic payments -output-topic scores
package main

import (
	"context"
	"flag"
	"log"
	"os"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// Payment goes to the scorer as JSON.
type Payment struct {
	ID      string  `json:"id"`
	Account string  `json:"account"`
	Amount  float64 `json:"amount"`
}

// Score comes back.
type Score struct {
	ID   string  `json:"id"`
	Risk float64 `json:"risk"`
}

func main() {
	servers := flag.String("bootstrap-servers", "localhost:9092", "Kafka brokers")
	in, out := flag.String("topic", "payments", "topic to read"), flag.String("output-topic", "scores", "topic to write to")
	flag.Parse()
	env := holdfast.GetExecutionEnvironment()

	source := kafka.NewSource(*in, kafka.Properties{"bootstrap.servers": *servers})
	payments := holdfast.FromSource(env, "payments", source, holdfast.JSON[Payment])
	large := holdfast.Filter(payments, "large", holdfast.FilterFunc[Payment](func(p Payment) (bool, error) {
		return p.Amount >= 100, nil
	}))
	accounts := holdfast.KeyBy(large, func(p Payment) string { return p.Account })
	scores := holdfast.Elsewhere[Score](accounts, "scorer")
	output := kafka.NewSink(*out, kafka.Properties{"bootstrap.servers": *servers})
	holdfast.SinkTo(scores, "scores", output, func(s Score, r *sink.Record) error {
		r.Key = []byte(s.ID)
		return holdfast.JSONSerializer(s, r)
	})

	if err := env.Execute(context.Background(), "payments"); err != nil {
		log.Print(err)
		os.Exit(holdfast.ExitCode(err))
	}
}
