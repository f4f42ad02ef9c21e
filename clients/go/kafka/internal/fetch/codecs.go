package fetch

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	// errOld is a batch in the format from before Kafka 0.11.
	errOld = errors.New("its records are in a format from before Kafka 0.11, which this engine does not read; with engine=librdkafka the source reads them (docs/kafka.md)")
	// errLarge is a batch that would take more memory than it may.
	errLarge = errors.New("uncompressed, a record batch is larger than receive.message.max.bytes")
)

// unpacker uncompresses one batch after the other into the same memory.
type unpacker struct {
	kafka  kgo.Decompressor
	memory []byte
}

// newUnpacker makes one for batches of at most most bytes, uncompressed.
func newUnpacker(most int) *unpacker {
	u := &unpacker{}
	// The decompressor of kgo has a bound only as part of a client. This one never connects.
	k, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(most), kgo.WithDecompressor(kgo.DefaultDecompressor(u)))
	if err != nil {
		panic(fmt.Sprintf("a client without any settings: %v", err))
	}
	defer k.Close()
	u.kafka = k.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	return u
}

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (u *unpacker) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return u.memory }

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (u *unpacker) PutDecompressBytes([]byte) {}

// unpack uncompresses data, which is valid until the next call.
func (u *unpacker) unpack(data []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	out, err := u.kafka.Decompress(data, codec)
	switch {
	case errors.Is(err, kgo.ErrMaxDecompress):
		return nil, errLarge
	case err != nil:
		return nil, damaged("%v", err)
	}
	if cap(out) > cap(u.memory) {
		u.memory = out[:0]
	}
	return out, nil
}
