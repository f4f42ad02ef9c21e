// Command payments is two of the three programs of a job: the one that reads, filters and writes, and with -attach the one that numbers
// the scores of each account in its state. The scorer is clients/python/examples/scorer.py.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

type payment struct {
	ID      string  `json:"id"`
	Account string  `json:"account"`
	Amount  float64 `json:"amount"`
}

// score has an id of the form ACCOUNT-NUMBER.
type score struct {
	ID   string  `json:"id"`
	Risk float64 `json:"risk"`
}

func (s score) account() string {
	account, _, _ := strings.Cut(s.ID, "-")
	return account
}

var scored = holdfast.ValueStateDescriptor[int64]{Name: "scored"}

// numberer gives each score the id that follows from its own count.
type numberer struct{ n *holdfast.ValueState[int64] }

// Open declares the state.
func (f *numberer) Open(ctx holdfast.RuntimeContext) (err error) {
	f.n, err = holdfast.GetState(ctx, scored)
	return err
}

// Map numbers one score.
func (f *numberer) Map(s score) (score, error) {
	n, err := f.n.Value()
	if err != nil {
		return s, err
	}
	s.ID = fmt.Sprintf("%s-%d", s.account(), n+1)
	return s, f.n.Update(n + 1)
}

func main() {
	servers, in, out := flag.String("bootstrap-servers", "", "Kafka brokers"), flag.String("topic", "", "topic to read"), flag.String("output-topic", "", "topic to write to")
	attach := flag.Bool("attach", false, "number the scores of the job")
	flag.Parse()
	env := holdfast.GetExecutionEnvironment()
	var err error
	if *attach {
		job := env.Attach("payments")
		holdfast.AttachMap(job, "numberer", &numberer{})
		err = job.Execute(context.Background())
	} else {
		declare(env, *servers, *in, *out)
		err = env.Execute(context.Background(), "payments")
	}
	if err != nil {
		log.Print(err)
		os.Exit(holdfast.ExitCode(err))
	}
}

func declare(env *holdfast.StreamExecutionEnvironment, servers, in, out string) {
	env.EnableCheckpointing(500 * time.Millisecond)
	source := kafka.NewSource(in, kafka.Properties{"bootstrap.servers": servers, "auto.offset.reset": "earliest"})
	payments := holdfast.FromSource(env, "payments", source, func(r holdfast.Record) (p payment, err error) {
		err = json.Unmarshal(r.Value, &p)
		return p, err
	})
	large := holdfast.Filter(payments, "large", holdfast.FilterFunc[payment](func(p payment) (bool, error) { return p.Amount >= 100, nil }))
	scores := holdfast.Elsewhere[score](holdfast.KeyBy(large, func(p payment) string { return p.Account }), "scorer")
	numbered := holdfast.Elsewhere[score](holdfast.KeyBy(scores, score.account), "numberer", scored)
	output := kafka.NewSink(out, kafka.Properties{"bootstrap.servers": servers}).WithDeliveryGuarantee(sink.ExactlyOnce)
	holdfast.SinkTo(numbered, "scores", output, func(s score, r *sink.Record) (err error) {
		r.Key = []byte(s.ID)
		r.Value, err = json.Marshal(s)
		return err
	})
}
