package fetch

import (
	"bytes"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A few bytes may become gigabytes: a batch has a bound, and one that is larger is final, for it
// stays as it is.
func TestUnpack_HasABound(t *testing.T) {
	const most = 1 << 17
	for codec := kgo.CodecGzip; codec <= kgo.CodecZstd; codec++ {
		u := newUnpacker(most)
		for _, size := range []int{most, 16 * most} {
			out, err := u.unpack(compressed(t, codec, make([]byte, size)), codec)
			if size <= most && (err != nil || len(out) != size) || size > most && (!errors.Is(err, errLarge) || !IsFinal(err)) {
				t.Errorf("codec %d makes %d bytes of %d, and %v", codec, len(out), size, err)
			}
			if cap(u.memory) > 4*most {
				t.Errorf("codec %d keeps %d bytes", codec, cap(u.memory))
			}
		}
	}
}

func compressed(t testing.TB, codec kgo.CompressionCodecType, data []byte) []byte {
	t.Helper()
	c, err := kgo.DefaultCompressor(encoders[codec])
	if err != nil {
		t.Fatal(err)
	}
	out, _ := c.Compress(&bytes.Buffer{}, data)
	return bytes.Clone(out)
}
