package rows

import (
	"math"
	"strconv"
	"time"
)

// Converter turns the values of rows into typed values. The zero value is ready for use by one goroutine. The methods for single
// types take a non-null value. These methods fail with a *Rejection that does not name the column; see InColumn. Returned slices
// are valid until the next call.
type Converter struct {
	Zone          *time.Location // for conversions between local times and instants; nil rejects them
	IgnoreUnknown bool           // drop fields without a column
	FoldNames     bool           // let a field fill an absent column whose name is equal by Fold
	Conventions   *Conventions   // if set, a field that has turned out to be another one does not fill such a column
	Dropped       int64          // counts the dropped fields
	// BytesAsText and TextAsBytes hold the Settings properties of the same names. An empty value means base64.
	BytesAsText, TextAsBytes string

	Checker
	text, scratch []byte
}

// The values of BytesAsText and TextAsBytes besides base64.
const (
	AsUTF8      = "utf8"
	AsRejection = "reject"
	AsAuto      = "auto"
)

// AppendScalar converts a value to a type other than Array, Map and Row, and appends the result as canonical JSON.
func (c *Converter) AppendScalar(dst []byte, v Value, t *Type) ([]byte, error) {
	switch t.Kind {
	case Boolean:
		b, err := c.Bool(v)
		return strconv.AppendBool(dst, b), err
	case TinyInt, SmallInt, Int, BigInt:
		n, err := c.Int(v, t.Kind.Bits())
		return strconv.AppendInt(dst, n, 10), err
	case Float, Double:
		f, err := c.Float(v, t.Kind.Bits())
		return AppendFloat(dst, f, t.Kind.Bits()), err
	case Decimal:
		return c.appendDecimal(dst, v, t)
	case String:
		text, err := c.Chars(v, t.Precision)
		if err != nil || len(text) == len(v)-2 {
			return append(dst, v...), err
		}
		return AppendText(dst, text)
	case Bytes:
		b, err := c.Bytes(v, t.Precision)
		return AppendBytes(dst, b), err
	case UUID:
		id, err := c.UUID(v)
		return AppendUUID(dst, id), err
	case Date:
		days, err := c.Date(v)
		return AppendDate(dst, days), err
	case Time, Timestamp, Instant:
		when, err := c.moment(v, t)
		if err != nil && t.OptionalZone && c.Zone == nil {
			return c.AppendScalar(dst, v, &Type{Kind: Timestamp, Precision: t.Precision})
		}
		return AppendTime(dst, when, t.Kind), err
	}
	return AppendUnmarked(dst, v), c.Check(v)
}

// appendDecimal converts a decimal. One without a declared precision may also be NaN or an infinity, as in PostgreSQL and Python.
func (c *Converter) appendDecimal(dst []byte, v Value, t *Type) ([]byte, error) {
	n, err := c.Decimal(v, t.Precision, t.Scale)
	if err != nil && t.Precision == 0 {
		if f, noFloat := c.Float(v, 64); noFloat == nil && (math.IsNaN(f) || math.IsInf(f, 0)) {
			return AppendFloat(dst, f, 64), nil
		}
	}
	return append(n.AppendPlain(append(dst, '"')), '"'), err
}

// Normalizer converts a value, which may be null, to a type and appends the result as canonical JSON.
type Normalizer func(dst []byte, v Value) ([]byte, error)

// Normalizer returns the Normalizer of a type. The fields of a Row are put in column order, and absent fields stay absent.
func (c *Converter) Normalizer(t *Type) Normalizer {
	var nested Normalizer
	switch t.Kind {
	case Array:
		nested = arrayNormalizer(c.Normalizer(t.Elem))
	case Map:
		nested = c.mapNormalizer(t.Key, c.Normalizer(t.Elem))
	case Row:
		nested = c.RowNormalizer(t.Fields)
	}
	return func(dst []byte, v Value) ([]byte, error) {
		switch {
		case v.IsNull() && t.NotNull:
			return dst, ErrNull
		case v.IsNull():
			return append(dst, "null"...), nil
		case t.Inferred && t.Kind.Numeric() && v.IsText() && looksLikeCode(c.bare(v), t.Kind):
			return dst, errCode
		case nested != nil:
			return nested(dst, v)
		}
		return c.AppendScalar(dst, v, t)
	}
}

func arrayNormalizer(element Normalizer) Normalizer {
	return func(dst []byte, v Value) (_ []byte, err error) {
		s := Elements(v)
		for dst = append(dst, '['); s.Next(); dst = append(dst, ',') {
			if dst, err = element(dst, s.Value); err != nil {
				return dst, err
			}
		}
		return Close(dst, ']'), s.Err
	}
}

func (c *Converter) mapNormalizer(key *Type, value Normalizer) Normalizer {
	return func(dst []byte, v Value) (_ []byte, err error) {
		s, start := Fields(v), len(dst)
		for dst = append(dst, '{'); s.Next(); dst = append(dst, ',') {
			entry := len(dst)
			if dst, err = c.AppendScalar(dst, s.Key, key); err != nil {
				return dst, err
			}
			if dst, err = value(AsLabel(dst, entry), s.Value); err != nil {
				return dst, err
			}
		}
		dst = Close(dst, '}')
		if s.Err != nil {
			return dst, s.Err
		}
		return dst, c.Check(dst[start:])
	}
}

// RowNormalizer returns the Normalizer of whole rows. That Normalizer also validates each row's syntax.
func (c *Converter) RowNormalizer(columns Columns) Normalizer {
	binder := c.NewBinder(columns.Names())
	fields := make([]Normalizer, len(columns))
	for i := range columns {
		fields[i] = c.Normalizer(&columns[i].Type)
	}
	return func(dst []byte, row Value) ([]byte, error) {
		values, err := binder.Bind(row)
		dst = append(dst, '{')
		for i, v := range values {
			if t := &columns[i].Type; v == nil && !t.NotNull || t.Unread {
				continue
			}
			if dst, err = fields[i](append(dst, binder.labels[i]...), v); err != nil {
				return dst, InColumn(columns[i].Name, err)
			}
			dst = append(dst, ',')
		}
		return Close(dst, '}'), err
	}
}
