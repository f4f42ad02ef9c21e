package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/avro"
)

// startKafka serves the topics and schemas in a directory until the process ends.
func startKafka(dir string) error {
	broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.DefaultNumPartitions(1))
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.AllowAutoTopicCreation())
	if err != nil {
		return err
	}
	defer client.Close()
	registry := answers{}
	files, _ := filepath.Glob(filepath.Join(dir, "*.jsonl")) // the pattern is valid
	for _, file := range files {
		if err := produce(client, registry, strings.TrimSuffix(file, ".jsonl")); err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(file), err)
		}
	}
	return errors.Join(export("KAFKA", broker.ListenAddrs()[0]), export("REGISTRY", httptest.NewServer(registry).URL))
}

// produce writes the records of stem.jsonl to the topic of that name.
func produce(client *kgo.Client, registry answers, stem string) error {
	text, err := os.ReadFile(stem + ".jsonl")
	if err != nil {
		return err
	}
	encode := func(value []byte) ([]byte, error) { return value, nil }
	if exists(stem + ".avsc") {
		if encode, err = register(registry, stem+".avsc"); err != nil {
			return err
		}
	}
	var records []*kgo.Record
	for lines := json.NewDecoder(bytes.NewReader(text)); lines.More(); {
		var line struct{ Key, Value json.RawMessage }
		if err = lines.Decode(&line); err == nil && line.Value != nil {
			line.Value, err = encode(line.Value)
		}
		if err != nil {
			return fmt.Errorf("record %d: %w", len(records)+1, err)
		}
		records = append(records, &kgo.Record{Topic: filepath.Base(stem), Key: line.Key, Value: line.Value})
	}
	return client.ProduceSync(context.Background(), records...).FirstErr()
}

// register adds an Avro schema to the registry, and returns a function that turns JSON into Confluent's wire format.
func register(registry answers, file string) (func([]byte) ([]byte, error), error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	schema, err := avro.Parse(rows.SchemaText{Text: string(text)})
	if err != nil {
		return nil, err
	}
	id, encode := uint32(len(registry)+1), schema.Encoder(&rows.Converter{})
	registry[fmt.Sprint("/schemas/ids/", id)] = map[string]string{"schema": string(text)}
	return func(value []byte) ([]byte, error) { return encode(binary.BigEndian.AppendUint32([]byte{0}, id), value) }, nil
}
