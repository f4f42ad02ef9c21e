package console

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// keyTypes are the types of docs/protocol.md (5.9) that a person can type.
var keyTypes = []string{"string", "int64", "float64", "bool", "json", "bytes"}

// shownLength bounds a key or value on a page, in characters.
const shownLength = 2000

// hexBytes is what has no type that the console knows, or does not fit its type: 0x and hexadecimal digits.
type hexBytes string

// mapEntry is one entry of a map. Keys need not be strings, so a map is a list of these.
type mapEntry struct {
	Key   any `json:"key"`
	Value any `json:"value"`
}

// decode gives what bytes mean as a type: string, bool, json.Number, json.RawMessage or hexBytes. Without a type they are text if
// they can be.
func decode(typ string, raw []byte) any {
	switch {
	case (typ == "string" || typ == "") && utf8.Valid(raw):
		return string(raw)
	case typ == "int64" && len(raw) == statevalue.NumberBytes:
		return json.Number(strconv.FormatInt(int64(binary.LittleEndian.Uint64(raw)), 10))
	case typ == "float64" && len(raw) == statevalue.NumberBytes:
		f := math.Float64frombits(binary.LittleEndian.Uint64(raw))
		if math.IsNaN(f) || math.IsInf(f, 0) { // JSON has no such numbers
			return fmt.Sprint(f)
		}
		return json.Number(strconv.FormatFloat(f, 'g', -1, 64))
	case typ == "bool" && len(raw) == 1 && raw[0] <= 1:
		return raw[0] == 1
	case typ == "json" && json.Valid(raw):
		return json.RawMessage(raw)
	}
	return hexBytes("0x" + hex.EncodeToString(raw))
}

// encode reads a key that a person has typed.
func encode(typ, key string) (raw []byte, ok bool) {
	switch trimmed := strings.TrimSpace(key); typ {
	case "int64":
		n, err := strconv.ParseInt(trimmed, 10, 64)
		return binary.LittleEndian.AppendUint64(nil, uint64(n)), err == nil
	case "float64":
		f, err := strconv.ParseFloat(trimmed, 64)
		return binary.LittleEndian.AppendUint64(nil, math.Float64bits(f)), err == nil
	case "bool":
		b, err := strconv.ParseBool(trimmed)
		if b {
			return []byte{1}, true
		}
		return []byte{0}, err == nil
	case "json":
		return []byte(trimmed), json.Valid([]byte(trimmed))
	case "bytes":
		raw, err := hex.DecodeString(strings.TrimPrefix(trimmed, "0x"))
		return raw, err == nil
	}
	if unquoted, err := strconv.Unquote(key); err == nil && plain(unquoted) == key { // as a page has shown it
		return []byte(unquoted), true
	}
	return []byte(key), true
}

// decodeState gives what a stored value means, and with a TTL when it was last updated. What does not fit is shown as bytes.
func decodeState(d *holdfastv1.StateDescriptor, raw []byte) (value any, updatedMs int64) {
	timed, rest := d.GetTtl().GetTtlMs() > 0, raw
	var err error
	switch parts := []any{}; d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		for len(rest) > 0 && err == nil {
			var e statevalue.Element
			e, rest, err = statevalue.NextElement(rest, timed)
			parts, updatedMs = append(parts, decodeVersioned(d, e.Value)), max(updatedMs, e.TimeMs)
		}
		value = parts
	case holdfastv1.StateKind_STATE_KIND_MAP:
		entries := []mapEntry{}
		for len(rest) > 0 && err == nil {
			var e statevalue.Entry
			e, rest, err = statevalue.NextEntry(rest, timed)
			entries, updatedMs = append(entries, mapEntry{decode(d.GetMapKeyType(), e.Key), decodeVersioned(d, e.Value)}), max(updatedMs, e.TimeMs)
		}
		value = entries
	default:
		if timed {
			updatedMs, rest, err = statevalue.Time(raw)
		}
		value = decodeVersioned(d, rest)
	}
	if err != nil {
		return decode("bytes", raw), 0
	}
	return value, updatedMs
}

// decodeVersioned is decode by the type that a value was written with: where a state has migrations its version comes first.
func decodeVersioned(d *holdfastv1.StateDescriptor, raw []byte) any {
	typ := d.GetType()
	if len(d.GetMigrates()) == 0 {
		return decode(typ, raw)
	}
	version, rest, err := statevalue.Version(raw)
	if err != nil {
		return decode("bytes", raw)
	}
	for _, m := range d.GetMigrates() {
		if m.GetTypeVersion() == version {
			typ = m.GetType()
		}
	}
	return decode(typ, rest)
}

// valueText is a decoded value in one line. Texts within lists and maps are quoted, so that they end where they end.
func valueText(v any) string {
	inner := func(v any) string {
		if s, ok := v.(string); ok {
			return strconv.Quote(s)
		}
		return valueText(v)
	}
	var parts []string
	switch v := v.(type) {
	case []any:
		for _, e := range v {
			parts = append(parts, inner(e))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case []mapEntry:
		for _, e := range v {
			parts = append(parts, inner(e.Key)+": "+inner(e.Value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case json.RawMessage:
		return string(v)
	}
	return fmt.Sprint(v)
}

// shown is a decoded value on a page.
func shown(v any) cell {
	whole := valueText(v)
	c := cell{Text: cut(whole, shownLength), Code: true}
	if c.Text != whole {
		c.Note = "The export has all " + size(uint64(len(whole))) + "."
	}
	if _, isText := v.(string); isText {
		c.Text = cmp.Or(plain(c.Text), `""`)
	} else {
		c.Text = lines(c.Text)
	}
	return c
}
