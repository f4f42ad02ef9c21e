package expr

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// limited returns a computed text, or an error if it is too large.
func limited(s string) (value.Value, error) {
	if len(s) > value.MaxSize {
		return null, value.ErrTooLarge
	}
	return value.Text(s), nil
}

func onText(f func(string) string) builder {
	return ofOne(func(v value.Value) (value.Value, error) { return value.Text(f(v.Text())), nil })
}

func measure(f func(string) int) builder {
	return ofOne(func(v value.Value) (value.Value, error) { return value.Int(int64(f(v.Text()))), nil })
}

func byteCount(s string) int { return len(s) }
func bitCount(s string) int  { return 8 * len(s) }

func firstCodePoint(s string) int {
	for _, r := range s {
		return int(r)
	}
	return 0
}

func runeCount(s string) int64 { return int64(utf8.RuneCountInString(s)) }

// runeOffset returns the offset of the character n, counted from 0, or the nearer end of the text.
func runeOffset(s string, n int64) int {
	for i := range s {
		if n <= 0 {
			return i
		}
		n--
	}
	return len(s)
}

func byteOffset(s string, n int64) int { return int(min(max(n, 0), int64(len(s)))) }

func join(a, b value.Value) (value.Value, error) { return limited(a.Text() + b.Text()) }

// joinAny casts both sides of || to text.
func joinAny(c *call) (Func, error) {
	for i, e := range c.exprs {
		if kindOf(e) == other { // it may be an array, or have an operator of its own
			return refused(passedOnHint)(c)
		}
		convert, err := c.toText(e.Type)
		if err != nil {
			return nil, err
		}
		if convert != nil {
			c.args[i], _ = c.on(i, convert)
		}
	}
	return c.onBoth(join)
}

func (c *call) checkOutputs() (err error) {
	for _, e := range c.exprs {
		err = cmp.Or(err, c.checkOutput(e.Type))
	}
	return err
}

// concat is also concat_ws, whose first argument is a separator.
func concat(c *call) (Func, error) {
	separated := c.name == "concat_ws"
	return func(row value.Row) (value.Value, error) {
		values, err := c.evaluate(make(value.Row, 0, 8), row)
		if err != nil || separated && values[0].IsNull() {
			return null, err
		}
		out, separator := make([]byte, 0, 128), ""
		for i, v := range values {
			if v.IsNull() || separated && i == 0 || len(out) > value.MaxSize {
				continue
			}
			out = value.AppendText(append(out, separator...), c.Session, c.exprs[i].Type, v)
			if separated {
				separator = values[0].Text()
			}
		}
		return limited(string(out))
	}, c.checkOutputs()
}

// formatText knows %s and %%.
func formatText(c *call) (Func, error) {
	format, err := c.constantText(0, "format")
	if err != nil {
		return nil, err
	}
	marked := strings.NewReplacer("%%", "%", "%s", "\x00", "%", "\xff").Replace(format) // no text has these two bytes
	pieces := strings.Split(marked, "\x00")
	if !utf8.ValidString(marked) || len(pieces) > len(c.args) {
		return nil, unsupported("the format "+value.Quote(format), "use only %% and %s, with an argument for each %s")
	}
	return func(row value.Row) (value.Value, error) {
		values, err := c.evaluate(make(value.Row, 0, 8), row)
		if err != nil || values[0].IsNull() {
			return null, err
		}
		out := make([]byte, 0, 128)
		for i, piece := range pieces {
			if i > 0 && !values[i].IsNull() && len(out) <= value.MaxSize {
				out = value.AppendText(out, c.Session, c.exprs[i].Type, values[i])
			}
			out = append(out, piece...)
		}
		return limited(string(out))
	}, c.checkOutputs()
}

var errNegativeLength = value.Errorf("22011", "negative substring length not allowed")

func substring(c *call) (Func, error) {
	offset := runeOffset
	if c.kind(0) == bytea {
		offset = byteOffset
	}
	return c.onAll(func(v operands) (value.Value, error) {
		s, start := v[0].Text(), v[1].Int()-1
		if v[2].Int() < 0 {
			return null, errNegativeLength
		}
		if !v[2].IsNull() {
			s = s[:offset(s, start+v[2].Int())]
		}
		return value.Text(s[offset(s, start):]), nil
	})
}

func overlay(v operands) (value.Value, error) {
	s, start, length := v[0].Text(), v[2].Int(), v[3].Int()
	if v[3].IsNull() {
		length = runeCount(v[1].Text())
	}
	if start <= 0 {
		return null, errNegativeLength
	}
	if _, err := checkedInt(integer, start+length, true); err != nil {
		return null, err
	}
	return limited(s[:runeOffset(s, start-1)] + v[1].Text() + s[runeOffset(s, start+length-1):])
}

func leftPart(v, count value.Value) (value.Value, error) {
	s, n := v.Text(), count.Int()
	if n < 0 {
		n += runeCount(s)
	}
	return value.Text(s[:runeOffset(s, n)]), nil
}

func rightPart(v, count value.Value) (value.Value, error) {
	s, skipped := v.Text(), -count.Int()
	if count.Int() >= 0 {
		skipped += runeCount(s)
	}
	return value.Text(s[runeOffset(s, skipped):]), nil
}

func position(v, sought value.Value) (value.Value, error) {
	before, _, found := strings.Cut(v.Text(), sought.Text())
	if !found {
		return value.Int(0), nil
	}
	return value.Int(runeCount(before) + 1), nil
}

func startsWith(v, prefix value.Value) (value.Value, error) {
	return value.Bool(strings.HasPrefix(v.Text(), prefix.Text())), nil
}

// orSpace returns an optional argument, whose default is a space.
func orSpace(v value.Value) string {
	if v.IsNull() {
		return " "
	}
	return v.Text()
}

func trimming(trim func(s, characters string) string) builder {
	return ofAll(func(v operands) (value.Value, error) { return value.Text(trim(v[0].Text(), orSpace(v[1]))), nil })
}

func pad(c *call) (Func, error) {
	return c.onAll(func(v operands) (value.Value, error) {
		s, length, fill := v[0].Text(), v[1].Int(), orSpace(v[2])
		missing := length - runeCount(s)
		if missing <= 0 || fill == "" {
			return value.Text(s[:runeOffset(s, length)]), nil
		}
		whole, err := c.repeat(value.Text(fill), value.Int(missing/runeCount(fill)))
		if err != nil {
			return null, err
		}
		rest := fill[:runeOffset(fill, missing%runeCount(fill))]
		if c.name == "lpad" {
			return limited(whole.Text() + rest + s)
		}
		return limited(s + whole.Text() + rest)
	})
}

func repeat(c *call) (Func, error) { return c.onBoth(c.repeat) }

func (c *call) repeat(v, count value.Value) (value.Value, error) {
	if err := c.reserve(int64(len(v.Text())) * count.Int()); err != nil {
		return null, err
	}
	return value.Text(strings.Repeat(v.Text(), int(max(count.Int(), 0)))), nil
}

func replace(c *call) (Func, error) { return c.onAll(c.replace) }

func (c *call) replace(v operands) (value.Value, error) {
	s, from, to := v[0].Text(), v[1].Text(), v[2].Text()
	switch {
	case from == "":
		return v[0], nil
	case len(to) > len(from):
		if err := c.reserve(int64(len(s) + strings.Count(s, from)*(len(to)-len(from)))); err != nil {
			return null, err
		}
	}
	return value.Text(strings.ReplaceAll(s, from, to)), nil
}

func translate(v operands) (value.Value, error) {
	from, to := []rune(v[1].Text()), []rune(v[2].Text())
	return value.Text(strings.Map(func(r rune) rune {
		switch i := slices.Index(from, r); {
		case i < 0:
			return r
		case i < len(to):
			return to[i]
		}
		return -1
	}, v[0].Text())), nil
}

func reverse(s string) string {
	reversed := make([]byte, len(s))
	for s != "" {
		_, size := utf8.DecodeRuneInString(s)
		copy(reversed[len(s)-size:], s[:size])
		s = s[size:]
	}
	return string(reversed)
}

func splitPart(c *call) (Func, error) {
	return c.onAll(func(v operands) (value.Value, error) {
		s, n := v[0].Text(), v[2].Int()
		delimiter := cmp.Or(v[1].Text(), "\x00") // an empty delimiter never matches
		if n == 0 || n < 0 && c.Version < 14 {
			return null, value.Errorf(value.CodeInvalidParameter, "field position must not be %d", n)
		}
		if n < 0 {
			n += int64(strings.Count(s, delimiter)) + 2
		}
		var field string
		for ; n > 0 && s != ""; n-- {
			field, s, _ = strings.Cut(s, delimiter)
		}
		if n != 0 {
			field = ""
		}
		return value.Text(field), nil
	})
}

func chr(c *call) (Func, error) {
	return c.on(0, func(v value.Value) (value.Value, error) {
		r := rune(v.Int())
		switch {
		case r < 0 && c.Version >= 15:
			return null, value.Errorf(value.CodeInvalidParameter, "character number must be positive")
		case r == 0 || !utf8.ValidRune(r):
			return null, value.Errorf(value.CodeLimit, "requested character not valid for encoding: %d", r)
		}
		return value.Text(string(r)), nil
	})
}
