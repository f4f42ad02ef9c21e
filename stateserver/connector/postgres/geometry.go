package postgres

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// `shape` holds the fields of all of Debezium's geometric types.
type shape struct {
	X, Y, A, B, C, Radius json.RawMessage
	Center                struct{ X, Y json.RawMessage }
	WKB                   []byte
	Extensions            struct{ Closed string }
}

// shapeEncoder returns an encoder that accepts Debezium's geometry objects as well as text. The server rejects an object with a
// missing number.
func shapeEncoder(oid int, text encoder) encoder {
	return func(dst []byte, v rows.Value) ([]byte, error) {
		if v[0] != '{' {
			return text(dst, v)
		}
		var s shape
		if json.Unmarshal(v, &s) == nil {
			if literal := s.literal(oid); literal != "" {
				return append(dst, strings.ReplaceAll(literal, `"`, "")...), nil // NaN and the infinities are strings
			}
		}
		return dst, v.Unexpected("a shape of the column's type")
	}
}

// `literal` returns the shape as a literal of the type `oid`, or "" if the shape is not a valid value of that type.
func (s shape) literal(oid int) string {
	switch oid {
	case pgtype.PointOID:
		return fmt.Sprintf("(%s,%s)", s.X, s.Y)
	case pgtype.LineOID:
		return fmt.Sprintf("{%s,%s,%s}", s.A, s.B, s.C)
	case pgtype.CircleOID:
		return fmt.Sprintf("<(%s,%s),%s>", s.Center.X, s.Center.Y, s.Radius)
	}
	points, isRing := pointsOf(s.WKB)
	switch {
	case len(points) == 0:
		return ""
	case oid == pgtype.BoxOID && isRing && len(points) == 5:
		return points[0] + "," + points[2]
	case oid == pgtype.PolygonOID && isRing:
		return "(" + strings.Join(points[:max(len(points)-1, 1)], ",") + ")" // a ring repeats its first point
	case oid == pgtype.PathOID && !isRing && s.Extensions.Closed == "true":
		return "(" + strings.Join(points, ",") + ")"
	case (oid == pgtype.PathOID || oid == pgtype.LsegOID) && !isRing:
		return "[" + strings.Join(points, ",") + "]"
	}
	return ""
}

// pointsOf returns the points of a line string, or of a polygon without holes, in little-endian well-known binary.
func pointsOf(wkb []byte) (points []string, isRing bool) {
	const lineString, oneRing, pointBytes = "\x01\x02\x00\x00\x00", "\x01\x03\x00\x00\x00\x01\x00\x00\x00", 16
	header := lineString
	if isRing = strings.HasPrefix(string(wkb), oneRing); isRing {
		header = oneRing
	}
	if len(wkb) < len(header)+4 || string(wkb[:len(header)]) != header {
		return nil, false
	}
	count, rest := binary.LittleEndian.Uint32(wkb[len(header):]), wkb[len(header)+4:]
	if uint64(len(rest)) != uint64(count)*pointBytes {
		return nil, false
	}
	for ; len(rest) > 0; rest = rest[pointBytes:] {
		x, y := math.Float64frombits(binary.LittleEndian.Uint64(rest)), math.Float64frombits(binary.LittleEndian.Uint64(rest[8:]))
		points = append(points, fmt.Sprintf("(%s,%s)", rows.AppendFloat(nil, x, 64), rows.AppendFloat(nil, y, 64)))
	}
	return points, isRing
}
