package console

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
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

// decode gives what bytes mean as a type. Without a type they are text if they can be.
func decode(typ string, raw []byte) any {
	v, err := values.Decode(cmp.Or(typ, values.String), raw)
	if err != nil {
		return hexBytes("0x" + hex.EncodeToString(raw))
	}
	return forPages(v)
}

// decodeState gives what a stored value means, and with a TTL when it was last updated. What does not fit is shown as bytes.
func decodeState(d *holdfastv1.StateDescriptor, raw []byte) (value any, updatedMs int64) {
	v, times, err := values.DecodeState(d, raw)
	if err != nil {
		return decode(values.Bytes, raw), 0
	}
	for _, at := range times {
		updatedMs = max(updatedMs, at.UnixMilli())
	}
	return forPages(v), updatedMs
}

// forPages makes of a decoded value a string, bool, number, json.RawMessage or hexBytes, or a list of such or of mapEntry.
func forPages(v any) any {
	switch v := v.(type) {
	case values.Hex:
		return hexBytes("0x" + v)
	case float64:
		return json.Number(values.Text(v))
	case values.NotFinite:
		return string(v)
	case values.List:
		all := make([]any, len(v))
		for i, e := range v {
			all[i] = forPages(e)
		}
		return all
	case values.Map:
		all := make([]mapEntry, len(v))
		for i, e := range v {
			all[i] = mapEntry{forPages(e.Key), forPages(e.Value)}
		}
		return all
	}
	return v
}

// encode reads a key that a person has typed.
func encode(typ, key string) (raw []byte, ok bool) {
	if typ != values.String && values.Known(typ) {
		raw, err := values.Encode(typ, strings.TrimSpace(key))
		return raw, err == nil
	}
	if unquoted, err := strconv.Unquote(key); err == nil && plain(unquoted) == key { // as a page has shown it
		return []byte(unquoted), true
	}
	return []byte(key), true
}

// valueText returns a decoded value in one line. Texts within lists and maps are quoted, so that they end where they end.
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

// shown returns a decoded value on a page.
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
