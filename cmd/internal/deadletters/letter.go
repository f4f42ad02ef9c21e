// Package deadletters reads the dead letters of a job from Kafka, and replays them. See DESIGN.md.
package deadletters

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/engine/replay"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	headerPrefix = "__holdfast.errors."
	// replayHeader marks a replayed record. Its value is the name of the job.
	replayHeader = "__holdfast.replay"
)

// Status says what a replay does with a letter.
type Status string

// The statuses of letters.
const (
	Ready        Status = "ready"
	Replayed     Status = "replayed"
	Obsolete     Status = "obsolete"     // the job has read the letter's record again
	Held         Status = "held"         // the letter needs a decision or a checkpoint first
	Unreplayable Status = "unreplayable" // the letter holds no record from a Kafka source
)

// Letter is a dead letter.
type Letter struct {
	*kgo.Record
	Status Status
	// Reason says why the letter is obsolete, held or unreplayable.
	Reason string
}

// Header returns the value of the named failure header, or "" if the letter has no such header.
func (l Letter) Header(name string) string {
	for _, h := range l.Headers {
		if h.Key == headerPrefix+name {
			return string(h.Value)
		}
	}
	return ""
}

// Unit returns the kind of item that failed. It returns "record" for letters from earlier releases, which do not store the kind.
func (l Letter) Unit() string { return cmp.Or(l.Header("unit"), "record") }

// Place is the position of a record in Kafka.
type Place struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

func (p Place) String() string { return fmt.Sprintf("%s[%d]@%d", p.Topic, p.Partition, p.Offset) }

// Origin returns where the failed record was read, or nil if the letter does not say.
func (l Letter) Origin() *Place {
	partition, err := strconv.ParseUint(l.Header("partition"), 10, 31)
	offset, offsetErr := strconv.ParseUint(l.Header("offset"), 10, 63)
	if err != nil || offsetErr != nil || l.Header("topic") == "" {
		return nil
	}
	return &Place{l.Header("topic"), int32(partition), int64(offset)}
}

// digest identifies a failed record, even if the record's topic has been deleted and recreated.
type digest [16]byte

// `receipt` returns a digest that identifies the failure, not just the record. If the job rereads a record and the record fails
// again, the new failure gets a different digest and is replayed separately.
func (l Letter) receipt() digest { return l.digest(l.Header("reading")) }

func (l Letter) digest(reading string) digest {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %s %d %x %x%s", l.Header("job"), l.Origin(), l.Timestamp.UnixMilli(), l.Key, l.Value, reading))
	return digest(sum[:])
}

// copyOf returns a copy of the letter's failed record. If the copy goes to the original topic, it is addressed to the record's
// original partition. If the copy goes to another topic, it is partitioned by key.
func (l Letter) copyOf(failed *kgo.Record, to string, readings []*holdfastv1.Reading) *kgo.Record {
	from := l.Origin()
	r := &kgo.Record{Topic: cmp.Or(to, from.Topic), Partition: from.Partition, Key: bytes.Clone(failed.Key), Value: bytes.Clone(failed.Value), Timestamp: failed.Timestamp}
	if r.Topic != from.Topic {
		r.Partition = -1
	}
	for _, h := range failed.Headers { // cloned too, so that the copy does not hold a whole fetch in memory
		if !strings.HasPrefix(h.Key, headerPrefix) && h.Key != replayHeader && h.Key != replay.Header {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
		}
	}
	of := replay.CopyOf(readings, from.Topic, uint32(from.Partition), from.Offset, r.Topic)
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: replayHeader, Value: []byte(l.Header("job"))}, kgo.RecordHeader{Key: replay.Header, Value: of.Bytes()})
	return r
}
