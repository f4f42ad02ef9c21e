package avro

import (
	"encoding/json"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// ParseWriters parses a writer's schema leniently. Registries accept invalid defaults, which no reader needs, and Avro says to
// ignore an invalid logical type.
func ParseWriters(s rows.SchemaText) (*Schema, error) {
	schema, err := Parse(s)
	if err == nil {
		return schema, nil
	}
	s.Text, s.References = lenient(s.Text), slices.Clone(s.References)
	for i := range s.References {
		s.References[i].Text = lenient(s.References[i].Text)
	}
	if schema, again := Parse(s); again == nil {
		return schema, nil
	}
	return nil, err
}

// `lenient` returns the schema with its defaults and invalid decimals removed. Text that is not JSON is returned unchanged.
func lenient(text string) string {
	var schema any
	if json.NewDecoder(strings.NewReader(text)).Decode(&schema) != nil {
		return text
	}
	strip(schema)
	stripped, _ := json.Marshal(schema) // it came from JSON
	return string(stripped)
}

func strip(schema any) {
	switch s := schema.(type) {
	case []any:
		for _, inner := range s {
			strip(inner)
		}
	case map[string]any:
		delete(s, "default")
		precision, _ := s["precision"].(float64)
		scale, _ := s["scale"].(float64)
		size, isFixed := s["size"].(float64)
		exceedsSize := isFixed && precision > math.Floor((8*size-1)*math.Log10(2))
		if s["logicalType"] == "decimal" && (precision < 1 || scale < 0 || scale > precision || exceedsSize) {
			delete(s, "logicalType")
		}
		for _, key := range []string{"type", "fields", "items", "values"} {
			strip(s[key])
		}
	}
}
