package expr

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

var errTrailingEscape = value.Errorf("22025", "LIKE pattern must not end with escape character")

func like(c *call) (Func, error) {
	if pattern, ok := collatedConstant(c.exprs[1]); ok {
		literal := strings.Trim(pattern.Text(), "%")
		if pattern.Text() == "%"+literal+"%" && !strings.ContainsAny(literal, `%_\`) {
			return c.on(0, func(v value.Value) (value.Value, error) { return value.Bool(strings.Contains(v.Text(), literal)), nil })
		}
	}
	return c.onBoth(func(v, pattern value.Value) (value.Value, error) {
		matches, err := matchLike(v.Text(), pattern.Text())
		return value.Bool(matches), err
	})
}

func ilike(c *call) (Func, error) {
	a, err := c.alphabet()
	if err != nil {
		return nil, err
	}
	return c.onBoth(func(v, pattern value.Value) (value.Value, error) {
		matches, err := matchLike(a.lower(v.Text()), a.lower(pattern.Text()))
		return value.Bool(matches), err
	})
}

// matchLike goes back only to the latest %, so its time is at most the product of the lengths. As in PostgreSQL, a trailing escape is an
// error only if the match reaches it.
func matchLike(s, pattern string) (bool, error) {
	var retryText, retryPattern string
	for s != "" {
		switch {
		case pattern == `\`:
			return false, errTrailingEscape
		case pattern == "%":
			return true, nil
		case strings.HasPrefix(pattern, "%"):
			pattern = pattern[1:]
			retryText, retryPattern = s, pattern
		case strings.HasPrefix(pattern, "_"):
			s, pattern = s[runeOffset(s, 1):], pattern[1:]
		case pattern != "" && strings.TrimPrefix(pattern, `\`)[0] == s[0]:
			s, pattern = s[1:], strings.TrimPrefix(pattern, `\`)[1:]
		case retryText == "":
			return false, nil
		default:
			retryText = retryText[runeOffset(retryText, 1):]
			if first := retryPattern[0]; first != '_' && first != '\\' {
				next := strings.IndexByte(retryText, first)
				if next < 0 {
					return false, nil
				}
				retryText = retryText[next:]
			}
			s, pattern = retryText, retryPattern
		}
	}
	if strings.TrimLeft(pattern, "%") == `\` && strings.TrimLeft(retryPattern, "%_") == `\` {
		return false, errTrailingEscape
	}
	return strings.TrimLeft(pattern, "%") == "", nil
}

// likeEscape rewrites a pattern so that its escape character is the backslash.
func likeEscape(pattern, escape value.Value) (value.Value, error) {
	switch {
	case runeCount(escape.Text()) > 1:
		return null, value.Errorf("22025", "invalid escape string: it must be empty or one character")
	case escape.Text() == `\`:
		return pattern, nil
	}
	var out strings.Builder
	escaped := false
	for _, r := range pattern.Text() {
		switch {
		case escaped:
			escaped = false
		case string(r) == escape.Text():
			r, escaped = '\\', true
		case r == '\\':
			out.WriteRune(r)
		}
		out.WriteRune(r)
	}
	return limited(out.String())
}
