// Package jsonschema validates rows against a JSON Schema.
package jsonschema

import (
	"bytes"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/holdfast-io/holdfast/internal/rows"
)

const root = "registry:///registered-schema"

// `references` loads referenced schemas from memory. It replaces the library's loader, which reads files.
type references []rows.NamedSchema

// Load returns the reference whose name is the longest suffix of the URL. The start of the URL comes from the schema's $id.
func (refs references) Load(location string) (any, error) {
	var best rows.NamedSchema
	if plain, err := url.PathUnescape(location); err == nil {
		location = plain
	}
	for _, r := range refs {
		if strings.HasSuffix("/"+location, "/"+strings.TrimLeft(r.Name, "./")) && len(r.Name) > len(best.Name) {
			best = r
		}
	}
	if best.Name == "" {
		return nil, errors.New("the schema has no such reference in the registry")
	}
	return jsonschema.UnmarshalJSON(strings.NewReader(best.Text))
}

func compile(s rows.SchemaText) (*jsonschema.Schema, error) {
	compiler := jsonschema.NewCompiler()
	compiler.DefaultDraft(jsonschema.Draft7)
	compiler.UseLoader(append(references{{Name: root, Text: s.Text}}, s.References...))
	return compiler.Compile(root)
}

// Encoder returns a function that validates a row and copies the row.
func Encoder(s rows.SchemaText, c *rows.Converter) (rows.Transcoder, error) {
	schema, err := compile(s)
	if err != nil {
		return nil, err
	}
	return func(dst, row []byte) ([]byte, error) {
		if err := c.Check(row); err != nil {
			return dst, err
		}
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(row))
		if err != nil {
			return dst, rows.Reject("the text is not valid JSON")
		}
		if invalid, ok := errors.AsType[*jsonschema.ValidationError](schema.Validate(value)); ok {
			return dst, explain(invalid)
		}
		return rows.AppendUnmarked(dst, row), nil
	}, nil
}

// `explain` returns an error that names the first failing keyword. The library's own messages quote values, and come in any order.
func explain(e *jsonschema.ValidationError) error {
	keyword := strings.Join(e.ErrorKind.KeywordPath(), "/")
	if len(e.Causes) > 0 && keyword != "anyOf" && keyword != "oneOf" {
		causes := make([]error, len(e.Causes))
		for i, cause := range e.Causes {
			causes[i] = explain(cause)
		}
		return slices.MinFunc(causes, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	}
	path := func(last ...string) string { return strings.Join(slices.Concat(e.InstanceLocation, last), ".") }
	switch k := e.ErrorKind.(type) {
	case *kind.AdditionalProperties:
		return &rows.Mismatch{Column: path(slices.Min(k.Properties)), Reason: "the JSON Schema has no such property; add it"}
	case *kind.Required:
		return rows.InColumn(path(k.Missing[0]), rows.ErrNull)
	case *kind.Type:
		return &rows.Rejection{Column: path(), Reason: "expected " + strings.Join(k.Want, " or ") + ", got " + k.Got}
	}
	return &rows.Rejection{Column: path(), Reason: strings.TrimSpace("the value violates the JSON Schema's rule " + keyword)}
}
