package config

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
)

// parse converts text in the key's syntax to a value of the field's type, and checks the value against the key's bounds.
func (k *Key) parse(text string) (reflect.Value, error) {
	v, err := k.read(text)
	if err != nil {
		return v, err
	}
	if d, ok := v.Interface().(time.Duration); ok && d%time.Millisecond != 0 {
		return v, fmt.Errorf("%s is not in whole milliseconds", text)
	}
	return v, k.checkBounds(v)
}

func (k *Key) read(text string) (reflect.Value, error) {
	t := reflect.TypeFor[Config]().FieldByIndex(k.index).Type
	v := reflect.New(t).Elem()
	var err error
	switch k.Type {
	case "text":
		text, err = k.word(text)
		v.SetString(text)
	case "bool":
		var b bool
		b, err = flinkunits.ParseBool(text)
		v.SetBool(b)
	case "number":
		var n uint64
		if k.zeroWord != "" && strings.EqualFold(strings.TrimSpace(text), k.zeroWord) {
			break
		}
		if n, err = flinkunits.ParseUint(text, t.Bits()); err != nil && k.zeroWord != "" {
			err = fmt.Errorf("%q is neither a whole number nor %s", text, k.zeroWord)
		} else if n == 0 && k.zeroWord != "" {
			err = fmt.Errorf("0 is below the minimum, %s", k.Min)
		}
		v.SetUint(n)
	case "decimal":
		var f float64
		f, err = strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
			err = fmt.Errorf("%q is not a number", text)
		}
		v.SetFloat(f)
	case "duration":
		var d time.Duration
		d, err = flinkunits.ParseDuration(text)
		v.SetInt(int64(d))
	case "size":
		var s flinkunits.Size
		s, err = flinkunits.ParseSize(text)
		v.SetUint(uint64(s))
	}
	return v, err
}

// parseFlag is like parse, but also accepts Go's durations (1m30s, 1.5s) and Go's spellings of true and false.
func (k *Key) parseFlag(text string) (reflect.Value, error) {
	v, err := k.parse(text)
	if err == nil {
		return v, nil
	}
	switch k.Type {
	case "duration":
		if d, goErr := time.ParseDuration(text); goErr == nil && d >= 0 {
			return k.parse(flinkunits.FormatDuration(d))
		}
	case "bool", "text":
		if b, goErr := strconv.ParseBool(text); goErr == nil && (k.Type == "bool" || k.syntax == "join") {
			return k.parse(strconv.FormatBool(b))
		}
	}
	return v, err
}

// `word` returns the word in Values that the text spells.
func (k *Key) word(text string) (string, error) {
	if k.syntax == "directory" {
		return text, checkDirectory(text)
	}
	if k.syntax == "join" {
		return readJoin(text)
	}
	if k.Values == nil {
		return text, nil
	}
	trimmed := strings.TrimSpace(text)
	if word, ok := flinkKeys().Values[trimmed]; ok {
		trimmed = word
	}
	var names []string
	for _, w := range k.Values {
		for _, s := range append([]string{w.Name}, w.Aliases...) {
			if strings.EqualFold(s, trimmed) {
				return w.Name, nil
			}
		}
		names = append(names, w.Name)
	}
	if k.Instead != "" {
		return "", fmt.Errorf("%q is not supported: %s", text, k.Instead)
	}
	if k.Open == "" {
		return "", fmt.Errorf("%q is unknown; use %s", text, either(names))
	}
	if !openRE.MatchString(trimmed) {
		return "", fmt.Errorf("%q is unknown; use %s: a letter and up to 31 letters, digits, - and _, all of them lower case", text, either(append(names, k.Open)))
	}
	return trimmed, nil
}

// readJoin reads true, false or a list of addresses.
func readJoin(text string) (string, error) {
	if b, err := flinkunits.ParseBool(text); err == nil {
		return strconv.FormatBool(b), nil
	}
	var out []string
	for address := range strings.SplitSeq(text, ",") {
		address = strings.TrimSpace(address)
		if host, problem := splitAddress(address); problem != "" || host == "" {
			return text, fmt.Errorf("%q is neither true, false nor a list of host:port", text)
		}
		out = append(out, address)
	}
	return strings.Join(out, ","), nil
}

// openRE matches the names that a key with an `open` tag accepts. These are the names of backend factories (stateserver/backend).
var openRE = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

// directorySchemes lists the allowed schemes of directories. s3a and s3p are the names that Flink's plugins use for s3.
var directorySchemes = []string{"file", "s3", "s3a", "s3p", "hdfs"}

// checkDirectory checks the scheme of a directory's URL. The nodes validate the rest, because only a node knows which directories
// it allows.
func checkDirectory(text string) error {
	scheme, rest, ok := strings.Cut(text, ":")
	switch scheme = strings.ToLower(scheme); {
	case strings.HasPrefix(text, "/"):
		return fmt.Errorf("%q has no scheme; a mount that every node has at the same path is written file://%s", text, text)
	case !ok || !slices.Contains(directorySchemes, scheme) || !strings.HasPrefix(rest, "/"):
		return fmt.Errorf("%q is not a directory URL; write it like file:///path, s3://bucket/path or hdfs://host:port/path", text)
	}
	return nil
}

func either(words []string) string {
	if len(words) == 1 {
		return words[0]
	}
	return strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
}

// boundsError reports a value that is outside the bounds of its key.
type boundsError struct {
	message string
	// `bound` is the nearest allowed value. It is set only for keys that replace an out-of-range value instead of failing.
	bound reflect.Value
	above bool
}

// Error implements error.
func (e *boundsError) Error() string { return e.message }

func (k *Key) checkBounds(v reflect.Value) error {
	if (k.zero || k.zeroWord != "") && v.IsZero() {
		return nil
	}
	if k.Min != "" && less(v, k.bound(k.Min)) {
		return &boundsError{message: fmt.Sprintf("%s is below the minimum, %s", k.format(v), k.Min), bound: k.bound(k.Min)}
	}
	if k.Max != "" && less(k.bound(k.Max), v) {
		why := ""
		if k.why != "" {
			why = ": " + k.why
		}
		return &boundsError{message: fmt.Sprintf("%s is above the maximum, %s%s", k.format(v), k.Max, why), bound: k.bound(k.Max), above: true}
	}
	return nil
}

// `bound` parses a min or max tag. A test checks that all such tags are valid.
func (k *Key) bound(text string) reflect.Value {
	v, _ := k.read(text)
	return v
}

func less(a, b reflect.Value) bool {
	switch {
	case a.CanInt():
		return a.Int() < b.Int()
	case a.CanUint():
		return a.Uint() < b.Uint()
	}
	return a.Float() < b.Float()
}

// `format` returns the text that `parse` converts back to v.
func (k *Key) format(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case time.Duration:
		return flinkunits.FormatDuration(x)
	case float64:
		return strconv.FormatFloat(x, 'g', -1, 64)
	}
	if k.zeroWord != "" && v.IsZero() {
		return k.zeroWord
	}
	return fmt.Sprint(v.Interface())
}
