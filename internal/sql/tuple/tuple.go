// Package tuple defines the records that a SQL job exchanges with PostgreSQL's connectors and with the terminal. Values are in
// PostgreSQL's text form, with the date style ISO and the interval style postgres. Checkpoints store these records, so their encoding
// must not change.
package tuple

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
)

// Op says what a record means.
type Op byte

// These records change the relation or result with the index Record.Table.
const (
	// Insert adds the row New. Its key, if there is one, is known to be new, except in a user's table, where the last write wins.
	Insert Op = iota + 1
	// Upsert stores the row New under its key. From a source, Old is set if the key has changed, or if the table has no key.
	Upsert
	// Delete removes the row Old, if it exists. Old has all columns, but only those of the key count, if there is one.
	Delete
	// Clear removes all rows. From a source, Text may say why the table is read again.
	Clear
	// Reshape drops the columns that Old names from the table of a view, and adds those that the table lacks. All rows stay.
	Reshape
)

// DeleteWithin comes only from a source, for a table with a key. It removes the rows within the regions that Text lists as JSON; see
// the package region.
const DeleteWithin Op = 7

// These records say where the earlier records have left the input. Each holds until the next record of any kind. A reason is a
// sentence, or an encoded cause.
const (
	// Open means that the rows are those of the database between two transactions. Text is the position in its log.
	// For a sink, Open ends a release: there is one record for each followed database, whose source has the uid New[0], or else one
	// without a position. Old has the tokens of the previous release, or "0", and of this one. New[1] is now(), if the query uses it.
	Open Op = iota + 16
	// Moving means that Open will follow soon, so a cut should wait for it. Text is the reason.
	Moving
	// Held means that Open may take long. Text is the reason, with any progress.
	Held
)

// Progress describes the relation or result with the index Record.Table, until the next such record. Text says why it is held, or is empty.
// New[0] is its position, or empty if it has that of Open. For a sink, it follows the result's rows, and Old has the result's tokens.
const Progress Op = 32

// ParsePosition returns the number of a position in PostgreSQL's log, or 0 for any other text.
func ParsePosition(text string) uint64 {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X", &high, &low); err != nil {
		return 0
	}
	return uint64(high)<<32 | uint64(low)
}

// SurrogateKey is the name of the key column of a result without a natural key. Its type is bytea, and it is the last field of a row.
const SurrogateKey = "_holdfast_key"

// WeightField is the field with the weight of a row, in a sink that gets changes.
const WeightField = "_holdfast_weight"

// UUIDBytes is the length of a binary uuid, which a source may send in place of the text. The records of sources are never stored.
const UUIDBytes = 16

// StandIn returns what a source sends in place of a text that is too long for a record: a zero byte, which no value has, and a hash.
func StandIn(text []byte) []byte {
	hash := sha256.Sum256(text)
	return append([]byte{0}, hash[:]...)
}

// IsStandIn reports whether the text of a field is a result of [StandIn].
func IsStandIn(text string) bool { return len(text) == 1+sha256.Size && text[0] == 0 }

// Presence says whether a field has a value.
type Presence byte

const (
	// Null is SQL's null.
	Null Presence = iota
	// Unchanged stands for the value that the row had before an Upsert.
	Unchanged
	// Present means that the field has a text.
	Present
)

// Field is one value of a row.
type Field struct {
	Presence Presence
	Text     []byte
}

// Record is a change or a status.
type Record struct {
	Op       Op
	Table    int
	Old, New []Field
	Text     string
}

// ErrMalformed means that some bytes are not a record.
var ErrMalformed = errors.New("malformed record of a SQL job")

// Append appends the encoding of r to dst.
func (r *Record) Append(dst []byte) []byte {
	dst = append(dst, byte(r.Op))
	dst = binary.AppendUvarint(dst, uint64(r.Table))
	dst = appendFields(dst, r.Old)
	dst = appendFields(dst, r.New)
	return append(dst, r.Text...)
}

func appendFields(dst []byte, fields []Field) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(fields)))
	for _, f := range fields {
		if f.Presence != Present {
			dst = append(dst, byte(f.Presence))
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(len(f.Text))+uint64(Present))
		dst = append(dst, f.Text...)
	}
	return dst
}

// Decode replaces r with the record in b. It reuses r's slices, and the fields refer to b.
func (r *Record) Decode(b []byte) (err error) {
	if len(b) == 0 {
		return ErrMalformed
	}
	table, n := binary.Uvarint(b[1:])
	if n <= 0 || table > 1<<20 {
		return ErrMalformed
	}
	r.Op = Op(b[0])
	r.Table = int(table)
	if r.Old, b, err = decodeFields(r.Old[:0], b[1+n:]); err != nil {
		return err
	}
	if r.New, b, err = decodeFields(r.New[:0], b); err != nil {
		return err
	}
	r.Text = string(b)
	return nil
}

func decodeFields(fields []Field, b []byte) (_ []Field, rest []byte, _ error) {
	count, n := binary.Uvarint(b)
	if n <= 0 {
		return nil, nil, ErrMalformed
	}
	b = b[n:]
	for range count {
		head, n := binary.Uvarint(b)
		if n <= 0 || head > uint64(len(b)-n)+uint64(Present) {
			return nil, nil, ErrMalformed
		}
		b = b[n:]
		if head < uint64(Present) {
			fields = append(fields, Field{Presence: Presence(head)})
			continue
		}
		size := head - uint64(Present)
		fields = append(fields, Field{Presence: Present, Text: b[:size:size]})
		b = b[size:]
	}
	return fields, b, nil
}
