package expr

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// patternUse says how much of a match a function looks at. The more that is, the fewer patterns mean the same in Go.
type patternUse struct{ extent, groups, repeated bool }

// pattern compiles the second argument of a call.
func (c *call) pattern(ignoreCase bool, use patternUse) (*regexp.Regexp, error) {
	source, err := c.constantText(1, "pattern")
	if err != nil {
		return nil, err
	}
	a, err := c.alphabet()
	r := patternReader{rest: source, alphabet: a, ignoreCase: ignoreCase}
	whole := r.read()
	reject := func(problem, hint string) (*regexp.Regexp, error) {
		return nil, unsupported(problem+" in the regular expression "+value.Quote(source), hint)
	}
	switch least, _ := length([]atom{whole}); {
	case r.problem != "":
		return reject(r.problem, `use characters, . [...] \d \s \w ^ $ | (...) (?:...) * + ? and {m,n}`)
	case err != nil && (r.usesAlphabet || r.ignoreCase):
		return nil, err
	case use.extent && r.lazy:
		return reject("a non-greedy quantifier", "exclude the character that ends the part, as in [^,]*")
	case use.repeated && least == 0:
		return reject("a repeated search for a match that may be empty", "write + instead of *")
	case use.groups && hasCaptures([]atom{whole}) && !capturesAlike(whole):
		return reject("capturing beside repeated groups or ambiguous alternatives", "repeat only single characters and [...], or match in two steps")
	}
	var translated strings.Builder
	whole.translate(&translated)
	compiled, err := regexp.Compile("(?s)" + translated.String())
	if err != nil {
		return reject("this much repetition or nesting", "use smaller bounds")
	}
	if use.extent {
		compiled.Longest()
	}
	return compiled, nil
}

// flags reads the argument i if the call has a text there. It may have the `allowed` letters.
func (c *call) flags(i int, allowed string) (ignoreCase, global bool, err error) {
	if i >= len(c.args) || !isString(c.kind(i)) {
		return strings.HasSuffix(c.name, "*"), false, nil
	}
	flags, err := c.constantText(i, "list of flags")
	if strings.Trim(flags, allowed) != "" {
		err = unsupported(c.name+" with the flags "+value.Quote(flags), "use only the letters "+allowed)
	}
	return strings.LastIndex(flags, "i") > strings.LastIndex(flags, "c"), strings.Contains(flags, "g"), err
}

// matching returns a function of a text, a pattern and optional flags.
func matching(use patternUse, f func(re *regexp.Regexp, s string, last value.Value) value.Value) builder {
	return func(c *call) (Func, error) {
		ignoreCase, _, flagsErr := c.flags(2, "ci")
		re, patternErr := c.pattern(ignoreCase, use)
		if err := cmp.Or(flagsErr, patternErr); err != nil {
			return nil, err
		}
		c.args = []Func{c.args[0], c.args[len(c.args)-1]}
		first := newSearcher(re)
		return c.onBoth(func(v, last value.Value) (value.Value, error) { return f(re, first.skip(v.Text()), last), nil })
	}
}

var (
	regexpTest = matching(patternUse{}, func(re *regexp.Regexp, s string, _ value.Value) value.Value {
		return value.Bool(re.MatchString(s))
	})
	regexpMatch = matching(patternUse{extent: true, groups: true}, func(re *regexp.Regexp, s string, index value.Value) value.Value {
		return captured(re, s, int(index.Int()))
	})
	regexpSubstring = matching(patternUse{extent: true, groups: true}, func(re *regexp.Regexp, s string, _ value.Value) value.Value {
		return captured(re, s, 1)
	})
	regexpSubstr = matching(patternUse{extent: true}, func(re *regexp.Regexp, s string, _ value.Value) value.Value {
		return group(s, re.FindStringIndex(s), 0)
	})
	regexpCount = matching(patternUse{extent: true, repeated: true}, func(re *regexp.Regexp, s string, _ value.Value) value.Value {
		var count int64
		re.ReplaceAllStringFunc(s, func(string) string {
			count++
			return ""
		})
		return value.Int(count)
	})
)

// listing returns a function of a text, a pattern and optional flags, whose result is a text[].
func listing(use patternUse, f func(c *call, re *regexp.Regexp, s string) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		ignoreCase, _, flagsErr := c.flags(2, "ci")
		re, patternErr := c.pattern(ignoreCase, use)
		if err := cmp.Or(flagsErr, patternErr); err != nil {
			return nil, err
		}
		return c.on(0, func(v value.Value) (value.Value, error) { return f(c, re, v.Text()) })
	}
}

var regexpGroups = listing(patternUse{extent: true, groups: true}, func(c *call, re *regexp.Regexp, s string) (value.Value, error) {
	return c.groupList(re, s, re.FindStringSubmatchIndex(s))
})

// groupList returns the groups of a match as an array, or NULL if there is no match.
func (c *call) groupList(re *regexp.Regexp, s string, match []int) (_ value.Value, err error) {
	var b value.ArrayBuilder
	for n := min(re.NumSubexp(), 1); n <= re.NumSubexp() && err == nil; n++ {
		err = b.Add(group(s, match, n))
	}
	if match == nil || err != nil {
		return null, err
	}
	return b.List(c.result)
}

var regexpSplit = listing(patternUse{extent: true, repeated: true}, func(c *call, re *regexp.Regexp, s string) (value.Value, error) {
	const cut = "\x00" // no text has this byte
	return c.split(re.ReplaceAllLiteralString(s, cut), cut, null)
})

// captured returns the group n of the first match. Without groups, the whole match counts as the first one.
func captured(re *regexp.Regexp, s string, n int) value.Value {
	if n < 1 {
		return null
	}
	if re.NumSubexp() == 0 {
		n--
	}
	return group(s, re.FindStringSubmatchIndex(s), n)
}

func group(s string, match []int, n int) value.Value {
	if n >= len(match)/2 || match[2*n] < 0 {
		return null
	}
	return value.Text(s[match[2*n]:match[2*n+1]])
}

var groupReference = regexp.MustCompile(`\\[1-9]`)

func regexpReplace(c *call) (Func, error) {
	ignoreCase, global, flagsErr := c.flags(3, "cgi")
	replacement, constant := collatedConstant(c.exprs[2])
	use := patternUse{extent: true, groups: !constant || groupReference.MatchString(replacement.Text()), repeated: global}
	re, patternErr := c.pattern(ignoreCase, use)
	if err := cmp.Or(flagsErr, patternErr); err != nil {
		return nil, err
	}
	wanted, tooMany := 1, value.MaxSize/(16*(re.NumSubexp()+2)) // the list of matches takes memory too
	if global {
		wanted = tooMany
	}
	return c.onAll(func(v operands) (value.Value, error) {
		s := v[0].Text()
		matches := re.FindAllStringSubmatchIndex(s, wanted)
		if len(matches) == tooMany {
			return null, value.Errorf(value.CodeLimit, "regexp_replace has reached Holdfast's limit of %d matches in one text", tooMany)
		}
		var out []byte
		copied := 0
		for _, match := range matches {
			out = appendReplacement(append(out, s[copied:match[0]]...), v[2].Text(), s, match)
			copied = match[1]
		}
		return limited(string(out) + s[copied:])
	})
}

// appendReplacement expands \1 to \9, \& and \\. It stops once the result is too large.
func appendReplacement(out []byte, replacement, s string, match []int) []byte {
	const references = "&123456789"
	for i := 0; i < len(replacement) && len(out) <= value.MaxSize; i++ {
		piece := replacement[i : i+1]
		if piece == `\` && i+1 < len(replacement) {
			if n := strings.IndexByte(references, replacement[i+1]); n >= 0 {
				piece = group(s, match, n).Text()
				i++
			} else if replacement[i+1] == '\\' {
				i++
			}
		}
		out = append(out, piece...)
	}
	return out
}
