package probe

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Record is a record that is to be sampled.
type Record struct {
	// Key is nil if the record has none.
	Key, Value any
	// Timestamp is in ms since 1970, or 0 if the record has none.
	Timestamp int64
	Detail    string
}

func (r Record) sample() *holdfastv1.RecordSample {
	s := &holdfastv1.RecordSample{Value: Cut(text(r.Value), MaxTextBytes), Detail: Cut(r.Detail, MaxTextBytes), TimeMs: time.Now().UnixMilli()}
	if raw, isBytes := r.Key.([]byte); r.Key != nil && (!isBytes || raw != nil) {
		s.Key = Cut(text(r.Key), MaxTextBytes)
	}
	if r.Timestamp != 0 && r.Timestamp != math.MinInt64 && r.Timestamp != math.MaxInt64 {
		s.TimestampMs = &r.Timestamp
	}
	return s
}

// text formats a value for display. It prefers JSON, which follows pointers. Formatting never fails the job.
func text(v any) (shown string) {
	defer func() {
		if r := recover(); r != nil {
			shown = fmt.Sprintf("(a %T that cannot be shown: %v)", v, r)
		}
	}()
	switch v := v.(type) {
	case string:
		return bytesText([]byte(v))
	case []byte:
		return bytesText(v)
	case interface{ ValueBytes() []byte }:
		return bytesText(v.ValueBytes())
	case fmt.Stringer:
		return v.String()
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	switch err := encoder.Encode(v); {
	case err != nil: // the value may be cyclic, which would crash fmt
		return fmt.Sprintf("(a %T that cannot be shown: %v)", v, err)
	case b.String() == "{}\n": // no field is exported
		return fmt.Sprintf("%+v", v)
	}
	return strings.TrimSpace(b.String())
}

func bytesText(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case utf8.Valid(b):
		return string(b[:min(len(b), MaxTextBytes+1)])
	}
	return fmt.Sprintf("(%d bytes, not UTF-8) 0x%.*x", len(b), MaxTextBytes, b)
}
