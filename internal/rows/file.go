package rows

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/budget"
)

// Settings holds the properties that all row formats and row connectors share.
type Settings struct {
	Zone          *time.Location `key:"time-zone" doc:"The zone in which times without an offset become instants, and the reverse. Without it, such rows are rejected."`
	UnknownFields string         `key:"unknown-fields" default:"fail" choices:"fail,ignore" doc:"Whether a field without a column stops a sink, or is dropped and counted."`
	BytesAsText   string         `key:"bytes-as-text" default:"utf8" choices:"utf8,base64" doc:"How a sink writes a program's bytes to a column of text. With utf8, bytes that are not UTF-8 are rejected."`
	TextAsBytes   string         `key:"text-as-bytes" default:"auto" choices:"auto,base64,utf8,reject" doc:"How a sink writes a program's text to a column of bytes. With auto, text is UTF-8, but stops the sink if it could be base64, in which rows without a declared type hold their bytes."`
}

// Converter returns a new Converter with the settings.
func (s Settings) Converter() *Converter {
	return &Converter{Zone: s.Zone, IgnoreUnknown: s.UnknownFields == "ignore", BytesAsText: s.BytesAsText, TextAsBytes: s.TextAsBytes}
}

// FileSettings are the properties of every file format that has columns.
type FileSettings struct {
	Columns Columns `key:"columns" doc:"Names and types in Flink's SQL notation. A source reads only these columns, and converts them."`
	Settings
	// RowType holds the fields of the program's row type. If Columns is not set, RowType decides how field names are spelled in a
	// source's rows.
	RowType Columns
	// Conventions is set only in a reader's own copy of the settings.
	Conventions *Conventions
}

// File is a file to read. Text is read in order, 256 KiB at a time.
type File struct {
	io.ReaderAt
	Name string // for messages
	Size int64
	// Partition holds the columns that come from the names of the file's directories, outermost first.
	Partition []PartitionValue
	// EventTime names the columns from which the source takes timestamps, if any. A row needs a value there.
	EventTime string
	// Conventions, which may be nil, has what the source's other files have shown. The reader adds what this file shows, and the source
	// must stop at a conflict.
	Conventions *Conventions
	// Memory, which may be nil, is the buffer to which the reader charges its memory use. Data that does not fit goes to files in
	// TempDir.
	Memory  *budget.Buffer
	TempDir string
}

// ReadFull fills b with the bytes that start at `offset`. The whole range must lie within Size. The error is never io.EOF.
func (f File) ReadFull(b []byte, offset int64) error {
	if len(b) == 0 {
		return nil
	}
	n, err := f.ReadAt(b, offset)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("reading %s: %w", f.Name, err)
}

// AppendPosition appends an encoded Reader position: a version, followed by the given non-negative numbers.
func AppendPosition(dst []byte, numbers ...int64) []byte {
	dst = append(dst, positionVersion)
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

const positionVersion = 1

// ParsePosition is the reverse of AppendPosition. An empty position leaves the numbers as they are.
func ParsePosition(position []byte, numbers ...*int64) error {
	if len(position) == 0 {
		return nil
	}
	rest, ok := position[1:], position[0] == positionVersion
	for _, number := range numbers {
		n, size := binary.Uvarint(rest)
		*number, rest, ok = int64(n), rest[max(size, 0):], ok && size > 0 && int64(n) >= 0
	}
	if !ok || len(rest) > 0 {
		return Mismatched("the position in the checkpoint belongs to another format; keep the format until the file is finished")
	}
	return nil
}

// Place says where in a file a record begins.
type Place struct {
	File   string
	Unit   string // "line" or "row"
	Number int64  // from 1
}

func (p Place) String() string { return p.File + " " + p.Unit + " " + strconv.FormatInt(p.Number, 10) }

// FileFormat reads and writes files of one format. A FileFormat is safe for concurrent use, but its readers and writers are not.
type FileFormat interface {
	// NewReader returns a reader that starts at the beginning of the file, or at a position that an earlier reader returned. It
	// returns the same kinds of errors as Next.
	NewReader(f File, position []byte) (Reader, error)
	// NewWriter starts a file. The file omits the fields that `omit` names, such as partition columns.
	NewWriter(w io.Writer, omit ...string) (Writer, error)
	// Extension returns the name extension for written files, such as ".csv.gz".
	Extension() string
}

// Reader reads the rows of one file.
type Reader interface {
	// Next returns the next row, which is valid until the next call, or io.EOF. After a *FailedRecord reading continues. Any other
	// error is final: a *DamagedFile, a *Mismatch, or an error of the File, of File.Memory or of File.TempDir.
	Next() ([]byte, error)
	// Place returns the location of the last record that was read.
	Place() Place
	// AppendPosition appends the position after the last record, whether or not that record failed. A position takes at most 64
	// bytes.
	AppendPosition(dst []byte) []byte
	// Consumed returns approximately how many bytes of File.Size lie before the position.
	Consumed() int64
	// Close releases buffers. It does not close the File.
	Close()
}

// Inferrer is a Reader that finds the layout of its file by itself.
type Inferrer interface {
	// Inferred describes what the reader has found so far, for a log. The text contains no values from rows, and may be empty.
	Inferred() string
}

// Warner is a Reader that can tell from the start of its file that a program may lose data.
type Warner interface {
	// Warning returns the kind and the text of a notice, or two empty strings. The text contains no values from rows.
	Warning() (kind, text string)
}

// LineReader is a Reader that cannot tell a last line that is cut off from a complete one.
type LineReader interface {
	// EndsInLine reports whether the file lacks its last line end, as it would if its writer had paused.
	EndsInLine() (bool, error)
}

// Writer writes the rows of one file.
type Writer interface {
	// Write adds a row. After a *Rejection or *Mismatch the file is unchanged. Other errors are final.
	Write(row []byte) error
	// Size returns about how many bytes the file would have if it were closed now.
	Size() int64
	// Buffered returns about how many bytes of memory Flush would release.
	Buffered() int64
	// Flush writes the buffered rows. In Parquet it ends a row group.
	Flush() error
	// Dropped returns the number of unknown fields that were ignored.
	Dropped() int64
	// Close completes the file. It does not close the io.Writer.
	Close() error
}
