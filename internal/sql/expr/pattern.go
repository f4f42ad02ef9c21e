package expr

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// atom is a part of a regular expression, with its quantifier. It is a set of characters, an anchor or a group.
type atom struct {
	set      string // in Go's syntax
	literal  string // the characters of the set, if it was written as one character
	anchor   string
	branches [][]atom
	captures bool
	min, max int
}

const (
	// maxBound is PostgreSQL's limit for the n of {n}.
	maxBound  = 255
	unbounded = maxBound + 1
	// maxPattern limits the bytes of a regular expression.
	maxPattern = 4096
)

// patternReader reads those regular expressions of PostgreSQL that Go can express.
type patternReader struct {
	rest       string
	alphabet   alphabet
	ignoreCase bool
	// usesAlphabet is set by classes of characters, and lazy by a non-greedy quantifier.
	usesAlphabet, lazy bool
	// problem names the first construct that is not supported.
	problem string
}

func (r *patternReader) skip(prefix string) (found bool) {
	r.rest, found = strings.CutPrefix(r.rest, prefix)
	return found
}

func (r *patternReader) fail(problem string) {
	r.problem, r.rest = cmp.Or(r.problem, problem), ""
}

func (r *patternReader) read() atom {
	if len(r.rest) > maxPattern {
		r.fail(fmt.Sprintf("a length above %d bytes", maxPattern))
	}
	r.ignoreCase = r.skip("(?i)") || r.ignoreCase
	whole := atom{branches: r.readBranches(), min: 1, max: 1}
	if r.rest != "" {
		r.fail("an unbalanced parenthesis")
	}
	return whole
}

func (r *patternReader) readBranches() (branches [][]atom) {
	var branch []atom
	for r.rest != "" && r.rest[0] != ')' {
		if r.skip("|") {
			branches, branch = append(branches, branch), nil
			continue
		}
		a := r.readAtom()
		a.min, a.max = 1, 1
		if a.anchor == "" {
			r.readQuantifier(&a)
		}
		branch = append(branch, a)
	}
	return append(branches, branch)
}

func (r *patternReader) readAtom() atom {
	switch {
	case r.skip("^") || r.skip(`\A`):
		return atom{anchor: "^"}
	case r.skip("$") || r.skip(`\Z`):
		return atom{anchor: "$"}
	case r.skip("."):
		return atom{set: "."}
	case r.skip("["):
		return atom{set: r.readBracket()}
	case r.skip("("):
		group := atom{captures: !r.skip("?:")}
		if r.skip("?") {
			r.fail("a lookahead, a lookbehind or an embedded option")
		}
		group.branches = r.readBranches()
		if !r.skip(")") {
			r.fail("an unbalanced parenthesis")
		}
		return group
	case strings.ContainsAny(r.rest[:1], "*+?{"):
		r.fail("a misplaced or invalid quantifier")
	}
	if class := r.readShorthand(); class != "" {
		return atom{set: "[" + class + "]"}
	}
	c := r.readCharacter()
	lower, upper := c, c
	if r.ignoreCase {
		lower, upper = r.alphabet.lowerRune(c), r.alphabet.upperRune(c)
	}
	return atom{set: "[" + span(lower, lower) + span(upper, upper) + "]", literal: string(lower) + string(upper)}
}

var bounds = regexp.MustCompile(`^\{(\d+)(,?)(\d*)\}`)

func (r *patternReader) readQuantifier(a *atom) {
	switch match := bounds.FindStringSubmatch(r.rest); {
	case r.skip("*"):
		a.min, a.max = 0, unbounded
	case r.skip("+"):
		a.max = unbounded
	case r.skip("?"):
		a.min = 0
	case match == nil:
		return
	default:
		r.skip(match[0])
		a.min, _ = strconv.Atoi(match[1])
		a.max, _ = strconv.Atoi(cmp.Or(match[3], match[1]))
		if a.max > maxBound || a.max < a.min {
			r.fail("an invalid bound")
		}
		if match[2] == "," && match[3] == "" {
			a.max = unbounded
		}
	}
	r.lazy = r.skip("?") || r.lazy
}

func (r *patternReader) readCharacter() rune {
	escaped := r.skip(`\`)
	c, size := utf8.DecodeRuneInString(r.rest)
	r.rest = r.rest[size:]
	switch control := strings.IndexRune("fnrtv", c); {
	case size == 0:
		r.fail("an unfinished escape or bracket")
	case escaped && control >= 0:
		return rune("\f\n\r\t\v"[control])
	case escaped && (c >= utf8.RuneSelf || asciiAlphabet.isAlphanumeric(c)):
		r.fail(`the escape \` + string(c))
	}
	return c
}

func (r *patternReader) readBracket() string {
	set := "["
	if r.skip("^") {
		set += "^"
	}
	for first := true; r.problem == "" && (first || !r.skip("]")); first = false {
		if !first && r.atRange() {
			r.fail("an invalid range")
		}
		set += r.readBracketItem()
	}
	return set + "]"
}

func (r *patternReader) atRange() bool {
	return strings.HasPrefix(r.rest, "-") && !strings.HasPrefix(r.rest, "-]")
}

var bracketClass = regexp.MustCompile(`^\[[:.=](\w*:\])?`)

func (r *patternReader) readBracketItem() string {
	if class := r.readShorthand(); class != "" {
		return class
	}
	if name := bracketClass.FindString(r.rest); name != "" {
		r.skip(name)
		return r.class(name, true)
	}
	low := r.readCharacter()
	high, set := low, ""
	if r.atRange() {
		r.skip("-")
		if bracketClass.MatchString(r.rest) {
			r.fail("an invalid range")
		}
		high = r.readCharacter()
		set = span(low, high)
	}
	if high < low || r.ignoreCase && high-low > 1000 {
		r.fail("an invalid range, or a long one without regard to case")
		return ""
	}
	if !r.ignoreCase {
		return span(low, high)
	}
	for c := low; c <= high; c++ {
		lower, upper := r.alphabet.lowerRune(c), r.alphabet.upperRune(c)
		set += span(lower, lower) + span(upper, upper)
	}
	return set
}

func span(low, high rune) string { return fmt.Sprintf(`\x{%x}-\x{%x}`, low, high) }

var (
	shorthands = map[string]string{`\d`: "[:digit:]", `\s`: "[:space:]", `\w`: "[:word:]"}
	classes    = map[string]func(alphabet, rune) bool{
		"[:digit:]": alphabet.isDigit, "[:space:]": alphabet.isSpace, "[:word:]": alphabet.isWord,
		"[:alpha:]": alphabet.isLetter, "[:alnum:]": alphabet.isAlphanumeric,
		"[:xdigit:]": func(_ alphabet, c rune) bool { return unicode.Is(unicode.ASCII_Hex_Digit, c) },
	}
	classSpans sync.Map
)

// readShorthand returns the spans of \d, \W or the like, or "" if something else comes next.
func (r *patternReader) readShorthand() string {
	written := r.rest[:min(2, len(r.rest))]
	name, ok := shorthands[strings.ToLower(written)]
	if !ok {
		return ""
	}
	r.skip(written)
	return r.class(name, shorthands[written] != "")
}

// class returns the spans of the characters that are inside or outside a class.
func (r *patternReader) class(name string, inside bool) string {
	belongs, ok := classes[name]
	if !ok {
		r.fail("the class " + name)
		return ""
	}
	r.usesAlphabet = true
	key := fmt.Sprint(name, inside, r.alphabet)
	if spans, ok := classSpans.Load(key); ok {
		return spans.(string)
	}
	var spans strings.Builder
	for c := rune(0); c <= unicode.MaxRune; c++ {
		low := c
		for c <= unicode.MaxRune && belongs(r.alphabet, c) == inside {
			c++
		}
		if c > low {
			spans.WriteString(span(low, c-1))
		}
	}
	classSpans.Store(key, spans.String())
	return spans.String()
}

// translate writes the atom in Go's syntax.
func (a atom) translate(out *strings.Builder) {
	out.WriteString(a.set + a.anchor)
	if a.branches != nil {
		separator := "(?:"
		if a.captures {
			separator = "("
		}
		for _, branch := range a.longestFirst() {
			out.WriteString(separator)
			separator = "|"
			for _, inner := range branch {
				inner.translate(out)
			}
		}
		out.WriteString(")")
	}
	switch {
	case a.max == unbounded:
		fmt.Fprintf(out, "{%d,}", a.min)
	case a.min != 1 || a.max != 1:
		fmt.Fprintf(out, "{%d,%d}", a.min, a.max)
	}
}
