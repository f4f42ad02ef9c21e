package rows

import "time"

// Temporal says how an integer stands for a Date, Time, Timestamp or Instant.
type Temporal struct {
	Kind Kind
	Unit time.Duration // unused for a Date, which counts days
}

// Temporals has the logical types of Avro, Kafka Connect and Debezium by their names.
var Temporals = map[string]Temporal{
	"date":                   {Kind: Date},
	"time-millis":            {Time, time.Millisecond},
	"time-micros":            {Time, time.Microsecond},
	"timestamp-millis":       {Instant, time.Millisecond},
	"timestamp-micros":       {Instant, time.Microsecond},
	"timestamp-nanos":        {Instant, time.Nanosecond},
	"local-timestamp-millis": {Timestamp, time.Millisecond},
	"local-timestamp-micros": {Timestamp, time.Microsecond},
	"local-timestamp-nanos":  {Timestamp, time.Nanosecond},

	"org.apache.kafka.connect.data.Date":      {Kind: Date},
	"org.apache.kafka.connect.data.Time":      {Time, time.Millisecond},
	"org.apache.kafka.connect.data.Timestamp": {Instant, time.Millisecond},

	"io.debezium.time.Date":           {Kind: Date},
	"io.debezium.time.Time":           {Time, time.Millisecond},
	"io.debezium.time.MicroTime":      {Time, time.Microsecond},
	"io.debezium.time.NanoTime":       {Time, time.Nanosecond},
	"io.debezium.time.Timestamp":      {Timestamp, time.Millisecond},
	"io.debezium.time.MicroTimestamp": {Timestamp, time.Microsecond},
	"io.debezium.time.NanoTimestamp":  {Timestamp, time.Nanosecond},
}

// Append appends the JSON string of the time that n stands for.
func (t Temporal) Append(dst []byte, n int64) ([]byte, error) {
	if t.Kind == Date {
		return AppendDate(dst, int32(n)), nil
	}
	return AppendTicks(dst, n, t.Unit, t.Kind)
}

// Parse is the reverse of Append.
func (t Temporal) Parse(c *Converter, v Value) (int64, error) {
	if t.Kind == Date {
		days, err := c.Date(v)
		return int64(days), err
	}
	return c.Ticks(v, &Type{Kind: t.Kind, Precision: 9}, t.Unit)
}
