package expr_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	boolean     = planv1.Kind_KIND_BOOL
	smallint    = planv1.Kind_KIND_INT2
	integer     = planv1.Kind_KIND_INT4
	bigint      = planv1.Kind_KIND_INT8
	float4      = planv1.Kind_KIND_FLOAT4
	float8      = planv1.Kind_KIND_FLOAT8
	numeric     = planv1.Kind_KIND_NUMERIC
	text        = planv1.Kind_KIND_TEXT
	varchar     = planv1.Kind_KIND_VARCHAR
	char        = planv1.Kind_KIND_CHAR
	bytea       = planv1.Kind_KIND_BYTEA
	uuid        = planv1.Kind_KIND_UUID
	date        = planv1.Kind_KIND_DATE
	timeOfDay   = planv1.Kind_KIND_TIME
	timestamp   = planv1.Kind_KIND_TIMESTAMP
	timestamptz = planv1.Kind_KIND_TIMESTAMPTZ
	interval    = planv1.Kind_KIND_INTERVAL
	jsonb       = planv1.Kind_KIND_JSONB
	enum        = planv1.Kind_KIND_ENUM
)

var mood = &planv1.Type{Kind: enum, Name: "mood", Labels: []string{"sad", "ok", "happy"}}

func typeOf(kind planv1.Kind) *planv1.Type {
	if kind == enum {
		return mood
	}
	return value.TypeOf(kind)
}

const (
	sampleTexts = `| |a|a |A|ab|abc|b|a,b,,c| a b |%|_|a%|%b%|a\|\|it's|1|-1|0|1.50|t|ok|Straße|İıſK|ΟΔΟΣ σς|ǅ ﬁ|éÉ|日本語|😀|x٣y|` +
		"a\nb|\u00a0\u2003|hello wORLD-x1y|2024-02-29|YWJj|https://www.example.com/a?id=12&b=3.5&longer=than-one-line-of-base64"
	sampleMoments = "infinity|-infinity|epoch|2000-01-01|1999-12-31 23:59:59.5|2024-02-29 12:00|2024-01-31T01:02:03.456789Z|2021-01-03|" +
		"2024-03-31 02:30|2024-10-27 02:30|2024-10-27 00:30+00|2024-03-30 02:30|2024-11-03 01:30-04|2024-03-10 02:30|2018-11-04 00:30|" +
		"2024-04-07 01:45|2011-12-30 12:00|1883-11-18 12:01|0001-01-01|0001-12-31 23:00 BC|0101-03-01 BC|4714-11-26 BC|294276-12-29 23:59:59.999999|" +
		"2024-12-30 24:00|2016-12-31 23:59:60|20240229|1/2/2024 3:04 pm|March 5, 2024|5 Mar 2024 10:00 Europe/Berlin|2100-07-01 1:02 +0530"
)

// extremes has valid texts of each type, separated by |.
var extremes = map[planv1.Kind]string{
	boolean:  "t|f|yes|OFF| true |0",
	smallint: "0|1|-1|2|32767|-32768|255| +7 ",
	integer:  "0|1|-1|2|3|12|60|2024|65536|2147483647|-2147483648|16777217",
	bigint:   "0|1|-1|2147483648|9223372036854775807|-9223372036854775808|9007199254740993|3037000500|1700000000",
	float4:   "0|-0|1|0.5|2.5|0.1|NaN|Infinity|-inf|3.4028235e38|1e-45|16777216|1e6|1e-4|2147483648|32767.5|67108900",
	float8:   "0|-0|1|-0.5|2.5|0.1|NaN|Infinity|-inf|1.7976931348623157e308|5e-324|1e15|1e23|1e-5|9223372036854775808|2147483647.5|1700000000.1234565",
	numeric: "0|0.00|1|1.0|1.000|-1|0.5|-2.5|9999|10000|0.0001|99.995|NaN|Infinity|-Infinity|9223372036854775807|-9223372036854775808|" +
		"922337203685477580.8|1e-20|1e40|1e-330|1e310|123456789012345678901234567890.123456789|.5e1",
	text: sampleTexts, varchar: sampleTexts, char: sampleTexts,
	bytea:     `|\x00|\x0000|\x00ff|\x0001|\xff|a|abc|a\\b\001|\xDE AD|` + strings.Repeat("x", 57),
	uuid:      "00000000-0000-0000-0000-000000000000|{A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11}|ffffffffffffffffffffffffffffffff",
	date:      sampleMoments + "|4714-11-24 BC|5874897-12-31|294277-01-01",
	timeOfDay: "00:00|24:00:00|23:59:59.999999|12:00 am|1:02:03.5|12:00:00.0000005|04:05:06+02",
	timestamp: sampleMoments, timestamptz: sampleMoments,
	interval: "0|1 day|24 hours|1 mon|30 days|-1 mon|1 year 2 mons -3 days +04:05:06.7|15 min|1 us|-00:00:00.5|1.5 weeks|1.55 years|0.33 mons|" +
		"@ 1 hour 2 secs ago|1-2|3 4:05|1h30m|P1Y2M3DT4H5M6.5S|PT-1.5H|2147483647 days|-2147483648 mons|100000 years|2562047788 hours|-1 day 25:00",
	jsonb: `null|true|1|1.0|-0.50|1e3|"a"|"1.0"|""|[]|{}|[1,"a",null,[1.00]]|{"a":1}|{"a":1.0}|{"b":{"a":[1,2],"c":null},"a":"x","a":"y"}|` +
		`"\u00e9\n\"\\\/\ud83d\ude00\u0001"|{"ab":"],","":0,"\n":false}|2147483647.5`,
	enum: "sad|ok|happy",
}

// generator makes texts of values and expressions.
type generator struct {
	*rand.Rand
	version    int
	collations []string
	// parts has the parts of the current expression.
	parts []string
}

func pick[T any](g *generator, choices []T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneOf(choices string) string { return pick(g, strings.Split(choices, "|")) }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) kind() planv1.Kind { return boolean + planv1.Kind(g.IntN(int(enum))) }

// several joins from `least` to `most` generated texts.
func (g *generator) several(least, most int, separator string, item func() string) string {
	items := make([]string, least+g.IntN(most-least+1))
	for i := range items {
		items[i] = item()
	}
	return strings.Join(items, separator)
}

func (g *generator) chain(most int, choices string) string {
	return g.several(1, most, "", func() string { return g.oneOf(choices) })
}

// reads reports whether the server's version has room for an extreme value.
func (g *generator) reads(kind planv1.Kind, extreme string) bool {
	if kind == numeric {
		return g.version >= 14 || !strings.Contains(extreme, "Inf")
	}
	return g.version >= 15 || extreme != "2562047788 hours"
}

// sample returns a valid text of a type.
func (g *generator) sample(kind planv1.Kind) string {
	if extreme := g.oneOf(extremes[kind]); g.oneIn(2) && g.reads(kind, extreme) {
		return extreme
	}
	const digits = "0|0|1|2|3|4|5|6|7|8|9|9"
	switch kind {
	case smallint, integer:
		return strconv.Itoa(g.IntN(17) - 4)
	case bigint:
		return fmt.Sprint(int64(g.Uint64()) >> g.IntN(64))
	case float4, float8:
		return fmt.Sprint(g.NormFloat64() * math.Pow10(g.IntN(1+g.IntN(28))-2))
	case numeric:
		return g.oneOf("||-") + g.chain(1+g.IntN(20), digits) + "." + g.chain(1+g.IntN(20), digits)[1:]
	case text, varchar, char:
		return g.chain(8, "a|a|a|b|b|c|A|1| |,|é")
	case timeOfDay:
		return g.clock()
	case date, timestamp, timestamptz:
		return fmt.Sprintf("%d-%02d-%02d %s", 1990+g.IntN(35), 1+g.IntN(12), 1+g.IntN(28), g.clock())
	case interval:
		if g.version >= 17 && g.oneIn(8) {
			return g.oneOf("infinity|-infinity")
		}
		return fmt.Sprintf("%d mons %d days %s%s", g.IntN(2)*(g.IntN(60)-20), g.IntN(100)-40, g.oneOf("|-|1"), g.clock())
	case jsonb:
		return g.document(2)
	}
	return g.oneOf(extremes[kind])
}

func (g *generator) clock() string {
	return fmt.Sprintf("%02d:%02d:%02d.%d", g.IntN(24), g.IntN(60), g.IntN(60), g.IntN(2)*g.IntN(1e6))
}

func (g *generator) document(depth int) string {
	switch {
	case depth == 0 || g.oneIn(4):
		return g.oneOf(`1|1.0|2|"a"|"b"|null|false`)
	case g.oneIn(2):
		return "[" + g.several(0, 3, ",", func() string { return g.document(depth - 1) }) + "]"
	}
	return "{" + g.several(0, 3, ",", func() string { return g.oneOf(`"a":|"b":|"ab":|"1":`) + g.document(depth-1) }) + "}"
}

// damaged returns a text of a type with a few changes.
func (g *generator) damaged(kind planv1.Kind) string {
	runes := []rune(g.sample(kind))
	for range 1 + g.IntN(2) {
		at := g.IntN(len(runes) + 1)
		added := g.oneOf(`||||0|1|6|9|99| | |-|+|.|:|,|/|e|T|Z|x|_|"|\| BC| pm| UTC| PST| day| s|0x`)
		runes = slices.Replace(runes, at, min(at+g.IntN(3), len(runes)), []rune(added)...)
	}
	return string(runes)
}

func (g *generator) pattern(depth int) string {
	return g.several(1, 4, "", func() string {
		switch {
		case g.oneIn(12):
			return g.oneOf("^|$")
		case g.oneIn(20):
			return g.chain(5, `[|[|]|]|^|-|a|c|\|{|}|1|,|(|)|?|\d|:`)
		case depth > 0 && g.oneIn(3):
			return g.oneOf("(|(|(?:") + g.several(1, 2, "|", func() string { return g.pattern(depth - 1) }) + g.oneOf(")|)|)|)|)?|)?|)*|){2}")
		case g.oneIn(5):
			return g.oneOf(`\d|\w|\s|\W|\S|[[:alpha:]]|[^[:alnum:]]|[a-z]|[\d.-]|É|ǅ|s|\.|\n`) + g.oneOf("|+")
		}
		return g.oneOf("a|a|b|b|c|.|[ab]|[^a]") + g.oneOf("|||||||||||*|*|*|+|+|?|?|{1,2}|{2,}|{0}|*?")
	})
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
