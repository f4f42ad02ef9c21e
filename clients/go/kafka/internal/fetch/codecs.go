package fetch

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/budget"
)

var (
	// errOld means that a batch has a format from before Kafka 0.11.
	errOld = errors.New("the partition has records in a format from before Kafka 0.11, which this engine cannot read; set engine=librdkafka to read them (docs/reference/kafka.md)")
	// errLarge means that a batch would exceed the memory limit when decompressed.
	errLarge = errors.New("a decompressed record batch is larger than receive.message.max.bytes")
)

// smallBatch is the largest uncompressed batch that can be unpacked without reserving memory from the node's budget.
const smallBatch = 2 << 20

// unpacker decompresses batches one after another into the same buffer.
type unpacker struct {
	most   int
	memory []byte
	// byBound holds a decompressor for each size limit that was used.
	byBound map[int]kgo.Decompressor
	budget  *budget.Buffer // nil outside a node
	// `awaited` is set while the unpacker has memory reserved from the node's budget for a large batch.
	awaited bool
}

// newUnpacker returns an unpacker for batches whose uncompressed size does not exceed the given limit.
func newUnpacker(most int) *unpacker {
	return &unpacker{most: most, byBound: map[int]kgo.Decompressor{}}
}

// `within` returns a decompressor with the given size limit.
func (u *unpacker) within(bound int) kgo.Decompressor {
	if d := u.byBound[bound]; d != nil {
		return d
	}
	// kgo's decompressor takes a size limit only through a client. This client never connects.
	k, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(bound), kgo.WithDecompressor(kgo.DefaultDecompressor(u)))
	if err != nil {
		panic(fmt.Sprintf("cannot create the Kafka client for decompression: %v", err))
	}
	defer k.Close()
	u.byBound[bound] = k.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	return u.byBound[bound]
}

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (u *unpacker) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return u.memory }

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (u *unpacker) PutDecompressBytes([]byte) {}

// unpack decompresses data. The result is valid until the next call. A batch does not state its uncompressed size, so on a node
// unpack doubles the size limit until the batch fits, and waits for the memory budget at each step.
func (u *unpacker) unpack(data []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	bound := u.most
	if u.budget != nil {
		bound = min(smallBatch, u.most)
	}
	if codec == kgo.CodecLz4 {
		if out, ok := unpackLZ4(u.memory[:min(cap(u.memory), bound)], data); ok {
			return out, nil
		}
	}
	out, err := u.within(bound).Decompress(data, codec)
	for errors.Is(err, kgo.ErrMaxDecompress) && bound < u.most {
		bound, u.awaited = min(2*bound, u.most), true
		if err := u.budget.Await(int64(bound)); err != nil {
			return nil, err
		}
		u.memory = make([]byte, 0, bound)
		out, err = u.within(bound).Decompress(data, codec)
	}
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

// shrink gives back the memory of a large batch that has been read.
func (u *unpacker) shrink() {
	if u.awaited {
		u.memory, u.awaited = nil, false
		u.budget.Release()
	}
}
