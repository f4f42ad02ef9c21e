// Package parquet reads and writes Parquet files. It takes the metadata structures from parquet-go, and handles the pages itself,
// to bound memory use: see ../DESIGN.md.
package parquet

import (
	"errors"
	"io"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	"github.com/holdfast-io/holdfast/internal/rows"
)

const (
	magic = "PAR1"

	maxPage  = 256 << 20 // bytes of a page, packed or not, and of the footer
	maxPages = 1 << 30   // bytes of the current pages and dictionaries of all columns
)

// Format is the Parquet format with its properties.
type Format struct {
	rows.FileSettings
	Read  ReadSettings
	Write WriteSettings
}

// ReadSettings are the properties that only sources have.
type ReadSettings struct {
	Durations string `key:"parquet.durations" default:"text" choices:"text,number" doc:"Whether a duration of Arrow, pandas or Polars is text in ISO 8601, or the number of its units. A column that is declared as a number always gets the number."`
}

// WriteSettings are the properties that only sinks have.
type WriteSettings struct {
	Compression string          `key:"parquet.compression" default:"snappy" choices:"snappy,zstd,gzip,uncompressed" doc:"How pages are compressed."`
	BlockSize   flinkunits.Size `key:"parquet.block.size" default:"32 mb" min:"1 kb" max:"1 gb" doc:"The memory that a file buffers before it ends a row group."`
}

// Extension implements rows.FileFormat.
func (f *Format) Extension() string { return ".parquet" }

// ValidateSink returns an error unless the columns can be written.
func (f *Format) ValidateSink() error {
	if f.Columns == nil {
		return errors.New(`property columns is required to write Parquet, for example "id BIGINT NOT NULL, amount DECIMAL(12, 2)"; ` +
			"give the format such a text, or the type of the rows (in Go, WithColumns(format.ColumnsOf[T]()))")
	}
	_, err := f.NewWriter(io.Discard)
	return err
}
