package expr

import (
	"cmp"
	"math"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// castMayFail errs on the side of true.
func castMayFail(from, to *planv1.Type, explicit bool) bool {
	switch {
	case from.Kind == array && to.Kind == array:
		return castMayFail(value.ElementOf(from), value.ElementOf(to), explicit)
	case sameType(from, to) && sameModifier(from, to), explicit && isString(to.Kind), from.Kind == timestamp && to.Kind == date:
		return false
	case to.Modifier != nil:
		return true
	case sameType(from, to) || isString(to.Kind):
		return false
	}
	return !isNumber(from.Kind) || from.Kind == numeric || castContext(from.Kind, to.Kind) != Implicit
}

func cast(explicit bool) builder {
	return func(c *call) (Func, error) {
		convert, err := c.conversion(c.exprs[0].Type, c.result)
		switch {
		case err != nil:
			return nil, err
		case c.result.Modifier == nil && convert == nil:
			return identity(c)
		case c.result.Modifier == nil:
			return c.on(0, convert)
		case convert == nil:
			convert = unchanged
		}
		return c.on(0, func(v value.Value) (value.Value, error) {
			v, err := convert(v)
			if err != nil || v.IsNull() {
				return null, err
			}
			return value.Fit(c.result, v, explicit)
		})
	}
}

func unchanged(v value.Value) (value.Value, error) { return v, nil }

// conversion returns a cast without its modifier, or nil if values stay as they are.
func (c *call) conversion(from, to *planv1.Type) (unaryFunc, error) {
	switch {
	case to.Kind == array:
		return c.toArray(from, to)
	case from.Kind == to.Kind, to.Kind == other, from.Kind == jsonb && to.Kind == jsonText, from.Kind == boolean && to.Kind == integer:
		return nil, nil
	case isString(to.Kind):
		return c.toText(from)
	case isString(from.Kind) || from.Kind == unknown || from.Kind == other || from.Kind == jsonText:
		return c.fromText(from, to), nil
	case from.Kind == jsonb:
		return c.fromJSONB(to.Kind), nil
	case to.Kind == boolean:
		return func(v value.Value) (value.Value, error) { return value.Bool(v.Int() != 0), nil }, nil
	case isNumber(to.Kind):
		return numberConversion(from.Kind, to.Kind), nil
	}
	return func(v value.Value) (value.Value, error) { return c.convertTime(v, from.Kind, to.Kind) }, nil
}

// toArray converts each element of an array, or of the text of an array.
func (c *call) toArray(from, to *planv1.Type) (unaryFunc, error) {
	read := unchanged
	if from.Kind != array {
		texts := value.ArrayOf(value.TypeOf(text))
		from, read = texts, func(v value.Value) (value.Value, error) { return value.Parse(c.Session, texts, v.Text()) }
	}
	convert, err := c.conversion(from.Element, to.Element)
	if convert == nil {
		return read, err
	}
	return func(v value.Value) (value.Value, error) {
		v, err := read(v)
		if err != nil {
			return null, err
		}
		return value.MapArray(to, v, convert)
	}, err
}

// checkScalars returns the first error for a type within an array or a row.
func checkScalars(t *planv1.Type, check func(*planv1.Type) error) (err error) {
	for _, scalar := range value.Scalars(t) {
		err = cmp.Or(err, check(scalar))
	}
	return err
}

// checkOutput returns an error unless value.AppendText prints a type as the session's database does.
func (c *call) checkOutput(t *planv1.Type) error {
	switch {
	case value.IsContainer(t):
		return checkScalars(t, c.checkOutput)
	case isMoment(t.Kind) && !c.ISODates:
		return unsupported("converting "+baseName(t)+" to text under a DateStyle other than ISO", "use to_char")
	case t.Kind == interval && c.IntervalStyle != "postgres":
		return unsupported("converting interval to text under the IntervalStyle "+c.IntervalStyle, "use extract or to_char")
	case isFloat(t.Kind) && c.RoundsFloats:
		return unsupported("converting "+baseName(t)+" to text while extra_float_digits is below 1", "cast it to numeric first")
	case t.Kind == bytea && c.EscapesBytes:
		return unsupported("converting bytea to text while bytea_output is escape", "use encode with hex or base64")
	case t.Kind == other && !castsAsPrinted(t):
		return unsupported("converting "+t.Name+" to text", passedOnHint)
	}
	return nil
}

func (c *call) toText(from *planv1.Type) (unaryFunc, error) {
	switch from.Kind {
	case unknown, text, varchar, enum, jsonb, jsonText, other:
		return nil, c.checkOutput(from)
	case char:
		return func(v value.Value) (value.Value, error) { return value.Text(value.Unpadded(v.Text())), nil }, nil
	case boolean:
		return func(v value.Value) (value.Value, error) { return value.Text(strconv.FormatBool(v.Bool())), nil }, nil
	}
	return func(v value.Value) (value.Value, error) {
		return value.Text(string(value.AppendText(make([]byte, 0, 48), c.Session, from, v))), nil
	}, c.checkOutput(from)
}

func (c *call) fromText(from, to *planv1.Type) unaryFunc {
	if to.Kind == enum {
		return func(v value.Value) (value.Value, error) {
			_, err := value.LabelIndex(to, v)
			return v, err
		}
	}
	if from.Kind != unknown { // only for a literal does the modifier name the unit, as in INTERVAL '1' DAY
		to = value.TypeOf(to.Kind)
	}
	return func(v value.Value) (value.Value, error) { return value.Parse(c.Session, to, v.Text()) }
}

func (c *call) fromJSONB(to planv1.Kind) unaryFunc {
	convert := unchanged
	if to != numeric && to != boolean {
		convert = numberConversion(numeric, to)
	}
	return func(v value.Value) (value.Value, error) {
		switch j := document(v); {
		case j == "null" && c.Version >= 18:
			return null, nil
		case to == boolean && jsonType(j) == "boolean":
			return value.Bool(j == "true"), nil
		case to == boolean || !j.IsNumber():
			return null, value.Errorf(value.CodeInvalidParameter, "cannot cast jsonb %s to type %s", jsonType(j), value.KindName(to))
		}
		number, err := value.ParseNumeric(v.Text())
		if err != nil {
			return null, err
		}
		return convert(number)
	}
}

func numberConversion(from, to planv1.Kind) unaryFunc {
	switch {
	case isInteger(from):
		return integerConversion(from, to)
	case from == numeric && isFloat(to):
		return func(v value.Value) (value.Value, error) { return value.NumericToFloat(to, v) }
	case from == numeric:
		return func(v value.Value) (value.Value, error) {
			if v.IsSpecial() {
				return null, value.Errorf(value.CodeUnsupported, "cannot convert NaN or infinity to %s", value.KindName(to))
			}
			n, ok := v.Rounded()
			return checkedInt(to, n, ok)
		}
	case to == numeric:
		digits := 15
		if from == float4 {
			digits = 6
		}
		return func(v value.Value) (value.Value, error) {
			return value.ParseNumeric(strconv.FormatFloat(v.Float(), 'g', digits, 64))
		}
	case isFloat(to):
		return func(v value.Value) (value.Value, error) {
			return checkedFloat(to, v.Float(), math.IsInf(v.Float(), 0), v.Float() == 0)
		}
	}
	return func(v value.Value) (value.Value, error) {
		n, ok := roundFloat(v.Float())
		return checkedInt(to, n, ok)
	}
}

// roundFloat returns the nearest integer, with halves going to the even one.
func roundFloat(f float64) (int64, bool) {
	return int64(math.RoundToEven(f)), f >= -(1<<63) && f < 1<<63
}

func integerConversion(from, to planv1.Kind) unaryFunc {
	switch {
	case to == numeric:
		return func(v value.Value) (value.Value, error) { return value.Numeric(v.Int(), 0), nil }
	case to == float4:
		return func(v value.Value) (value.Value, error) { return value.Float(float64(float32(v.Int()))), nil }
	case to == float8:
		return func(v value.Value) (value.Value, error) { return value.Float(float64(v.Int())), nil }
	case to < from:
		return func(v value.Value) (value.Value, error) { return checkedInt(to, v.Int(), true) }
	}
	return nil
}

func (c *call) convertTime(v value.Value, from, to planv1.Kind) (value.Value, error) {
	switch n := v.Int(); {
	case from == timeOfDay:
		return value.Interval{Micros: n}.Value()
	case from == interval:
		return addToTime(value.Int(0), v.Interval(), 1)
	case !value.Finite(n) && to == timeOfDay:
		return null, nil
	case !value.Finite(n):
		return v, nil
	case from == date && n >= value.EndOfTimestamps:
		return null, value.ErrTimestampRange
	case from == date || to == timestamptz:
		return value.Timestamp(c.widen(n, from, to))
	}
	local := c.zoneOf(from).Local(v.Int())
	days, clock := value.SplitTimestamp(local)
	switch to {
	case date:
		return value.Date(days)
	case timeOfDay:
		return value.Int(clock), nil
	}
	return value.Timestamp(local)
}

// widen converts a date or timestamp for a comparison. The result may be out of range, but keeps its order among valid values.
func (c *call) widen(n int64, from, to planv1.Kind) int64 {
	switch {
	case from == to || !value.Finite(n):
		return n
	case from == date && n >= value.EndOfTimestamps:
		return (value.EndOfTimestamps + 1) * value.Day
	case from == date:
		n *= value.Day
	}
	return c.zoneOf(to).Instant(n)
}

func widenForComparison(c *call) (Func, error) {
	from := c.kind(0)
	return c.on(0, func(v value.Value) (value.Value, error) { return value.Int(c.widen(v.Int(), from, c.result.Kind)), nil })
}

// zoneOf returns the zone in which the values of a kind show their fields.
func (c *call) zoneOf(kind planv1.Kind) *value.Zone {
	if kind == timestamptz {
		return c.Zone
	}
	return value.UTC
}
