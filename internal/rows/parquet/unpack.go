package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

var zstdDecoder = sync.OnceValue(func() *zstd.Decoder {
	d, _ := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxMemory(maxPage)) // the options are valid
	return d
})

// `unpack` decompresses src, which must fill dst exactly. It never uses more memory than dst provides.
func unpack(codec format.CompressionCodec, dst, src []byte) {
	if len(dst) == 0 {
		return
	}
	if n, err := unpackInto(codec, dst, src); err != nil {
		fail("a page compressed with %v is damaged: %v", codec, err)
	} else if n != len(dst) {
		fail("a page does not have the size that its header says")
	}
}

func unpackInto(codec format.CompressionCodec, dst, src []byte) (n int, err error) {
	switch codec {
	case format.Uncompressed:
		copy(dst, src)
		return len(src), nil
	case format.Snappy:
		if n, err = s2.DecodedLen(src); err == nil && n == len(dst) {
			_, err = s2.Decode(dst, src)
		}
		return n, err
	case format.Zstd:
		out, err := zstdDecoder().DecodeAll(src, dst[:0])
		copy(dst, out)
		return len(out), err
	case format.Gzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return 0, err
		}
		return readToEnd(r, dst)
	case format.Brotli:
		return readToEnd(brotli.NewReader(bytes.NewReader(src)), dst)
	case format.Lz4, format.Lz4Raw:
		if codec == format.Lz4 && unpackHadoop(dst, src) {
			return len(dst), nil
		}
		return lz4.UncompressBlock(src, dst)
	}
	fail("the compression %v is not supported", codec)
	return 0, nil
}

// readToEnd fills dst and reads once more, which verifies the stream's checksum.
func readToEnd(r io.Reader, dst []byte) (int, error) {
	n, err := io.ReadFull(r, dst)
	if err != nil {
		return n, err
	}
	if _, err = io.ReadFull(r, make([]byte, 1)); errors.Is(err, io.EOF) {
		return n, nil
	}
	return n + 1, err
}

// unpackHadoop decompresses src as LZ4 blocks in Hadoop's framing, and reports whether src had that form. Writers disagree on
// whether the old codec uses this framing.
func unpackHadoop(dst, src []byte) bool {
	for len(src) >= 8 {
		size, packed := int(binary.BigEndian.Uint32(src)), int(binary.BigEndian.Uint32(src[4:]))
		if src = src[8:]; size > len(dst) || packed > len(src) {
			return false
		}
		if n, err := lz4.UncompressBlock(src[:packed], dst[:size]); err != nil || n != size {
			return false
		}
		dst, src = dst[size:], src[packed:]
	}
	return len(dst) == 0 && len(src) == 0
}
