package rows

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/spelling"
)

var synonyms = map[string]Kind{
	"BOOL": Boolean, "INTEGER": Int, "REAL": Float, "DEC": Decimal, "NUMERIC": Decimal, "VARCHAR": String, "CHAR": String,
	"TEXT": String, "VARBINARY": Bytes, "BINARY": Bytes, "TIMESTAMPTZ": Instant,
}

// ParseColumns parses columns in the notation of Flink SQL: "id BIGINT NOT NULL, `the tags` ARRAY<STRING>". Unlike in Flink, an
// omitted parameter truncates nothing: DECIMAL allows any number of digits, VARCHAR allows any length, and TIME has six fractional
// digits.
func ParseColumns(text string) (Columns, error) {
	p := notation{rest: strings.TrimSpace(text)}
	if p.rest == "" {
		return nil, nil
	}
	if !utf8.ValidString(text) {
		p.fail("UTF-8", "")
	}
	columns := p.columns(1)
	if p.rest != "" {
		p.fail("a comma", "")
	}
	if p.err != nil {
		return nil, p.err
	}
	return columns, nil
}

// `notation` is a parser for column declarations. Its first error empties the remaining input, which ends every loop.
type notation struct {
	rest string
	err  error
}

func (p *notation) fail(expected, hint string) {
	if p.err == nil && p.rest == "" {
		p.err = fmt.Errorf("expected %s at the end", expected)
	} else if p.err == nil {
		p.err = fmt.Errorf("expected %s at %.40q%s", expected, p.rest, hint)
	}
	p.rest = ""
}

func inWord(r rune) bool {
	return r == '_' || r == '$' || unicode.In(r, unicode.L, unicode.N, unicode.M)
}

// `word` returns the next word without consuming it.
func (p *notation) word() string {
	return p.rest[:len(p.rest)-len(strings.TrimLeftFunc(p.rest, inWord))]
}

func (p *notation) skip(n int) { p.rest = strings.TrimSpace(p.rest[n:]) }

// `take` consumes the given tokens if all of them come next.
func (p *notation) take(tokens ...string) bool {
	start := p.rest
	for _, token := range tokens {
		next := p.rest[:min(len(p.rest), max(1, len(p.word())))]
		if !strings.EqualFold(next, token) {
			p.rest = start
			return false
		}
		p.skip(len(next))
	}
	return true
}

func (p *notation) expect(token string) {
	if !p.take(token) {
		p.fail(strconv.Quote(token), "")
	}
}

func (p *notation) columns(depth int) (columns Columns) {
	seen := map[string]bool{}
	for {
		start, name := p.rest, ""
		if name = p.name(); name == "" || seen[name] {
			p.rest = start
			p.fail("the name of a new column", "")
		}
		seen[name] = true
		columns = append(columns, Column{name, *p.columnType(depth)})
		if !p.take(",") || p.rest == "" {
			return columns
		}
	}
}

func (p *notation) name() string {
	if p.rest == "" || p.rest[0] != '`' && p.rest[0] != '"' {
		name := p.word()
		p.skip(len(name))
		return name
	}
	quote := p.rest[:1]
	for i := 1; i < len(p.rest); i++ {
		if strings.HasPrefix(p.rest[i:], quote+quote) {
			i++
		} else if p.rest[i] == quote[0] {
			name := strings.ReplaceAll(p.rest[1:i], quote+quote, quote)
			p.skip(i + 1)
			return name
		}
	}
	return ""
}

func (p *notation) columnType(depth int) *Type {
	if depth > MaxDepth {
		p.fail(fmt.Sprintf("at most %d levels of nesting", MaxDepth), "")
	}
	t := &Type{Kind: p.kind()}
	if t.Kind >= Array {
		p.members(t, depth+1)
	} else {
		p.parameters(t)
	}
	t.NotNull = p.take("NOT", "NULL")
	if !t.NotNull {
		p.take("NULL")
	}
	return t
}

func (p *notation) kind() Kind {
	word := strings.ToUpper(p.word())
	kind, ok := synonyms[word]
	if i := slices.Index(kindNames[:], word); i >= 0 {
		kind = Kind(i)
	} else if !ok {
		p.fail("a type such as STRING, BIGINT or DOUBLE", spelling.Suggest(word, kindNames[:]))
	}
	p.skip(len(p.word()))
	return kind
}

func (p *notation) members(t *Type, depth int) {
	closing := ")"
	if !p.take("(") {
		p.expect("<")
		closing = ">"
	}
	switch t.Kind {
	case Row:
		t.Fields = p.columns(depth)
	case Map:
		t.Key = p.columnType(depth)
		if t.Key.Kind >= Array || t.Key.Kind == JSON {
			p.fail("a map key of a simple type", "")
		}
		p.expect(",")
		fallthrough
	default:
		t.Elem = p.columnType(depth)
	}
	p.expect(closing)
}

func (p *notation) parameters(t *Type) {
	switch t.Kind {
	case Double:
		p.take("PRECISION")
	case String, Bytes:
		t.Precision = p.parameter(1, math.MaxInt32, 0)
	case Decimal:
		if p.take("(") {
			t.Precision = p.number(1, 38)
			if p.take(",") {
				t.Scale = p.number(0, t.Precision)
			}
			p.expect(")")
		}
	case Time, Timestamp, Instant:
		t.Precision = p.parameter(0, 9, 6)
		t.OptionalZone = t.Kind == Timestamp && p.take("WITH", "OPTIONAL", "TIME", "ZONE")
		if t.Kind == Timestamp && (t.OptionalZone || p.take("WITH", "LOCAL", "TIME", "ZONE") || p.take("WITH", "TIME", "ZONE")) {
			t.Kind = Instant
		} else if t.Kind != Instant {
			p.take("WITHOUT", "TIME", "ZONE")
		}
	}
}

func (p *notation) parameter(least, most, omitted int) int {
	if !p.take("(") {
		return omitted
	}
	defer p.expect(")")
	return p.number(least, most)
}

func (p *notation) number(least, most int) int {
	n, err := strconv.Atoi(p.word())
	if err != nil || n < least || n > most {
		p.fail(fmt.Sprintf("a number from %d to %d", least, most), "")
	}
	p.skip(len(p.word()))
	return n
}
