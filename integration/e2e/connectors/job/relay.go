package main

import (
	"os"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
)

// relay is the job of relay_test.go. It copies a topic and prints the values, and sets nothing on its source or its sink.
func relay() {
	env, properties := holdfast.GetExecutionEnvironment(), kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}
	if password := os.Getenv("RELAY_PASSWORD"); password != "" {
		properties["security.protocol"], properties["sasl.mechanism"] = "SASL_PLAINTEXT", "PLAIN"
		properties["sasl.username"], properties["sasl.password"] = "relay", password
	}
	from := kafka.NewSource(os.Getenv("RELAY_FROM"), properties)
	if os.Getenv("ON_NODES") != "" {
		from = from.OnNodes()
	}
	values := holdfast.FromSource(env, "in", from, func(r holdfast.Record) (string, error) { return string(r.Value), nil })
	holdfast.SinkTo(values, "out", kafka.NewSink(os.Getenv("RELAY_TO"), properties), holdfast.SimpleStringSerializer)
	values.Print()
	if os.Getenv("ONCE") != "" {
		env.EnableExactlyOnce()
	}
	env.Main("relay")
}
