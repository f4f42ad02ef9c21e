package spool

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// CheckBatch refuses a batch whose columns are inconsistent, so that the publisher can rely on the columns being consistent.
// `topics` is the number of the sink's topics.
func CheckBatch(b *holdfastv1.OutputBatch, topics int) error {
	n := len(b.GetKeyLengths())
	if err := checkColumn("key", b.GetKeyLengths(), b.GetKeys(), n); err != nil {
		return err
	}
	if err := checkColumn("value", b.GetValueLengths(), b.GetValues(), n); err != nil {
		return err
	}
	if len(b.GetTimestampsMs()) != n {
		return fmt.Errorf("the batch has %d timestamps for %d records; each record needs one", len(b.GetTimestampsMs()), n)
	}
	if err := checkWays(b, n, topics); err != nil {
		return err
	}
	return checkHeaders(b.GetHeaders(), n)
}

// CheckKafkaTimes refuses a batch with a time before 1970. Kafka has no such timestamps, but the other targets accept such times.
func CheckKafkaTimes(b *holdfastv1.OutputBatch) error {
	for i, ts := range b.GetTimestampsMs() {
		if ts < 0 {
			return fmt.Errorf("record %d has the timestamp %d; expected milliseconds since 1970", i, ts)
		}
	}
	return nil
}

// checkColumn checks that the lengths of a packed column add up to the size of the column's data.
func checkColumn(what string, lengths []uint32, packed []byte, n int) error {
	if len(lengths) != n {
		return fmt.Errorf("the batch has %d %ss for %d records; each record needs one", len(lengths), what, n)
	}
	sum := uint64(0)
	for _, l := range lengths {
		if l > 0 {
			sum += uint64(l - 1)
		}
	}
	if sum != uint64(len(packed)) {
		return fmt.Errorf("the %s lengths add up to %d, but there are %d bytes", what, sum, len(packed))
	}
	return nil
}

// checkWays validates the destinations of the records.
func checkWays(b *holdfastv1.OutputBatch, n, topics int) error {
	if m := len(b.GetTopics()); m != 0 && m != n {
		return fmt.Errorf("the batch has %d topics for %d records; either all records have a topic or none has", m, n)
	}
	for i, t := range b.GetTopics() {
		if uint64(t) >= uint64(topics) {
			return fmt.Errorf("record %d goes to topic %d, but the sink has %d", i, t, topics)
		}
	}
	if m := len(b.GetPartitions()); m != 0 && m != n {
		return fmt.Errorf("the batch has %d partitions for %d records; either all records have a partition or none has", m, n)
	}
	for i, p := range b.GetPartitions() {
		if p < -1 {
			return fmt.Errorf("record %d goes to partition %d; expected a partition number, or -1 to partition by key", i, p)
		}
	}
	return nil
}

func checkHeaders(all []*holdfastv1.OutputHeaders, n int) error {
	next := uint64(0)
	for _, h := range all {
		switch r := uint64(h.GetRecord()); {
		case r >= uint64(n):
			return fmt.Errorf("the batch has headers for record %d, but only %d records", r, n)
		case r < next:
			return fmt.Errorf("headers of record %d come after those of record %d; list them once, in the order of the records", r, next-1)
		default:
			next = r + 1
		}
	}
	return nil
}
