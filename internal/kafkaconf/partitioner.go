package kafkaconf

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
)

// DefaultPartitioner names the partitioner that assigns keys to the same partitions as Kafka's Java producer.
const DefaultPartitioner = "murmur2_random"

// LibrdkafkaPartitioner is librdkafka's default.
const LibrdkafkaPartitioner = "consistent_random"

// partitioners lists the partitioners of librdkafka.
var partitioners = []string{"consistent_random", "consistent", "murmur2_random", "murmur2", "fnv1a_random", "fnv1a", "random"}

// Placing chooses the partition for records that do not specify one.
type Placing struct {
	hash     func(key []byte, partitions int) int
	anywhere func(key []byte) bool // reports whether a record with this key may go to any partition
}

// PlacingOf returns the Placing of the librdkafka partitioner with that name. The name must be one of librdkafka's.
func PlacingOf(name string) Placing {
	var (
		never = func([]byte) bool { return false }
		null  = func(key []byte) bool { return key == nil }
		empty = func(key []byte) bool { return len(key) == 0 }
	)
	switch name {
	case "consistent":
		return Placing{byCRC32, never}
	case "consistent_random":
		return Placing{byCRC32, empty}
	case "murmur2":
		return Placing{byMurmur2, never}
	case "fnv1a":
		return Placing{byFNV1a, never}
	case "fnv1a_random":
		return Placing{byFNV1a, null}
	case "random":
		return Placing{nil, func([]byte) bool { return true }}
	}
	return Placing{byMurmur2, null}
}

// Partition returns the partition for a record's key. `key` is nil if the record has no key. `free` is true if any partition will
// do.
func (p Placing) Partition(key []byte, partitions int) (partition int, free bool) {
	if p.anywhere(key) {
		return 0, true
	}
	return p.hash(key, partitions), false
}

func byCRC32(key []byte, n int) int { return int(uint64(crc32.ChecksumIEEE(key)) % uint64(n)) }

func byMurmur2(key []byte, n int) int { return int(Murmur2(key)&0x7fffffff) % n }

func byFNV1a(key []byte, n int) int {
	const offset, prime = 2166136261, 16777619
	h := uint32(offset)
	for _, b := range key {
		h = (h ^ uint32(b)) * prime
	}
	if int32(h) < 0 { // as Sarama does
		h = -h
	}
	return int(uint64(h) % uint64(n))
}

// partitioner chooses partitions for franz-go. A record whose Partition is not negative keeps that partition. Records that may go
// anywhere stay in one partition for as long as that partition's batch is open.
type partitioner struct{ Placing }

// ForTopic implements kgo.Partitioner.
func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &placingOfTopic{Placing: p.Placing, sticky: kgo.StickyPartitioner().ForTopic(topic)}
}

type placingOfTopic struct {
	Placing
	sticky kgo.TopicPartitioner
	// `chosen` is the partition that the current record names, if any. The partition is saved here because kgo asks twice for the
	// partition of a record that starts a batch, and overwrites the record's partition with the first answer.
	chosen int32
	free   bool // the current record may go to any partition
}

// RequiresConsistency implements kgo.TopicPartitioner. kgo calls this method before Partition, under the same lock.
func (p *placingOfTopic) RequiresConsistency(r *kgo.Record) bool {
	p.chosen, p.free = r.Partition, r.Partition < 0 && p.anywhere(r.Key)
	return !p.free
}

// Partition implements kgo.TopicPartitioner.
func (p *placingOfTopic) Partition(r *kgo.Record, n int) int {
	switch {
	case p.free:
		return p.sticky.Partition(r, n)
	case p.chosen >= 0:
		return int(p.chosen)
	}
	return p.hash(r.Key, n)
}

// OnNewBatch implements kgo.TopicPartitionerOnNewBatch.
func (p *placingOfTopic) OnNewBatch() {
	if s, ok := p.sticky.(kgo.TopicPartitionerOnNewBatch); ok {
		s.OnNewBatch()
	}
}

// Murmur2 returns the hash of Kafka's default partitioner (org.apache.kafka.common.utils.Utils).
func Murmur2(b []byte) uint32 {
	const m, r = 0x5bd1e995, 24
	h := 0x9747b28c ^ uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		k := binary.LittleEndian.Uint32(b) * m
		k = (k ^ k>>r) * m
		h = h*m ^ k
	}
	switch len(b) {
	case 3:
		h ^= uint32(b[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(b[1]) << 8
		fallthrough
	case 1:
		h = (h ^ uint32(b[0])) * m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}
