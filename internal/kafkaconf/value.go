package kafkaconf

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Text returns a setter that accepts any value.
func Text(field *string) Setter {
	return func(value string) error { *field = value; return nil }
}

// OneOf returns a setter that accepts any of `values`, ignoring case, and stores the spelling from `values`.
func OneOf(field *string, values ...string) Setter {
	return func(value string) error {
		i := slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, value) })
		if i < 0 {
			return fmt.Errorf("it must be one of %s", strings.Join(values, ", "))
		}
		*field = values[i]
		return nil
	}
}

// Only returns a setter for a property with a single allowed value, which may have several spellings.
func Only(value, why string, same ...string) Setter {
	return func(given string) error {
		if strings.EqualFold(given, value) || slices.Contains(same, given) {
			return nil
		}
		return fmt.Errorf("it can only be %s: %s", value, why)
	}
}

// Milliseconds returns a setter that accepts a duration of at least 1 ms.
func Milliseconds(field *time.Duration) Setter {
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || n < 1 {
			return errors.New("it must be a number of milliseconds, at least 1")
		}
		*field = time.Duration(n) * time.Millisecond
		return nil
	}
}

// Number returns a setter that accepts a number between `least` and `most`. `of` names the unit.
func Number[T int | int32](field *T, of string, least, most T) Setter {
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || T(n) < least || T(n) > most {
			return fmt.Errorf("it must be a number of %s, from %d to %d", of, least, most)
		}
		*field = T(n)
		return nil
	}
}
