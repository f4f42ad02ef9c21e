// Package pack compresses blocks with compressors that all open files share, because each takes megabytes.
package pack

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

var (
	gzips = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}
	zstds = sync.Pool{New: func() any {
		w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithZeroFrames(true)) // the options are valid
		return w
	}}
)

// Block compresses src with "gzip", "zstd" or "snappy", and reuses the memory of `buffer` for the result. With any other codec, it
// copies src.
func Block(codec string, buffer, src []byte) []byte {
	switch codec {
	case "gzip":
		w, out := gzips.Get().(*gzip.Writer), bytes.NewBuffer(buffer[:0])
		defer gzips.Put(w)
		w.Reset(out)
		_, _ = w.Write(src) // a bytes.Buffer does not fail
		_ = w.Close()
		return out.Bytes()
	case "zstd":
		w := zstds.Get().(*zstd.Encoder)
		defer zstds.Put(w)
		return w.EncodeAll(src, buffer[:0])
	case "snappy":
		return s2.EncodeSnappy(buffer[:cap(buffer)], src)
	}
	return append(buffer[:0], src...)
}
