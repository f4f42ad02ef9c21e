// Package settings fills tagged structs from the properties of a connector or format, and describes those properties for the
// reference pages.
//
//	type Settings struct {
//		Table string        `key:"table-name" required:"true" doc:"The table to write."`
//		Mode  string        `key:"mode" default:"append" choices:"append,upsert" doc:"How rows are written."`
//		Wait  time.Duration `key:"wait" default:"5 s" min:"1 ms" max:"1 h" doc:"How long to wait."`
//	}
//
// A field is a string, bool, int, int64, []string (separated by commas or semicolons), time.Duration, flinkunits.Size or
// *time.Location. A field may also have any type whose pointer implements encoding.TextUnmarshaler. The fields of embedded structs
// are included. Errors never quote a free-form string, which may be a secret.
package settings

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/spelling"
)

// Key describes one property.
type Key struct {
	Name, Type, Default, Doc string
	Min, Max                 string
	Required                 bool
	Choices                  []string

	field reflect.Value
}

// Fill sets the fields of the targets, which are pointers to structs, from the properties and the defaults.
// Targets may share a key. A property that no target has is an error.
func Fill(properties map[string]string, targets ...any) error {
	var names []string
	for _, k := range Describe(targets...) {
		names = append(names, k.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if slices.Contains(names, name) {
			continue
		}
		hint := spelling.Suggest(name, names)
		if hint == "" {
			hint = "; the properties are " + strings.Join(names, ", ")
		}
		return fmt.Errorf("unknown property %.100q%s", name, hint)
	}
	return Pick(properties, targets...)
}

// Pick works like Fill, but ignores properties that no target has.
func Pick(properties map[string]string, targets ...any) error {
	for _, target := range targets {
		for _, k := range keysOf(reflect.ValueOf(target).Elem()) {
			text, given := properties[k.Name]
			if !given {
				text = k.Default
			}
			if text == "" && k.Required {
				return fmt.Errorf("property %s is required", k.Name)
			}
			if text == "" && !given {
				continue
			}
			if err := k.set(text); err != nil {
				return fmt.Errorf("property %s: %w", k.Name, err)
			}
		}
	}
	return nil
}

// Describe returns the keys of the targets in field order. Each key appears only once.
func Describe(targets ...any) []Key {
	var keys []Key
	for _, target := range targets {
		for _, k := range keysOf(reflect.Indirect(reflect.ValueOf(target))) {
			if !slices.ContainsFunc(keys, func(seen Key) bool { return seen.Name == k.Name }) {
				keys = append(keys, k)
			}
		}
	}
	return keys
}

func keysOf(v reflect.Value) []Key {
	var keys []Key
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if name := f.Tag.Get("key"); name != "" {
			keys = append(keys, Key{
				Name: name, Type: typeName(f.Type), Default: f.Tag.Get("default"), Doc: f.Tag.Get("doc"),
				Min: f.Tag.Get("min"), Max: f.Tag.Get("max"),
				Required: f.Tag.Get("required") == "true", Choices: list(f.Tag.Get("choices")), field: v.Field(i),
			})
		} else if f.Anonymous && f.Type.Kind() == reflect.Struct {
			keys = append(keys, keysOf(v.Field(i))...)
		}
	}
	return keys
}

// Table returns the keys of the targets as a Markdown table.
func Table(targets ...any) string {
	var b strings.Builder
	b.WriteString("| property | type | default | meaning |\n| --- | --- | --- | --- |\n")
	for _, k := range Describe(targets...) {
		kind, preset := k.Type, ""
		if len(k.Choices) > 0 {
			kind = "`" + strings.Join(k.Choices, "`, `") + "`"
		}
		if k.Min != "" {
			kind += ", at least " + k.Min
		}
		if k.Max != "" {
			kind += ", at most " + k.Max
		}
		if k.Required {
			preset = "required"
		} else if k.Default != "" {
			preset = "`" + k.Default + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", k.Name, kind, preset, strings.ReplaceAll(k.Doc, "|", `\|`))
	}
	return b.String()
}
