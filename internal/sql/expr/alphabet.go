package expr

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

func (a alphabet) lowerRune(r rune) rune {
	if a == asciiAlphabet && r >= utf8.RuneSelf {
		return r
	}
	return unicode.ToLower(r)
}

func (a alphabet) upperRune(r rune) rune {
	if a == asciiAlphabet && r >= utf8.RuneSelf {
		return r
	}
	return unicode.ToUpper(r)
}

func (a alphabet) lower(s string) string {
	switch {
	case isASCII(s):
		return strings.ToLower(s)
	case a == icuAlphabet:
		return cases.Lower(language.Und).String(s)
	}
	return strings.Map(a.lowerRune, s)
}

func (a alphabet) upper(s string) string {
	switch {
	case isASCII(s):
		return strings.ToUpper(s)
	case a == icuAlphabet:
		return cases.Upper(language.Und).String(s)
	}
	return strings.Map(a.upperRune, s)
}

func (a alphabet) isDigit(r rune) bool {
	return (r < utf8.RuneSelf || a == icuAlphabet) && unicode.IsDigit(r)
}

func (a alphabet) isLetter(r rune) bool {
	switch {
	case r < utf8.RuneSelf || a == icuAlphabet:
		return unicode.IsLetter(r)
	case a == asciiAlphabet:
		return false
	}
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic) || a == libcAlphabet && unicode.IsDigit(r)
}

func (a alphabet) isAlphanumeric(r rune) bool { return a.isLetter(r) || a.isDigit(r) }

func (a alphabet) isWord(r rune) bool { return r == '_' || a.isAlphanumeric(r) }

func (a alphabet) isSpace(r rune) bool {
	switch {
	case a == asciiAlphabet && r >= utf8.RuneSelf, a == libcAlphabet && (r == 0x85 || r == 0xa0 || r == 0x2007 || r == 0x202f):
		return false
	case a == icuAlphabet && r >= 0x1c && r <= 0x1f:
		return true
	}
	return unicode.IsSpace(r)
}

func changeCase(change func(alphabet, string) string) builder {
	return func(c *call) (Func, error) {
		a, err := c.alphabet()
		if err != nil {
			return nil, err
		}
		return c.on(0, func(v value.Value) (value.Value, error) { return value.Text(change(a, v.Text())), nil })
	}
}

func initcap(c *call) (Func, error) {
	if c.collation().Provider == "i" { // ICU finds words with dictionaries
		return nil, c.unsupportedAlphabet()
	}
	return changeCase(func(a alphabet, s string) string {
		inWord := false
		return strings.Map(func(r rune) rune {
			continues := inWord
			inWord = a.isAlphanumeric(r)
			if continues {
				return a.lowerRune(r)
			}
			return a.upperRune(r)
		}, s)
	})(c)
}
