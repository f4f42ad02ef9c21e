package postgres

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// leastBinaryRows is the number of rows from which a view's inserts are worth converting.
const leastBinaryRows = 256

// These frame the rows of a binary COPY.
const binaryHeader, binaryTrailer = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00", "\xff\xff"

// The binary form of a value is its text, its parsed bytes, or an integer with a positive number of bytes.
const asText, asBytes = -1, -2

var binaryForms = map[planv1.Kind]int{
	planv1.Kind_KIND_TEXT: asText, planv1.Kind_KIND_VARCHAR: asText, planv1.Kind_KIND_UUID: asBytes, planv1.Kind_KIND_BYTEA: asBytes,
	planv1.Kind_KIND_BOOL: 1, planv1.Kind_KIND_INT2: 2, planv1.Kind_KIND_INT4: 4, planv1.Kind_KIND_INT8: 8,
	planv1.Kind_KIND_DATE: 4, planv1.Kind_KIND_TIMESTAMP: 8, planv1.Kind_KIND_TIMESTAMPTZ: 8,
}

// insertFast copies many rows into the table of a view in binary, if their types allow that. The server takes longer to parse uuids and
// timestamps than to store their row.
func (w *batch) insertFast(ctx context.Context, g *group) error {
	if len(g.rows) < leastBinaryRows || !w.IsOwned || w.readsBack() || !w.encodeBinary(g.rows) {
		return w.insert(ctx, g)
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	statement := fmt.Sprintf("COPY %s (%s) FROM STDIN (FORMAT binary)", w.name, w.list(w.places, "%s", ", "))
	return w.to.Size.Observe(len(g.rows), w.to.DB.Copy(ctx, statement, w.buffer))
}

// encodeBinary fills w.buffer, and reports whether all values have a binary form.
func (w *batch) encodeBinary(rows [][]cell) (ok bool) {
	forms := lists.Map(w.Columns, func(c *planv1.Column) int { return binaryForms[c.Type.Kind] })
	if slices.Contains(forms, 0) {
		return false
	}
	session := &value.Session{Zone: value.UTC}
	b := append(w.buffer[:0], binaryHeader...)
	for _, row := range rows {
		b = binary.BigEndian.AppendUint16(b, uint16(len(forms)))
		for i, place := range w.places {
			if row[place] == null {
				b = binary.BigEndian.AppendUint32(b, math.MaxUint32)
			} else if b, ok = appendBinary(b, session, w.Columns[i].Type, forms[i], w.bytes(row[place])); !ok {
				return false
			}
		}
	}
	b = append(b, binaryTrailer...)
	w.buffer = b
	return true
}

// appendBinary appends a value after its length. It leaves infinite times to the server.
func appendBinary(dst []byte, s *value.Session, t *planv1.Type, form int, text []byte) (_ []byte, ok bool) {
	if form == asText {
		return append(binary.BigEndian.AppendUint32(dst, uint32(len(text))), text...), true
	}
	v, ok := value.ParseUsual(s, t, text)
	if !ok {
		var err error
		if v, err = value.Parse(s, t, string(text)); err != nil || !value.Finite(v.Int()) {
			return nil, false
		}
	}
	if form == asBytes {
		return append(binary.BigEndian.AppendUint32(dst, uint32(len(v.Text()))), v.Text()...), true
	}
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], uint64(v.Int()))
	return append(binary.BigEndian.AppendUint32(dst, uint32(form)), number[len(number)-form:]...), true
}
