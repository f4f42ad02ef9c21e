package settings

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
)

func typeName(t reflect.Type) string {
	switch reflect.Zero(t).Interface().(type) {
	case bool:
		return "boolean"
	case int, int64:
		return "integer"
	case []string:
		return "list"
	case time.Duration:
		return "duration"
	case flinkunits.Size:
		return "size"
	case *time.Location:
		return "time zone"
	}
	return "text"
}

func (k Key) set(text string) (err error) {
	if len(k.Choices) > 0 {
		if text, err = choose(text, k.Choices...); err != nil {
			return err
		}
	}
	switch field := k.field.Addr().Interface().(type) {
	case *int, *int64, *time.Duration, *flinkunits.Size:
		return k.setNumber(text)
	case *bool:
		*field, err = flinkunits.ParseBool(text)
	case *[]string:
		*field = list(text)
	case **time.Location:
		*field, err = zone(strings.TrimSpace(text))
	case encoding.TextUnmarshaler:
		return field.UnmarshalText([]byte(text))
	default:
		k.field.SetString(text)
	}
	return err
}

func choose(text string, choices ...string) (string, error) {
	i := slices.IndexFunc(choices, func(c string) bool { return strings.EqualFold(c, strings.TrimSpace(text)) })
	if i < 0 {
		return "", fmt.Errorf("must be one of %s, got %.100q", strings.Join(choices, ", "), text)
	}
	return choices[i], nil
}

func (k Key) setNumber(text string) error {
	n, err := k.number(text)
	if err != nil {
		return err
	}
	if least, err := k.number(k.Min); err == nil && n < least {
		return fmt.Errorf("must be at least %s, got %s", k.Min, text)
	}
	if most, err := k.number(k.Max); err == nil && n > most {
		return fmt.Errorf("must be at most %s, got %s", k.Max, text)
	}
	k.field.Set(reflect.ValueOf(n).Convert(k.field.Type()))
	return nil
}

func (k Key) number(text string) (int64, error) {
	switch k.field.Interface().(type) {
	case time.Duration:
		d, err := flinkunits.ParseDuration(text)
		return int64(d), err
	case flinkunits.Size:
		size, err := flinkunits.ParseSize(text)
		return int64(size), err
	}
	return flinkunits.ParseInt(text, k.field.Type().Bits())
}

func list(text string) []string {
	var items []string
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ';' }) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// `zone` parses a zone's name or a fixed offset. It refuses the machine's own zone, which differs between nodes.
func zone(name string) (*time.Location, error) {
	if name == "" {
		return nil, nil
	}
	if t, err := time.Parse("Z07:00", strings.TrimPrefix(strings.TrimPrefix(name, "GMT"), "UTC")); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset), nil
	}
	z, err := time.LoadLocation(name)
	if err != nil || name == "Local" || strings.HasSuffix(name, "localtime") {
		return nil, fmt.Errorf("must be a time zone such as UTC, Europe/Berlin or +05:30, got %.100q", name)
	}
	return z, nil
}
