package sqlcheck

import (
	"slices"
	"strings"
)

// family is a group of types that can be compared with each other.
type family struct {
	// column is the name of such a column, in all tables.
	column string
	types  []sample
	// usual has values that fit all of the types.
	usual []string
	// comparable and ordered say which comparisons work.
	comparable, ordered bool
	// settle is the format of an expression that gives equal values the same text, if they can differ.
	settle string
}

// sample is a type with its extreme values.
type sample struct {
	name     string
	extremes []string
}

func words(text string) []string { return strings.Split(text, "|") }

func ordered(column, usual, settle string, types ...sample) *family {
	return &family{column: column, usual: words(usual), settle: settle, types: types, comparable: true, ordered: true}
}

var (
	integers = ordered("k", "0|1|2|3|4|-1", "", sample{"smallint", words("32767|-32768")}, sample{"integer", words("2147483647|-2147483648")},
		sample{"bigint", words("9223372036854775807|-9223372036854775808|2147483647")})
	decimals = ordered("n", "0|1|1.0|1.00|2.5|2.50|-3.125|2", "round(%s, 6)",
		sample{"numeric", words("NaN|Infinity|-Infinity|1e30|-99999999999999999999.999|0.00000000000000000001|9223372036854775807")},
		sample{"numeric(10,2)", words("NaN|99999999.99|-99999999.99")})
	texts = ordered("s", "a|b|ab|A||a |1", "", sample{"text", words(`é|日本|it's|\N|"q",`)}, sample{"varchar(8)", words("12345678|éééééééé")})
	flags = ordered("b", "true|false", "", sample{name: "boolean"})
	reals = ordered("f", "0|-0|1|2.5|0.1|-1", "(%s + 0::real)", sample{"real", words("NaN|Infinity|3.4e38")},
		sample{"double precision", words("NaN|-Infinity|1.7e308|5e-324")})

	// Every table has the first three families.
	families = []*family{
		integers, decimals, texts, flags, reals,
		ordered("c", "a|b|ab|", "", sample{"char(3)", words("ééé| a")}),
		ordered("y", `\x|\x00|\x0001|\xff`, "", sample{name: "bytea"}),
		ordered("u", "00000000-0000-0000-0000-000000000000|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|ffffffff-ffff-ffff-ffff-ffffffffffff", "", sample{name: "uuid"}),
		ordered("d", "2024-02-29|2026-03-29 01:30:00.5|1999-12-31 23:59:59", "", sample{"date", words("infinity|0044-03-15 BC")},
			sample{"timestamp", words("-infinity|9999-12-31 23:59:59.999999")}, sample{"timestamptz", words("infinity|2024-02-29 02:00+02")}),
		ordered("h", "00:00|12:30:00.25|23:59:59", "", sample{"time", words("24:00")}),
		ordered("i", "0|1 day|7 min|-1 mon 0.000001 sec", "", sample{"interval", words("1000 years")}),
		ordered("e", "sad|ok|happy", "", sample{name: "mood"}),
		{column: "j", usual: words(`{"a": 1}|{"a": "b", "bb": [null]}|[]|{"a": null}|"a"`), types: []sample{{name: "jsonb"}}, comparable: true},
		ordered("a", "{}|{1}|{1,2}|{2,NULL}|[0:1]={1,2}", "", sample{"integer[]", words("{{1,2}}|{{1},{2}}|{NULL}|{-2147483648}")}),
		ordered("l", `{}|{a}|{a,b}|{"",NULL}`, "", sample{"text[]", words(`{"NULL","a b","\"{,"}|{{a},{é}}`)}),
		{column: "w", usual: words(`{"a":1,"a":2}|[1e0]|"a"`), types: []sample{{name: "json"}}},
		{column: "o", usual: words("(0,0)|(1,2.5)"), types: []sample{{name: "point"}}},
	}
)

func familyOf(column string) *family {
	return families[slices.IndexFunc(families, func(f *family) bool { return f.column == column })]
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
