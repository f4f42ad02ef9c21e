package debezium

import (
	"bytes"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// sourceType is the parameter in which the connector names a column's type, if column.propagate.source.type is set.
const sourceType = "__debezium.source.column.type"

// textInBytes lists the built-in PostgreSQL types that Debezium does not know. With include.unknown.datatypes, Debezium sends the
// text of such values as bytes.
var textInBytes = strings.Fields(`JSONPATH TSQUERY PG_LSN PG_SNAPSHOT TXID_SNAPSHOT XID XID8 CID TID ACLITEM
	REGCLASS REGCOLLATION REGCONFIG REGDICTIONARY REGNAMESPACE REGOPER REGOPERATOR REGPROC REGPROCEDURE REGROLE REGTYPE
	INT4MULTIRANGE INT8MULTIRANGE NUMMULTIRANGE DATEMULTIRANGE TSMULTIRANGE TSTZMULTIRANGE`)

// Logical returns the function that converts a Kafka Connect type from plain JSON to row form, or nil if no conversion is needed.
// The function does not accept null. Decimals and the types in [rows.Temporals] are left to the caller, because their form depends
// on the caller's encoding.
func (s Settings) Logical(kind, name string, parameters map[string]string) rows.Normalizer {
	if !s.TextForms {
		return nil
	}
	switch strings.TrimPrefix(name, "io.debezium.") {
	case "time.MicroDuration":
		return duration(time.Microsecond)
	case "time.NanoDuration":
		return duration(time.Nanosecond)
	case "time.IsoDate", "time.IsoTime", "time.IsoTimestamp":
		return withoutZone
	case "data.Bits":
		return bitString(parameters["length"])
	case "":
		if kind == "bytes" && slices.Contains(textInBytes, strings.ToUpper(parameters[sourceType])) {
			return decodedText()
		}
	}
	if format := structuredFormats[name]; format != nil {
		return format.convert
	}
	return nil
}

func duration(unit time.Duration) rows.Normalizer {
	var c rows.Converter
	return func(dst []byte, v rows.Value) ([]byte, error) {
		n, err := c.Int(v, 64)
		return rows.AppendDuration(dst, n, unit), err
	}
}

// withoutZone removes the Z that time.precision.mode=isostring puts after local times.
func withoutZone(dst []byte, v rows.Value) ([]byte, error) {
	if local, ok := bytes.CutSuffix(v, []byte(`Z"`)); ok {
		return append(append(dst, local...), '"'), nil
	}
	return append(dst, v...), nil
}

// bitString converts a little-endian number to binary digits. A column without a length has the length 2^31-1, and gets no padding.
func bitString(length string) rows.Normalizer {
	const longestPadded = 1 << 16
	width, _ := strconv.Atoi(length)
	if width > longestPadded {
		width = 0
	}
	var c rows.Converter
	return func(dst []byte, v rows.Value) ([]byte, error) {
		b, err := c.Bytes(v, rows.MaxRecord/8)
		if err == nil && len(dst) > rows.MaxRecord {
			err = rows.ErrTooLarge
		}
		if err != nil {
			return dst, err
		}
		slices.Reverse(b)
		digits := strings.TrimLeft(new(big.Int).SetBytes(b).Text(2), "0")
		return append(dst, `"`+strings.Repeat("0", max(width-len(digits), 0))+digits+`"`...), nil
	}
}

func decodedText() rows.Normalizer {
	var c rows.Converter
	return func(dst []byte, v rows.Value) ([]byte, error) {
		b, err := c.Bytes(v, 0)
		if err != nil {
			return dst, err
		}
		return rows.AppendText(dst, b)
	}
}
