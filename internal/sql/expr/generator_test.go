package expr_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// callables has the overloads of each function that is written as a call or an operator, by the kind of the result.
var callables = sync.OnceValue(func() map[planv1.Kind][][]expr.Overload {
	byResult := map[planv1.Kind][][]expr.Overload{}
	for _, o := range expr.Overloads() {
		if !o.Operator && !expr.IsFunction(o.Name) || expr.IsAggregate(o.Name) || expr.IsRowFunction(o.Name) || slices.Contains(inexact, o.Name) {
			continue
		}
		functions := byResult[o.Result]
		if len(functions) == 0 || functions[len(functions)-1][0].Number != o.Number {
			functions = append(functions, nil)
		}
		functions[len(functions)-1] = append(functions[len(functions)-1], o)
		byResult[o.Result] = functions
	}
	return byResult
})

// inexact has the functions that checkPowers compares.
var inexact = []string{"exp", "ln", "log", "log10"}

var modifiedTypes = map[planv1.Kind]string{
	numeric: "numeric(5,2)|numeric(20)|numeric(38,10)|numeric(2,2)", varchar: "varchar(2)|varchar(200)", char: "char|char(4)",
	timeOfDay: "time(0)|time(3)", timestamp: "timestamp(0)|timestamp(5)", timestamptz: "timestamptz(0)|timestamptz(2)",
	interval: "interval(1)|interval year|interval month|interval day|interval hour|interval day to minute|interval minute to second(0)",
}

func (g *generator) typeName(kind planv1.Kind) string {
	switch {
	case kind == numeric && g.version >= 15 && g.oneIn(10):
		return g.oneOf("numeric(3,-2)|numeric(2,4)")
	case modifiedTypes[kind] != "" && g.oneIn(4):
		return g.oneOf(modifiedTypes[kind])
	}
	return value.TypeName(typeOf(kind))
}

// next returns a whole expression.
func (g *generator) next() string {
	g.parts = nil
	kind := g.kind()
	switch g.IntN(12) {
	case 0:
		return quote(g.damaged(kind)) + "::" + g.typeName(kind)
	case 1, 2:
		kind = text
	case 3, 4:
		kind = boolean
	}
	return g.expression(kind, 1+g.IntN(3))
}

func (g *generator) expression(kind planv1.Kind, depth int) string {
	var e string
	switch choice := g.IntN(10); {
	case depth <= 0:
		e = g.leaf(kind)
	case kind == boolean && choice < 4:
		e = "(" + g.condition(depth) + ")"
	case choice < 8 && callables()[kind] != nil:
		e = g.call(g.overload(kind), depth)
	case choice%2 == 0:
		e = g.cast(kind, depth)
	default:
		e = g.choice(kind, depth)
	}
	if kind >= text && kind <= char && g.oneIn(15) {
		e = "(" + e + " COLLATE " + strconv.Quote(pick(g, g.collations)) + ")"
	}
	g.parts = append(g.parts, e)
	return e
}

var relatives = [][]planv1.Kind{{smallint, integer, bigint, float4, float8, numeric}, {text, varchar, char}, {date, timestamp, timestamptz}}

// argument mostly has the wanted kind, and sometimes a related or a wrong one, or none.
func (g *generator) argument(kind planv1.Kind, depth int) string {
	if kind == expr.AnyKind || g.oneIn(80) {
		kind = g.kind()
	}
	for _, family := range relatives {
		if slices.Contains(family, kind) && g.oneIn(7) {
			kind = pick(g, family)
		}
	}
	switch {
	case g.oneIn(60):
		return "NULL"
	case g.oneIn(12):
		return quote(g.sample(kind))
	}
	return g.expression(kind, g.IntN(depth))
}

func (g *generator) leaf(kind planv1.Kind) string {
	if !g.oneIn(5) {
		return columnName(kind, g.IntN(columnsPerKind))
	}
	sample := g.sample(kind)
	if (kind == integer || kind == bigint || kind == numeric) && !strings.ContainsAny(sample, "NI") {
		return "(" + sample + ")"
	}
	return "(" + quote(sample) + "::" + g.typeName(kind) + ")"
}

func (g *generator) cast(to planv1.Kind, depth int) string {
	from := g.kind()
	for !expr.Castable(from, to) && !g.oneIn(100) {
		from = g.kind()
	}
	if from >= text && from <= char && !g.oneIn(5) {
		return "(" + g.argument(to, depth) + "::text::" + g.typeName(to) + ")"
	}
	return "CAST(" + g.argument(from, depth) + " AS " + g.typeName(to) + ")"
}

// fill replaces X and Y by arguments of two kinds, B by a condition and O by a comparison. L, A and C become a list, an array and a
// literal of the kind of X.
func (g *generator) fill(template string, x planv1.Kind, depth int) string {
	y := g.kind()
	var out strings.Builder
	for _, c := range template {
		switch c {
		case 'X':
			out.WriteString(g.argument(x, depth))
		case 'Y':
			out.WriteString(g.argument(y, depth))
		case 'B':
			out.WriteString(g.argument(boolean, depth))
		case 'L':
			out.WriteString(g.several(1, 3, ", ", func() string { return g.argument(x, depth) }))
		case 'A':
			out.WriteString(g.array(x, depth))
		case 'C':
			out.WriteString(quote(g.sample(x)))
		case 'O':
			out.WriteString(g.oneOf("=|=|<>|!=|<|<=|>|>="))
		default:
			out.WriteRune(c)
		}
	}
	return out.String()
}

func (g *generator) array(kind planv1.Kind, depth int) string {
	cast := g.oneOf("|::" + g.typeName(kind) + "[]")
	if g.oneIn(2) {
		return g.fill("array[L]", kind, depth) + cast
	}
	return quote("{"+g.several(0, 3, ", ", func() string {
		return g.oneOf(`NULL` + strings.Repeat("|"+strconv.Quote(g.sample(kind)), 6))
	})+"}") + cast
}

func (g *generator) choice(kind planv1.Kind, depth int) string {
	if kind == jsonb && g.version >= 14 && g.oneIn(2) {
		return g.fill(g.oneOf("((X)['a'])|((X)[0])|((X)['b'][-1])|((X)[Y])"), kind, depth)
	}
	return g.fill(g.oneOf("coalesce(L)|greatest(L)|least(L)|nullif(X, X)|case when B then X end|case when B then X when B then X else X end|"+
		"case Y when Y then X else X end"), kind, depth)
}

func (g *generator) condition(depth int) string {
	return g.fill(g.oneOf("B and B|B or B or B|not B|B is true|B is not true|B is false|B is not false|B is unknown|B is not unknown|"+
		"X is null|X is not null|(X, Y) is null|(X, Y) is not null|X is distinct from X|X is not distinct from X|X O X|X O X|"+
		"X in (L)|X not in (L)|X in (C, C, C, X)|X not in (C, C, null)|X O any (A)|X O all (A)|X between X and X|X not between X and X|"+
		"X between symmetric X and X|X not between symmetric X and X|(X, Y) O (X, Y)|(X, Y) is distinct from (X, Y)|(X, Y) in ((X, Y), (X, Y))"),
		g.kind(), depth)
}

// firstVersions has the functions that PostgreSQL 13 lacks.
var firstVersions = map[string]int{"date_bin": 14, "regexp_like": 15, "regexp_count": 15, "regexp_substr": 15}

func (g *generator) overload(result planv1.Kind) expr.Overload {
	for {
		if o := pick(g, pick(g, callables()[result])); g.version >= firstVersions[o.Name] {
			return o
		}
	}
}

func (g *generator) call(o expr.Overload, depth int) string {
	count := o.Required + g.IntN(len(o.Parameters)-o.Required+1)
	switch {
	case o.Operator:
		count = len(o.Parameters)
	case o.Variadic:
		count += g.IntN(4)
	}
	args := make([]string, count)
	for i := range args {
		kind := o.Parameters[min(i, len(o.Parameters)-1)]
		args[i] = g.special(o, i, kind, depth)
		if args[i] == "" {
			args[i] = g.argument(kind, depth)
		}
	}
	switch {
	case o.Operator:
		return "(" + strings.Join(slices.Insert(args, count-1, o.Name), " ") + ")"
	case o.Name == "regexp_match":
		return "((regexp_match(" + strings.Join(args[:count-1], ", ") + "))[" + g.oneOf("1|1|1|2|0|int4_0") + "])"
	case o.Name == "timezone":
		return "(" + args[1] + " AT TIME ZONE " + args[0] + ")"
	case o.Name == "extract":
		return "extract(" + args[0] + " FROM " + args[1] + ")"
	}
	return `"` + o.Name + `"(` + strings.Join(args, ", ") + ")"
}

// special returns an argument that must have a certain form to be of use, or "".
func (g *generator) special(o expr.Overload, i int, kind planv1.Kind, depth int) string {
	const keys = "a|a|b|ab|0|1|-1"
	switch place := fmt.Sprint(o.Name, " ", i); {
	case place == "repeat 1" || place == "lpad 1" || place == "rpad 1" || place == "round 1" || place == "trunc 1":
		return "(" + g.leaf(integer) + " % 30)"
	case place == "right 1": // minor releases of PostgreSQL disagree about the smallest integer
		return "nullif(" + g.leaf(integer) + ", -2147483648)"
	case o.Name == "^" || strings.HasPrefix(o.Name, "pow") || strings.HasPrefix(o.Name, "make_") && !g.oneIn(4):
		return strconv.Itoa(g.IntN(13))
	case kind != text:
	case i == 1 && o.Operator && o.Variadic:
		return pick(g, []string{g.array(text, depth), "'{" + g.several(0, 2, ",", func() string { return g.oneOf(keys) }) + "}'"})
	case o.Parameters[0] == jsonb && !g.oneIn(4):
		return quote(g.oneOf(keys))
	default:
		if s := g.specialText(place, o.Parameters[0]); s != "" {
			return quote(s)
		}
	}
	return ""
}

func (g *generator) specialText(place string, first planv1.Kind) string {
	const units = "microseconds|ms|second|MINUTE|hours|day|week|month|quarter|year|decade|century|millennium"
	switch place {
	case "date_trunc 0":
		return g.oneOf(units)
	case "extract 0", "date_part 0":
		return g.oneOf(units + "|epoch|epoch|epoch|dow|isodow|doy|isoyear|timezone|timezone_hour|timezone_minute|m|d|y|s")
	case "timezone 0", "date_trunc 2":
		return g.oneOf("UTC|utc|Europe/Berlin|america/new_york|Asia/Kathmandu|Pacific/Apia|America/Sao_Paulo|CET|PST|BST|NZDT|UTC+3|-05:30|+2|Etc/GMT-5")
	case "~ 1", "~* 1", "!~ 1", "!~* 1", "substring 1", "regexp_like 1", "regexp_match 1", "regexp_replace 1", "regexp_count 1", "regexp_substr 1":
		return g.pattern(g.IntN(3))
	case "regexp_like 2", "regexp_match 2":
		return g.oneOf("i|c|ic")
	case "regexp_replace 2":
		return g.oneOf(`|X|X|<\1,\2>|\&\\\x\0\`)
	case "regexp_replace 3":
		return g.oneOf("g|gi|i")
	case "~~ 1", "!~~ 1", "~~* 1", "!~~* 1", "like_escape 0":
		return g.chain(5, `||%|%|%|_|a|a|b|É|\| `)
	case "like_escape 1", "split_part 1", "replace 1", "strpos 1":
		return g.oneOf("|a|,|é|aa")
	case "encode 1", "decode 1":
		return g.oneOf("hex|base64|HEX")
	case "convert_to 1":
		return "UTF8"
	case "format 0":
		return g.chain(3, "%s|%%|a|s")
	case "to_date 0", "to_timestamp 0":
		return pick(g, []string{g.damaged(date), g.sample(date), "2024-10-27 02:30:00", "2024-3-31 2:30:00"})
	case "to_date 1", "to_timestamp 1":
		return g.oneOf("YYYY-MM-DD|YYYY-MM-DD|YYYY-DD-MM HH24:MI|YYYY-MM-DD HH24:MI:SS|YYYYMMDD|DD/MM/YYYY")
	case "to_char 1":
		return g.format(first)
	}
	return ""
}

func (g *generator) format(kind planv1.Kind) string {
	const clock = `DD|HH24|hh12|HH|MI|SS|MS|US|AM|pm|FMHH24|FMMS|DDth|SSTH|:|-| |"T"|Z|é`
	switch kind {
	case interval:
		return g.chain(5, clock)
	case timestamp, timestamptz:
		return g.chain(5, clock+"|YYYY|yy|IYYY|Q|MM|Month|MON|mon|FMMonth|WW|IW|W|DDD|D|ID|Day|DY|day|BC|ad|OF|TZH|TZM|FM|th|FMYYYY")
	}
	return g.oneOf("|FM") + g.chain(5, "9|9|99|9,999|0|0,0") + g.oneOf("|."+g.chain(3, "9|0")) + g.oneOf("|||%")
}
