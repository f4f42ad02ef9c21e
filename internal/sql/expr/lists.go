package expr

import (
	"crypto/sha256"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// collectElements computes array_agg.
func collectElements(c *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	var b value.ArrayBuilder
	for _, e := range all {
		for range e.count {
			if err := b.Add(e.parts[0]); err != nil {
				return null, err
			}
		}
	}
	return b.List(c.Type)
}

// collectArrays computes array_agg of arrays, which adds a dimension.
func collectArrays(c *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	var b value.ArrayBuilder
	inner := all[0].parts[0].Dimensions()
	for _, e := range all {
		switch {
		case e.parts[0].IsNull():
			return null, value.Errorf(codeNull, "cannot accumulate null arrays")
		case len(inner) == 0:
			return null, value.Errorf(value.CodeSubscript, "cannot accumulate empty arrays")
		case !slices.Equal(inner, e.parts[0].Dimensions()):
			return null, value.Errorf(value.CodeSubscript, "cannot accumulate arrays of different dimensionality")
		}
		for range e.count {
			if err := b.AddAll(e.parts[0]); err != nil {
				return null, err
			}
		}
	}
	return b.Array(c.Type, slices.Insert(inner, 0, value.Dimension{Lower: 1, Length: countCopies(all)})...)
}

// joinDocuments computes json_agg. The second part is the delimiter before a value that is not NULL.
func joinDocuments(_ *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	joined, err := joinElements(all, func(parts value.Row) (string, string) {
		if parts[0].IsNull() {
			return ", ", "null"
		}
		return parts[1].Text(), parts[0].Text()
	})
	return value.Text("[" + joined + "]"), err
}

// joinMembers computes json_object_agg, which keeps repeated keys.
func joinMembers(_ *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	joined, err := joinElements(all, func(parts value.Row) (string, string) {
		object := parts[0].Text()
		return ", ", object[1 : len(object)-1]
	})
	return value.Text("{ " + joined + " }"), err
}

// tiebreaker returns a short key for the elements that a row gives to several lists (rule Q57). The format is stored.
func tiebreaker(c *call) (Func, error) {
	const kept, hashed = 24, 16
	return func(row value.Row) (value.Value, error) {
		elements, err := c.evaluate(make(value.Row, 0, 8), row)
		key := make([]byte, 0, 128)
		for _, e := range elements {
			key = append(append(key, byte(min(len(e.Text()), 1))), e.Text()...) // FILTER may leave the row out of a list
		}
		if len(key) >= kept+hashed {
			sum := sha256.Sum256(key)
			key = append(key[:kept], sum[:hashed]...)
		}
		return value.Text(string(key)), err
	}, nil
}

// jsonbOrder returns bytes that sort as PostgreSQL sorts a jsonb, if its default collation orders text by bytes. The format is stored.
func jsonbOrder(s string) string {
	if s == "[]" { // at the top, it precedes all scalars
		return ""
	}
	return string(appendJSONBOrder(nil, value.JSONB(s)))
}

var jsonbTypeOrder = []string{"null", "string", "number", "boolean", "array", "object"}

func appendJSONBOrder(dst []byte, j value.JSONB) []byte {
	dst = append(dst, byte(slices.Index(jsonbTypeOrder, jsonType(j))))
	switch {
	case j.IsNumber():
		number, _ := value.ParseNumeric(string(j)) // it was printed from a numeric
		return value.AppendKey(dst, nil, number)
	case !isContainer(j):
		return value.AppendKey(dst, nil, value.Text(j.Unquoted()))
	}
	dst = value.AppendKey(dst, nil, value.Int(memberCount(j)))
	for key, member := range j.Members {
		if key != "" {
			dst = appendJSONBOrder(dst, key)
		}
		dst = appendJSONBOrder(dst, member)
	}
	return dst
}
