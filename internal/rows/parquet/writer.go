package parquet

import (
	"bufio"
	"encoding/binary"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var codecs = map[string]format.CompressionCodec{"snappy": format.Snappy, "zstd": format.Zstd, "gzip": format.Gzip}

type writer struct {
	WriteSettings
	out       *bufio.Writer // keeps the first error
	written   int64
	converter *rows.Converter
	shred     shredder
	columns   []*columnWriter
	rows      int64 // in the current row group
	buffered  int64
	metadata  format.FileMetaData
	invalid   error // why the columns cannot be written
}

// NewWriter implements rows.FileFormat.
func (f *Format) NewWriter(out io.Writer, omit ...string) (rows.Writer, error) {
	columns := f.Columns.Without(omit)
	if len(columns) == 0 {
		return nil, rows.Mismatched("a file needs a column besides those of its partition")
	}
	w := &writer{WriteSettings: f.Write, out: bufio.NewWriter(out), converter: f.Converter()}
	// Readers distrust the statistics of text unless the name of the writing software has this form.
	w.metadata = format.FileMetaData{Version: 1, CreatedBy: "holdfast version 1.0.0 (build rows)"}
	w.metadata.Schema = append(w.metadata.Schema, format.SchemaElement{Name: "schema", NumChildren: some(int32(len(columns)))})
	w.shred = w.object(level{}, columns, omit)
	if w.invalid != nil {
		return nil, w.invalid
	}
	w.write([]byte(magic))
	return w, nil
}

func some[T any](v T) thrift.Null[T] { return thrift.Null[T]{V: v, Valid: true} }

func marshal(v any) []byte {
	b, err := thrift.Marshal(new(thrift.CompactProtocol), v)
	if err != nil {
		panic(err) // depends only on the type of v
	}
	return b
}

func (w *writer) write(b []byte) {
	_, _ = w.out.Write(b) // Flush returns the error
	w.written += int64(len(b))
}

func (w *writer) Write(row []byte) error {
	if err := w.shred(row, 0); err != nil {
		for _, c := range w.columns {
			c.undoRow()
		}
		return err
	}
	w.rows, w.buffered = w.rows+1, 0
	for _, c := range w.columns {
		c.endRow()
		w.buffered += c.buffered()
	}
	if w.buffered >= int64(w.BlockSize) {
		return w.Flush()
	}
	return nil
}

func (w *writer) Flush() error {
	if w.rows > 0 {
		g := format.RowGroup{NumRows: w.rows, FileOffset: w.written, Ordinal: int16(len(w.metadata.RowGroups))}
		for _, c := range w.columns {
			m, pages := c.endChunk(w.written)
			for _, page := range pages {
				w.write(page)
			}
			g.Columns = append(g.Columns, format.ColumnChunk{MetaData: m})
			g.TotalByteSize, g.TotalCompressedSize = g.TotalByteSize+m.TotalUncompressedSize, g.TotalCompressedSize+m.TotalCompressedSize
		}
		w.metadata.RowGroups, w.metadata.NumRows = append(w.metadata.RowGroups, g), w.metadata.NumRows+w.rows
		w.rows, w.buffered = 0, 0
	}
	return w.out.Flush()
}

func (w *writer) Close() error {
	if err := w.Flush(); err != nil {
		return err
	}
	footer := marshal(&w.metadata)
	w.write(append(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))), magic...))
	return w.out.Flush()
}

func (w *writer) Size() int64 {
	size := w.written
	for _, c := range w.columns {
		size += c.packedSize + int64(len(c.values)+len(c.dictionary.values))
	}
	return size
}

func (w *writer) Buffered() int64 { return w.buffered }
func (w *writer) Dropped() int64  { return w.converter.Dropped }
