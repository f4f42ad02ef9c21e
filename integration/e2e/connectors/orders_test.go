//go:build full

package connectors

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

const (
	partitions, customers = 4, 40
	orderSchema           = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer_id","type":"long"},
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}}]}`
)

var opening = time.Date(2024, 2, 28, 23, 50, 0, 0, time.UTC)

type order struct {
	id, customer, cents int64
	at                  time.Time
}

// avro returns the order in Confluent's wire format. Avro's long is Go's varint.
func (o order) avro(schemaID int) []byte {
	b := binary.BigEndian.AppendUint32([]byte{0}, uint32(schemaID))
	b = binary.AppendVarint(binary.AppendVarint(b, o.id), o.customer)
	b = binary.BigEndian.AppendUint32(binary.AppendVarint(b, 4), uint32(o.cents))
	return binary.AppendVarint(b, o.at.UnixMilli())
}

func isNew(customer int64) bool { return customer%10 == 0 }
func isRisky(id int64) bool     { return id%3 == 0 }

// shop has the topics and services that the jobs read.
type shop struct {
	t        *testing.T
	kafka    *kafka.Cluster
	topic    string
	schemaID int
	env      []string
}

func newShop(t *testing.T) *shop {
	k, registry := kafka.Shared(t), registrytest.Start(t)
	s := &shop{t: t, kafka: k, topic: k.Topic("orders", partitions)}
	s.schemaID = registry.Register(s.topic+"-value", "AVRO", orderSchema)
	risk := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.ParseInt(path.Base(r.URL.Path), 10, 64)
		fmt.Fprintf(w, `{"risky":%t}`, isRisky(id))
	}))
	t.Cleanup(risk.Close)
	s.env = []string{"KAFKA=" + k.Bootstrap, "REGISTRY=" + registry.URL, "RISK=" + risk.URL, "ORDERS=" + s.topic, "CUSTOMERS=" + s.writeCustomers()}
	return s
}

// writeCustomers returns a topic of Debezium's events. Every customer starts as new, and most are then promoted or deleted.
func (s *shop) writeCustomers() string {
	topic := s.kafka.Topic("customers", 1)
	var records []*kgo.Record
	for id := range int64(customers) {
		events := []string{`{"op":"r","after":{"id":%d,"tier":"new"}}`}
		switch {
		case isNew(id):
		case id%7 == 0:
			events = append(events, `{"op":"d","before":{"id":%d}}`)
		default:
			events = append(events, `{"op":"u","after":{"id":%d,"tier":"gold"}}`)
		}
		for _, event := range events {
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, event, id)})
		}
	}
	require.NoError(s.t, s.kafka.Client().ProduceSync(s.t.Context(), records...).FirstErr())
	return topic
}

// flow writes about 200 orders a second, which are a second apart in event time. stop returns all orders, after it has written one of
// a later minute to each partition. That minute stays open, and closes the others.
func (s *shop) flow(seed uint64) (stop func() []order) {
	random, stopped := rand.New(rand.NewPCG(seed, 0)), make(chan struct{})
	var orders []order
	write := func(ahead time.Duration) {
		var records []*kgo.Record
		for p := range int64(partitions) {
			id := int64(len(orders))
			o := order{id, p + partitions*random.Int64N(customers/partitions), 1 + random.Int64N(20_000), opening.Add(time.Duration(id)*time.Second + ahead)}
			orders, records = append(orders, o), append(records, &kgo.Record{Topic: s.topic, Partition: int32(p), Value: o.avro(s.schemaID)})
		}
		if err := s.kafka.Client().ProduceSync(context.Background(), records...).FirstErr(); err != nil {
			s.t.Errorf("write orders: %v", err)
		}
	}
	var writer sync.WaitGroup
	writer.Go(func() {
		for pace := time.Tick(20 * time.Millisecond); ; {
			select {
			case <-pace:
				write(0)
			case <-stopped:
				write(time.Hour)
				return
			}
		}
	})
	stop = sync.OnceValue(func() []order {
		close(stopped)
		writer.Wait()
		return orders
	})
	s.t.Cleanup(func() { stop() })
	return stop
}
