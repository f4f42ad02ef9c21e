package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// keyTypes lists the key types of docs/internals/protocol.md (5.9) that a user can type.
var keyTypes = []string{"string", "int64", "float64", "bool", "json", "bytes"}

// shownLength is the maximum number of characters of a key or value that a page shows.
const shownLength = 2000

// hexBytes shows a value whose type is unknown, or that does not fit its type, as 0x and hexadecimal digits.
type hexBytes string

// mapEntry is one entry of a map. Keys need not be strings, so a map is a list of these.
type mapEntry struct {
	Key   any `json:"key"`
	Value any `json:"value"`
}

// entry is a decoded entry, in the form in which it is exported.
type entry struct {
	// Subtask is set for an operator state.
	Subtask *uint32 `json:"subtask,omitempty"`
	Key     any     `json:"key"`
	// For a timer, Value holds its time and name.
	Value any `json:"value"`
	// Updated is set for a state with a TTL.
	Updated string `json:"updated,omitempty"`

	decoded values.Entry
}

func (r *reader) decode(e *holdfastv1.StateEntry) entry { return entryOf(r.declared.Entry(e, false)) }

func entryOf(e values.Entry) entry {
	out := entry{Subtask: e.Subtask, Key: forPages(e.Key), Value: forPages(e.Value), decoded: e}
	if e.Place != nil {
		out.Key = *e.Place
	} else if e.Key == nil {
		out.Key = forPages(e.KeyHex)
	}
	if e.Timer != nil {
		out.Value = strings.TrimSpace(eventTime(e.TimeMs) + " " + plain(e.Name))
	}
	if len(e.Updated) > 0 {
		out.Updated = eventTime(slices.MaxFunc(e.Updated, time.Time.Compare).UnixMilli())
	}
	return out
}

func (e entry) keyCell() cell   { return explained(shown(e.Key), e.decoded.KeyProblem) }
func (e entry) valueCell() cell { return explained(shown(e.Value), e.decoded.ValueProblem) }

// `explained` adds to a cell the reason why the cell shows raw bytes, if `problem` is not empty.
func explained(c cell, problem string) cell {
	if problem == "" {
		return c
	}
	return c.noted(strings.TrimSpace("Shown as bytes: " + lines(problem) + ". " + c.Note))
}

// fieldCell shows a field of a window or of a value that a join keeps.
func fieldCell(v any) cell {
	switch v := v.(type) {
	case values.Time:
		return text(strings.TrimSuffix(eventTime(int64(v)), ".000"))
	case values.Remark:
		return text(string(v))
	}
	return shown(forPages(v))
}

// forPages converts a decoded value to a string, bool, number, json.RawMessage or hexBytes, or to a list of such values or of
// mapEntry values. Rows are unchanged.
func forPages(v any) any {
	switch v := v.(type) {
	case values.Hex:
		return hexBytes("0x" + v)
	case float64, int64:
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

// encode encodes a key that the user has typed, or copied from a page.
func (s state) encode(key string) ([]byte, error) {
	if s.TypedAs() != values.String || s.HasPlaces() {
		return s.EncodeKey(strings.TrimSpace(key))
	}
	if raw, err := values.Encode(values.Bytes, key); err == nil && s.KeyType == values.Bytes && entryOf(s.Key(raw)).Key == hexBytes(key) {
		return raw, nil
	}
	if unquoted, err := strconv.Unquote(key); err == nil && plain(unquoted) == key {
		key = unquoted
	}
	return s.EncodeKey(key)
}

// valueText formats a decoded value on one line. Strings within lists and maps are quoted, to show where each string ends.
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
		return values.Text(v)
	}
	return fmt.Sprint(v)
}

// `shown` formats a decoded value for a page.
func shown(v any) cell {
	whole := valueText(v)
	c := cell{Text: cut(whole, shownLength), Code: true}
	if c.Text != whole {
		c.Note = "The export has all " + humanize.IBytes(uint64(len(whole))) + "."
	}
	if _, isText := v.(string); isText {
		c.Text = cmp.Or(plain(c.Text), `""`)
	} else {
		c.Text = lines(c.Text)
	}
	return c
}
