package kafka

import (
	"hash/crc32"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// KeyHashes implements source.KeyHasher. It returns the two hashes that nearly all Kafka producers use.
func (s *Source) KeyHashes() []source.KeyHash {
	return []source.KeyHash{
		{Name: "murmur2 (the default of Java's producer)", Partition: func(key []byte, n uint32) uint32 {
			return kafkaconf.Murmur2(key) & 0x7fffffff % n
		}},
		{Name: "CRC32 (the default of librdkafka)", Partition: func(key []byte, n uint32) uint32 { return crc32.ChecksumIEEE(key) % n }},
	}
}
