package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// place is a path, a topic or a table, as its kind says: files, kafka or postgres.
type place struct {
	Kind   string        `json:"kind"`
	Name   string        `json:"name"`
	Format format.Format `json:"format"`
}

// route is an element of the variable COPIES.
type route struct {
	From place   `json:"from"`
	To   []place `json:"to"`
}

// golden is a row of clients/conformance/rows.json.
type golden struct {
	ID      int32             `json:"id"`
	Flag    *bool             `json:"flag"`
	Tiny    *int8             `json:"tiny"`
	Small   *int16            `json:"small"`
	Medium  *int32            `json:"medium"`
	Big     *int64            `json:"big"`
	Single  *float32          `json:"single"`
	Wide    *float64          `json:"wide"`
	Price   *json.Number      `json:"price"`
	Amount  *json.Number      `json:"amount"`
	Huge    *json.Number      `json:"huge"`
	Name    *string           `json:"name"`
	Data    []byte            `json:"data"`
	UUID    *string           `json:"uuid"`
	Day     *string           `json:"day"`
	Clock   *string           `json:"clock"`
	Local   *string           `json:"local"`
	Instant *time.Time        `json:"instant"`
	Tags    []*string         `json:"tags"`
	Counts  map[string]*int32 `json:"counts"`
	Nested  *struct {
		City *string    `json:"city"`
		Grid [][]*int32 `json:"grid"`
	} `json:"nested"`
}

func (p place) source() source.Source {
	if p.Kind == "files" {
		return filesystem.NewSource(p.Name, p.Format)
	}
	return kafka.NewSource(p.Name, kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}).
		WithStartingOffsets(kafka.Earliest()).WithBounded(kafka.Latest()).WithFormat(p.Format)
}

func (p place) sink() sink.Sink {
	switch p.Kind {
	case "files":
		return filesystem.NewSink(p.Name, p.Format)
	case "kafka":
		return kafka.NewSink(p.Name, kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}).WithDeliveryGuarantee(sink.ExactlyOnce).WithFormat(p.Format)
	}
	return postgres.NewSink(os.Getenv("DATABASE"), p.Name).WithPassword("${env:HOLDFAST_SECRET_PG}")
}

// copyGoldenRows is the job of copies_test.go: it copies golden rows along some routes, through the types of the language.
func copyGoldenRows(copies string) {
	var routes []route
	if err := json.Unmarshal([]byte(copies), &routes); err != nil {
		log.Fatal(err)
	}
	env := holdfast.GetExecutionEnvironment()
	if os.Getenv("SKIP") != "" {
		env.OnRecordError(holdfast.Skip())
	}
	for i, r := range routes {
		rows := holdfast.FromSource(env, fmt.Sprint("from-", i), r.From.source(), holdfast.FromRow[golden])
		for j, to := range r.To {
			holdfast.SinkTo(rows, fmt.Sprint("to-", i, "-", j), to.sink(), holdfast.ToRow[golden])
		}
	}
	env.Main("copies")
}
