// Package debezium turns Debezium's envelopes into changes: {op, key, before, after, time}.
package debezium

import (
	"crypto/md5"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// Settings are the properties of Debezium formats.
type Settings struct {
	Placeholder string `key:"debezium.unavailable-value-placeholder" default:"__debezium_unavailable_value" doc:"The connector's unavailable.value.placeholder. A field with this value becomes absent."`
	TextForms   bool   `key:"debezium.text-forms" default:"false" doc:"Whether durations, bit strings, and the times of the modes isostring and structured become standard text."`
}

// Unwrapper converts envelopes into changes. It is not safe for concurrent use.
type Unwrapper struct {
	settings     Settings
	converter    rows.Converter
	binder       *rows.Binder
	placeholders []string
	// Lost, if not nil, is called for each column of a new row whose value Debezium has not sent.
	Lost func(column string)
	// Lossy, if not nil, is called for each type in a new schema whose values Debezium alters. It receives the kind and the text of
	// a notice.
	Lossy  func(kind, text string)
	losses []loss
}

// NewUnwrapper returns an Unwrapper.
func (s Settings) NewUnwrapper() *Unwrapper {
	u := &Unwrapper{settings: s, converter: rows.Converter{IgnoreUnknown: true}, placeholders: placeholders(s.Placeholder)}
	u.binder = u.converter.NewBinder([]string{"op", "before", "after", "source", "ts_ms"})
	return u
}

// `placeholders` returns the JSON values that Debezium sends in place of an unchanged TOAST value. The values cover columns of
// text, bytes, bits and hstore, and arrays of text, bytes, integers, times and UUIDs.
func placeholders(placeholder string) []string {
	if placeholder == "" {
		return nil
	}
	raw := []byte(placeholder)
	text, binary := string(rows.Quote(placeholder)), string(rows.AppendBytes(nil, raw))
	id := md5.Sum(raw) // Java's UUID.nameUUIDFromBytes
	id[6], id[8] = id[6]&0x0f|0x30, id[8]&0x3f|0x80
	hstore := "{" + text + ":" + text + "}"
	all := []string{
		text, binary, hstore, string(rows.Quote(hstore)), "[" + text + "]", "[" + binary + "]",
		strings.ReplaceAll(fmt.Sprintf("%d", raw), " ", ","), "[" + string(rows.AppendUUID(nil, id)) + "]",
	}
	bits, _ := bitString("")(nil, rows.Value(binary)) // it is valid base64
	all = append(all, string(bits))
	for _, t := range rows.Temporals { // the decoder has interpreted those integers as times
		times := []byte{'['}
		for _, b := range raw {
			times, _ = t.Append(times, int64(b)) // any byte is in range
			times = append(times, ',')
		}
		all = append(all, string(rows.Close(times, ']')))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

var errMongoDB = rows.Mismatched("Debezium's connector for MongoDB sends documents as text in extended JSON, which this format does not read; " +
	"use the format json or registry, and parse the field after in the program")

// Append converts an envelope and its key to a change, and appends the change to dst. `key` may be nil.
func (u *Unwrapper) Append(dst, key, envelope []byte) ([]byte, error) {
	v, err := u.binder.Bind(envelope)
	if err != nil {
		return dst, err
	}
	op, before, after := v[0], v[1], v[2]
	if u.losses != nil {
		u.noticeLosses(v[3])
	}
	if (after.IsNull() || after.IsText()) && isOf(v[3], "mongodb") {
		return dst, errMongoDB
	}
	switch string(op) {
	case `"c"`, `"u"`, `"r"`:
		if after.IsNull() {
			return dst, rows.InColumn("after", rows.ErrNull)
		}
	case `"d"`:
	case `"t"`:
		return dst, rows.Reject("the table was truncated, which a change of one row cannot express; if you skip this record, empty the copies of the table too")
	default:
		return dst, rows.Reject("expected a Debezium envelope whose op is c, u, d or r; read a topic with unwrapped rows without Debezium's format")
	}
	if key == nil {
		key = []byte("null")
	}
	dst = append(append(append(append(dst, `{"op":`...), op...), `,"key":`...), key...)
	if dst, err = u.appendRow(append(dst, `,"before":`...), before, nil); err != nil {
		return dst, rows.InColumn("before", err)
	}
	lost := u.Lost
	if string(op) == `"u"` { // an update leaves the column as it is
		lost = nil
	}
	if dst, err = u.appendRow(append(dst, `,"after":`...), after, lost); err != nil {
		return dst, rows.InColumn("after", err)
	}
	return append(u.appendTime(append(dst, `,"time":`...), v[3], v[4]), '}'), nil
}

// appendRow appends a row without its placeholders. If `lost` is not nil, appendRow calls `lost` with the column of each
// placeholder.
func (u *Unwrapper) appendRow(dst []byte, row rows.Value, lost func(column string)) ([]byte, error) {
	if row.IsNull() {
		return append(dst, "null"...), nil
	}
	s := rows.Fields(row)
	for dst = append(dst, '{'); s.Next(); {
		if !slices.ContainsFunc(u.placeholders, func(p string) bool { return p == string(s.Value) }) {
			dst = append(append(append(append(dst, s.Key...), ':'), s.Value...), ',')
		} else if lost != nil {
			lost(string(s.Name))
		}
	}
	return rows.Close(dst, '}'), s.Err
}

// appendTime appends the time at which the database made the change, or else the time at which Debezium saw the change.
func (u *Unwrapper) appendTime(dst []byte, source, seen rows.Value) []byte {
	made, _ := rows.Field(source, "ts_ms")
	for _, v := range []rows.Value{made, seen} {
		if ms, err := u.converter.Int(v, 64); err == nil && ms != 0 {
			return rows.AppendTime(dst, time.UnixMilli(ms), rows.Instant)
		}
	}
	return append(dst, "null"...)
}
