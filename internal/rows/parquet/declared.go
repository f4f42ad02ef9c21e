package parquet

import (
	"cmp"
	"iter"
	"slices"

	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

func (n *node) names() (names []string) {
	for _, child := range n.children {
		names = append(names, child.element.Name)
	}
	return names
}

// `parts` yields the nodes directly inside a value, each with its declared type.
func (n *node) parts(t *rows.Type) iter.Seq2[*node, *rows.Type] {
	return func(yield func(*node, *rows.Type) bool) {
		switch {
		case t.Kind == rows.Array && (n.children == nil || n.repeats() && logicalType(n.element) == nil):
			yield(n, t.Elem)
		case t.Kind == rows.Row:
			for _, child := range n.children {
				if i := t.Fields.Find(child.element.Name); i >= 0 && !yield(child, &t.Fields[i].Type) {
					return
				}
			}
		case len(n.children) != 1:
		case t.Kind == rows.Map && len(n.children[0].children) == 2:
			_ = yield(n.children[0].children[0], t.Key) && yield(n.children[0].children[1], t.Elem)
		case t.Kind == rows.Array && len(n.children[0].children) == 1:
			yield(n.children[0].children[0], t.Elem)
		case t.Kind == rows.Array:
			yield(n.children[0], t.Elem)
		}
	}
}

// markText annotates binary columns that are declared as STRING, because Impala and old Hive write text without an annotation.
func markText(n *node, t *rows.Type) {
	if n.children == nil && t.Kind == rows.String && logicalType(n.element) == nil {
		n.element.LogicalType.Value = &format.StringType{}
	}
	for part, t := range n.parts(t) {
		markText(part, t)
	}
}

// keepCounts makes the reader return a duration as a plain count of time units if the column is declared as a number.
func keepCounts(n *node, t *rows.Type) {
	if t.Kind.Numeric() {
		n.unit = 0
	}
	for part, t := range n.parts(t) {
		keepCounts(part, t)
	}
}

// `respell` renames the columns at all levels to match the corresponding declared fields. Any error is a *rows.Mismatch.
func respell(n *node, t *rows.Type) error {
	names, err := t.Fields.Respell(n.names())
	for i, name := range names {
		n.children[i].name = name
	}
	for part, t := range n.parts(t) {
		err = cmp.Or(err, respell(part, t))
	}
	return err
}

// timeFor returns the type to which a time column must be converted to fit `field`, or nil if no conversion is needed.
func timeFor(n *node, field rows.Type) *rows.Type {
	kind, inNanos := rows.Date, false
	switch t := logicalType(n.element).(type) {
	case *format.DateType:
	case *format.TimestampType:
		_, inNanos = t.Unit.Value.(*format.NanoSeconds)
		kind = rows.Timestamp
		if t.IsAdjustedToUTC {
			kind = rows.Instant
		}
	default:
		return nil
	}
	fits := field.Kind == kind || field.OptionalZone && kind == rows.Timestamp
	switch {
	case fits && field.OptionalZone && inNanos: // Python would round the nanoseconds, possibly into the next day
		return &rows.Type{Kind: kind, Precision: field.Precision}
	case fits || !field.Kind.Temporal() || kind == rows.Instant:
		return nil
	}
	field.Precision = 9
	return &field
}

// withTimesOf converts dates and local times whose fields are declared as another kind of time. pandas, for example, writes dates
// as timestamps. A value that does not fit is left unchanged, so that the program rejects it.
func (r *reader) withTimesOf(fields rows.Columns, root *node, members []member) []member {
	for i, m := range members {
		field := slices.IndexFunc(fields, func(c rows.Column) bool { return c.Name == m.name })
		if field < 0 {
			continue
		}
		t := timeFor(root.children[i], fields[field].Type)
		if t == nil {
			continue
		}
		normalize := r.converter.Normalizer(t)
		members[i].value = converted(m.value, func(dst []byte, v rows.Value) ([]byte, error) {
			if out, err := normalize(dst, v); err == nil {
				return out, nil
			}
			return append(dst, v...), nil
		})
	}
	return members
}
