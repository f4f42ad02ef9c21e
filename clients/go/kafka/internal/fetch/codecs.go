package fetch

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/budget"
)

var (
	// errOld is a batch in the format from before Kafka 0.11.
	errOld = errors.New("its records are in a format from before Kafka 0.11, which this engine does not read; with engine=librdkafka the source reads them (docs/kafka.md)")
	// errLarge is a batch that would take more memory than it may.
	errLarge = errors.New("uncompressed, a record batch is larger than receive.message.max.bytes")
)

// smallBatch is the uncompressed size up to which a batch needs no memory of the budget.
const smallBatch = 2 << 20

// unpacker uncompresses one batch after the other into the same memory.
type unpacker struct {
	most   int
	memory []byte
	// byBound has a decompressor for each bound that was used.
	byBound map[int]kgo.Decompressor
	budget  *budget.Buffer // nil outside a node
	// awaited is set while the budget has granted memory for a large batch.
	awaited bool
}

// newUnpacker makes one for batches of at most most bytes, uncompressed.
func newUnpacker(most int) *unpacker {
	return &unpacker{most: most, byBound: map[int]kgo.Decompressor{}}
}

// within returns a decompressor with a bound.
func (u *unpacker) within(bound int) kgo.Decompressor {
	if d := u.byBound[bound]; d != nil {
		return d
	}
	// The decompressor of kgo has a bound only as part of a client. This one never connects.
	k, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(bound), kgo.WithDecompressor(kgo.DefaultDecompressor(u)))
	if err != nil {
		panic(fmt.Sprintf("a client without any settings: %v", err))
	}
	defer k.Close()
	u.byBound[bound] = k.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	return u.byBound[bound]
}

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (u *unpacker) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return u.memory }

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (u *unpacker) PutDecompressBytes([]byte) {}

// unpack uncompresses data, which is valid until the next call. A batch does not say how large it will be, so on a node the bound doubles
// until the batch fits, and the memory for each bound is awaited.
func (u *unpacker) unpack(data []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	bound := u.most
	if u.budget != nil {
		bound = min(smallBatch, u.most)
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
