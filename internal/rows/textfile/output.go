package textfile

import (
	"io"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/pack"
)

// WriteSettings are the properties of every sink of text files.
type WriteSettings struct {
	Compression string `key:"compression" default:"none" choices:"none,gzip,zstd" doc:"How text files are compressed."`
}

// Extension returns the extension that the compression adds to a file's name.
func (s WriteSettings) Extension() string {
	return map[string]string{"gzip": ".gz", "zstd": ".zst"}[s.Compression]
}

// NewWriter returns a writer that writes `header`, followed by the line that appendLine produces for each row using c. Each block
// becomes a separate gzip member or zstd frame, so an open file holds no compressor.
func (s WriteSettings) NewWriter(w io.Writer, c *rows.Converter, header []byte, appendLine rows.Normalizer) rows.Writer {
	out := &output{w: w, converter: c, appendLine: appendLine, block: header}
	if s.Extension() != "" {
		out.codec = s.Compression
	}
	return out
}

type output struct {
	w          io.Writer
	codec      string
	converter  *rows.Converter
	appendLine rows.Normalizer
	block      []byte
	written    int64
}

func (o *output) Write(row []byte) error {
	block, err := o.appendLine(o.block, row)
	if err != nil {
		return err
	}
	o.block = append(block, '\n')
	if len(o.block) < blockSize {
		return nil
	}
	return o.writeBlock()
}

func (o *output) writeBlock() error {
	block := o.block
	o.block = o.block[:0]
	if o.codec != "" {
		block = pack.Block(o.codec, nil, block)
	}
	o.written += int64(len(block))
	_, err := o.w.Write(block)
	return err
}

func (o *output) Flush() (err error) {
	if len(o.block) > 0 || o.written == 0 { // an empty file is not valid gzip
		err = o.writeBlock()
	}
	o.block = nil
	return err
}

func (o *output) Size() int64     { return o.written + int64(len(o.block)) }
func (o *output) Buffered() int64 { return int64(cap(o.block)) }
func (o *output) Dropped() int64  { return o.converter.Dropped }
func (o *output) Close() error    { return o.Flush() }
