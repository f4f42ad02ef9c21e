package relational

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// temporalKinds has the kinds that the formats have for dates and times.
var temporalKinds = [...]rows.Kind{
	planv1.Kind_KIND_DATE: rows.Date, planv1.Kind_KIND_TIME: rows.Time, planv1.Kind_KIND_TIMESTAMP: rows.Timestamp, planv1.Kind_KIND_TIMESTAMPTZ: rows.Instant,
}

func isTemporal(t *planv1.Type) bool {
	return int(t.Kind) < len(temporalKinds) && temporalKinds[t.Kind].Temporal()
}

func (p *fieldParser) parseTime(column *planv1.Column, field rows.Value) (value.Value, error) {
	t, example := column.GetType(), "milliseconds"
	if t.Kind == planv1.Kind_KIND_DATE {
		example = "days"
	}
	switch {
	case column.Unit != "" && (!field.IsText() || textfile.LooksNumeric(string(field.Unquoted()))):
		return p.parseCount(t, catalog.Units[column.Unit], field)
	case field.IsText():
		return p.parseSpelledTime(column.GetName(), t, field)
	case p.changes && t.Kind == planv1.Kind_KIND_DATE: // Debezium has only one unit for dates
		return p.parseCount(t, catalog.Units["days"], field)
	case p.changes:
		return value.Value{}, fmt.Errorf("without a schema, Debezium sends a %s as a number, here %.40s; declare the column with OPTIONS (unit 'microseconds'), "+
			"or with 'milliseconds' if the database keeps at most three digits after the second", value.KindName(t.Kind), field)
	}
	return value.Value{}, fmt.Errorf("a %s must be a string, got %.40s; for a number, declare its unit, as in OPTIONS (unit '%s')", value.KindName(t.Kind), field, example)
}

// parseSpelledTime reads a time as the formats do, or else as PostgreSQL does.
func (p *fieldParser) parseSpelledTime(column string, t *planv1.Type, field rows.Value) (value.Value, error) {
	if !p.formatsFirst {
		if v, err := value.ParseJSON(p.session, t, field); err == nil {
			return v, nil
		}
	}
	if v, err := p.parseISO(t, field); err == nil {
		return v, nil
	}
	text, err := p.converter.Text(field, 0)
	if err != nil {
		return value.Value{}, err
	}
	iso, err := p.dates.ISO(string(bytes.TrimSpace(text)), temporalKinds[t.Kind], p.dates.Watched(column, &p.conventions))
	if err = cmp.Or(p.conventions.DateOrder(column).Conflict(), err); err != nil {
		return value.Value{}, err
	}
	v, err := p.parseISO(t, rows.Quote(iso))
	if err != nil {
		v, err = value.Parse(p.session, t, iso)
	}
	if err != nil && p.dates.DateOrder == "" {
		return value.ParseJSON(p.session, t, field)
	}
	return v, err
}

func (p *fieldParser) parseISO(t *planv1.Type, field rows.Value) (_ value.Value, err error) {
	as := rows.Type{Kind: temporalKinds[t.Kind], Precision: p.digits}
	if as.Kind == rows.Date {
		as.Kind = rows.Timestamp
	}
	if p.scratch, err = p.converter.AppendScalar(p.scratch[:0], field, &as); err != nil {
		return value.Value{}, err
	}
	return value.ParseJSON(p.session, t, p.scratch)
}

// parseTimes reads an array of dates or times, each as a single one would be read.
func (p *fieldParser) parseTimes(column *planv1.Column, list rows.Value) (value.Value, error) {
	t := column.GetType()
	texts, err := value.ParseJSON(p.session, value.ArrayOf(value.TypeOf(planv1.Kind_KIND_TEXT)), list)
	if err != nil {
		return texts, err
	}
	element := &planv1.Column{Name: column.GetName(), Type: value.ElementOf(t)}
	if p.changes && element.Type.Kind == planv1.Kind_KIND_DATE {
		element.Unit = "days"
	}
	return value.MapArray(t, texts, func(v value.Value) (value.Value, error) { return p.parse(element, rows.Quote(v.Text())) })
}

// parseCount reads a number of units since 1970 or midnight. It may have a fraction.
func (p *fieldParser) parseCount(t *planv1.Type, unit time.Duration, field rows.Value) (value.Value, error) {
	as, bits := rows.Temporal{Kind: temporalKinds[t.Kind], Unit: unit}, 64
	if as.Kind == rows.Date {
		bits = 32
	}
	n, err := p.converter.Int(field, bits)
	if err != nil && as.Kind != rows.Date {
		var micros rows.Number
		micros, err = p.converter.Decimal(field, 18, int(math.Round(math.Log10(float64(unit))))-3)
		n, as.Unit = micros.Unscaled(), time.Microsecond
	}
	if as.Unit == time.Nanosecond {
		n, as.Unit = value.FloorDiv(n, 1000), time.Microsecond
	}
	if err == nil {
		p.scratch, err = as.Append(p.scratch[:0], n)
	}
	if err != nil {
		return value.Value{}, err
	}
	v, err := value.ParseJSON(p.session, t, p.scratch)
	if err != nil {
		return v, fmt.Errorf("%.40s gives a time outside the years 1 to 9999; check the column's option unit", field)
	}
	return v, nil
}

// appendCount appends a finite date or time as a whole number of its column's unit.
func appendCount(dst []byte, column *planv1.Column, v value.Value) []byte {
	n, unit := v.Int(), catalog.Units[column.Unit]
	switch column.Type.Kind {
	case planv1.Kind_KIND_DATE:
		return strconv.AppendInt(dst, n-value.UnixEpoch/value.Day, 10)
	case planv1.Kind_KIND_TIMESTAMP, planv1.Kind_KIND_TIMESTAMPTZ:
		n -= value.UnixEpoch
	}
	dst = strconv.AppendInt(dst, value.FloorDiv(n, max(unit.Microseconds(), 1)), 10)
	if unit == time.Nanosecond && n != 0 {
		dst = append(dst, "000"...)
	}
	return dst
}
