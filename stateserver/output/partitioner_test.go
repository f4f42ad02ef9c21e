package output

import (
	"maps"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	none    = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE
	atLeast = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
	exactly = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
)

// kafkaSink returns a sink whose program names a partitioner, or none.
func kafkaSink(g holdfastv1.DeliveryGuarantee, partitioner string) *holdfastv1.SinkSpec {
	k := &holdfastv1.SinkSpec{Connector: "kafka", DeliveryGuarantee: g, Properties: map[string]string{"bootstrap.servers": "b:1"}}
	if partitioner != "" {
		k.Properties["partitioner"] = partitioner
	}
	return k
}

// TestSettlePartitioners_Table: by which hash a sink writes, and whether the specification says so, after a job that had old.
func TestSettlePartitioners_Table(t *testing.T) {
	for name, c := range map[string]struct {
		now, old *holdfastv1.SinkSpec
		property string
		writes   string
	}{
		"a new job":                            {kafkaSink(atLeast, ""), nil, "murmur2_random", "murmur2_random"},
		"a new job without a guarantee":        {kafkaSink(none, ""), nil, "murmur2_random", "murmur2_random"},
		"a new job, published by the hosts":    {kafkaSink(exactly, ""), nil, "", "murmur2_random"},
		"a job of an earlier release":          {kafkaSink(atLeast, ""), kafkaSink(atLeast, ""), "", "consistent_random"},
		"one published by the hosts":           {kafkaSink(exactly, ""), kafkaSink(exactly, ""), "", "murmur2_random"},
		"its guarantee becomes exactly-once":   {kafkaSink(exactly, ""), kafkaSink(atLeast, ""), "consistent_random", "consistent_random"},
		"its guarantee becomes at-least-once":  {kafkaSink(atLeast, ""), kafkaSink(exactly, ""), "murmur2_random", "murmur2_random"},
		"its user says otherwise":              {kafkaSink(atLeast, "murmur2_random"), kafkaSink(atLeast, ""), "murmur2_random", "murmur2_random"},
		"its user says what it does anyway":    {kafkaSink(atLeast, "consistent_random"), kafkaSink(atLeast, ""), "", "consistent_random"},
		"its user no longer says":              {kafkaSink(atLeast, ""), kafkaSink(atLeast, "fnv1a"), "fnv1a", "fnv1a"},
		"exactly-once, chosen":                 {kafkaSink(exactly, "consistent"), nil, "consistent", "consistent"},
		"exactly-once, chosen as it is anyway": {kafkaSink(exactly, "murmur2_random"), kafkaSink(exactly, ""), "", "murmur2_random"},
		"before, it was no sink of Kafka":      {kafkaSink(atLeast, ""), &holdfastv1.SinkSpec{Connector: "file"}, "murmur2_random", "murmur2_random"},
	} {
		said := maps.Clone(c.now.Properties)
		spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "source"}, {Uid: "out", Sink: c.now}}}
		nothing := func(string) *holdfastv1.SinkSpec { return nil }
		before := SinksIn([]*holdfastv1.Operator{{Uid: "out", Sink: c.old}, {Uid: "source"}})
		warnings := SettlePartitioners(spec, nothing, before)
		if got := c.now.Properties["partitioner"]; got != c.property || partitionerOf(c.now) != c.writes {
			t.Errorf("%s: the property is %q, and it writes by %s; want %q, %s", name, got, partitionerOf(c.now), c.property, c.writes)
		}
		if kept := said["partitioner"] == "" && c.writes != "murmur2_random"; kept != (len(warnings) == 1) {
			t.Errorf("%s: warnings %q", name, warnings)
		}
	}
}
