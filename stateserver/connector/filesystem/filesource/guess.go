package filesource

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// `guesses` has the columns of a sample, in the order of their first appearance.
type guesses struct {
	all    []*guess
	byName map[string]*guess
	// allText is set if the format writes numbers and booleans as text.
	allText bool
	// shortYears is set if date-order says how to read a date such as 01/02/26.
	shortYears bool
	// `place` is the place of the current row.
	place rows.Place
}

// A guess is the narrowest kind for the values of a column so far.
type guess struct {
	name string
	// `kind` is String until hasValue is set. isSpelled is set if it rests on how some text looks.
	kind                rows.Kind
	hasValue, isSpelled bool
	// `cells` counts the values of each kind, and `exponents` those such as 1e3, which may be numbers or codes.
	cells     [rows.Row + 1]tally
	exponents tally
	// `rejection` says why the format has refused the kind that the values looked like.
	rejection string
}

func (g *guesses) column(name string) *guess {
	if g.byName[name] == nil {
		g.byName[name] = &guess{name: name, kind: rows.String}
		g.all = append(g.all, g.byName[name])
	}
	return g.byName[name]
}

func (g *guesses) columns() (all rows.Columns) {
	for _, c := range g.all {
		all = append(all, rows.Column{Name: c.name, Type: rows.Type{Kind: c.kind}})
	}
	return all
}

func (g *guesses) seePartition(values []rows.PartitionValue) {
	for _, v := range values {
		if v.IfDeclared {
			continue
		}
		if c := g.column(v.Column); v.Text != rows.NullPartition {
			g.see(c, rows.Quote(v.Text), true)
		}
	}
}

var nullWords = []string{"", "na", "n/a", "#n/a", "null", `\\n`}

// enoughText is the number of cells of text after which the other cells of a column no longer matter.
const enoughText = 1000

// `see` widens a guess for one JSON value. Unless allText is set, a string is never a number or a boolean.
func (g *guesses) see(c *guess, v rows.Value, allText bool) {
	var kind rows.Kind
	switch {
	case v.IsNull():
		return
	case v[0] == '{' || v[0] == '[':
		kind = rows.JSON
	case c.cells[rows.String].count >= enoughText:
		return
	case v[0] == 't' || v[0] == 'f':
		kind = rows.Boolean
	case !v.IsText():
		kind = kindOfNumber(string(v))
	default:
		text := string(bytes.ToLower(bytes.TrimSpace(v.Unquoted())))
		c.isSpelled = true
		if slices.Contains(nullWords, text) {
			return
		}
		if g.shortYears {
			text = shortDate.ReplaceAllLiteralString(text, "2000-01-01")
		}
		if kind = kindOfText(text, allText); kind == rows.String && allText && bareExponent.MatchString(text) {
			c.exponents.add(g.place, v)
			return
		}
	}
	c.cells[kind].add(g.place, v)
	c.widen(kind)
}

// settle decides about cells such as 1e3. They are numbers among decimals, and codes otherwise.
func (c *guess) settle() {
	if text := &c.cells[rows.String]; c.exponents.count > 0 && c.kind != rows.Decimal {
		*text = tally{text.count + c.exponents.count, cmp.Or(text.first, c.exponents.first)}
		c.widen(rows.String)
	}
}

func (c *guess) widen(kind rows.Kind) {
	switch low, high := min(c.kind, kind), max(c.kind, kind); {
	case !c.hasValue || low == high:
		c.kind = kind
	case low == rows.JSON:
		c.kind = rows.JSON
	case low.Numeric() && high == rows.Float:
		c.kind = rows.Double
	case low.Numeric() && high.Numeric(), low == rows.Date && high == rows.Timestamp:
		c.kind = high
	default:
		c.kind = rows.String
	}
	c.hasValue = true
}

func kindOfNumber(text string) rows.Kind {
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		return rows.BigInt
	}
	return rows.Decimal
}

const (
	dayPattern   = `(\d{4}[-/.]\d\d?[-/.]\d\d?|\d\d?[-/.]\d\d?[-/.]\d{4}|\d\d?[- ][a-z]{3,9}[- ]\d{4}|[a-z]{3,9} \d\d?,? \d{4})`
	clockPattern = `\d\d?:\d\d(:\d\d([.,]\d+)?)?( ?[ap]m)?`
)

var (
	// looksLikeNumber leaves out leading zeros and plus signs, which postal codes and telephone numbers need, and codes such as 12e4.
	looksLikeNumber = regexp.MustCompile(`^-?((0|[1-9]\d*)([.,]\d+(e\d{1,3})?)?(e[-+]\d{1,3})?|\.\d+|` +
		`[1-9]\d{0,2}(([,']\d{3})+(\.\d+)?|(\.\d{3}){1,2}|([. ]\d{3})+,\d+))$`)
	bareExponent     = regexp.MustCompile(`^-?[1-9]\d*e\d{1,3}$`)
	shortDate        = regexp.MustCompile(`^(\d\d?/\d\d?/|\d\d-\d\d-|\d\d\.\d\d\.|\d\d?-[a-z]{3}-)\d\d\b`)
	temporalPatterns = []struct {
		*regexp.Regexp
		kind rows.Kind
	}{
		{regexp.MustCompile(`^` + dayPattern + `$`), rows.Date},
		{regexp.MustCompile(`^` + dayPattern + `[t ]` + clockPattern + `$`), rows.Timestamp},
		{regexp.MustCompile(`^` + dayPattern + `[t ]` + clockPattern + ` ?(z|utc|[-+]\d\d(:?\d\d)?)$`), rows.Instant},
		{regexp.MustCompile(`^\d\d:\d\d:\d\d(\.\d+)?$`), rows.Time},
	}
)

// kindOfText returns the kind that some text in lower case looks like.
func kindOfText(text string, allText bool) rows.Kind {
	switch {
	case text == "nan" || strings.TrimPrefix(text, "-") == "infinity":
		return rows.Decimal
	case allText && (text == "true" || text == "false"):
		return rows.Boolean
	case allText && looksLikeNumber.MatchString(text):
		return kindOfNumber(text)
	}
	for _, p := range temporalPatterns {
		if p.MatchString(text) {
			return p.kind
		}
	}
	return rows.String
}
