package expr

import (
	"math"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// The numbers of the calls that have no name of their own in a query.
const (
	castNumber    = 1
	assignNumber  = 2
	widenNumber   = 3
	collateNumber = 4
	inNumber      = 5

	// Lower numbers belong to constructs of the grammar.
	firstFunction = 100
)

const (
	integers   = "int2 int4 int8"
	floats     = "float4 float8"
	numbers    = "int2 int4 int8 numeric float4 float8"
	timestamps = "timestamp timestamptz"
	times      = "date time timestamp timestamptz interval"

	// A char is matched with its padding.
	matchables = "text text: bool, char text: bool"

	predicate = total | lenient | neverNull
)

var comparables = strings.Join([]string{
	pairs(integers, "bool"), pairs(floats, "bool"), pairs("date "+timestamps, "bool"),
	each("bool numeric text char bytea uuid time interval jsonb enum", "T T: bool"),
}, ", ")

// table has all functions, operators and aggregates. Plans store the numbers: never change or reuse one.
var table = []struct {
	title     string
	functions []function
}{
	{"Conditions and comparisons", []function{
		{castNumber, "cast", "any: any", 0, cast(true)},
		{assignNumber, "cast", "any: any", 0, cast(false)},
		{widenNumber, "cast", "any: any", 0, widenForComparison},
		{collateNumber, "collate", "any: any", total | lenient, identity},
		{inNumber, "in", "", total | lenient | equates, inConstants},
		{6, "and", "", total | lenient, junction(false)},
		{7, "or", "", total | lenient, junction(true)},
		{8, "not", "bool: bool", total, ofOne(not)},
		{9, "case", "", total | lenient, caseWhen},
		{10, "coalesce", "", total | lenient, coalesce},
		{11, "greatest", "", lenient | orders, outermost(1)},
		{12, "least", "", lenient | orders, outermost(-1)},
		{13, "nullif", comparables, total | lenient | nullable | equates, nullIf},
		{14, "is null", "any: bool", predicate, is(null)},
		{15, "is not null", "any: bool", predicate, negated(is(null))},
		{16, "is true", "bool: bool", predicate, is(value.Bool(true))},
		{17, "is not true", "bool: bool", predicate, negated(is(value.Bool(true)))},
		{18, "is false", "bool: bool", predicate, is(value.Bool(false))},
		{19, "is not false", "bool: bool", predicate, negated(is(value.Bool(false)))},
		{20, "is not distinct from", comparables, predicate | equates, notDistinct},
		{21, "is distinct from", comparables, predicate | equates, negated(notDistinct)},
		{22, "=", comparables, total | equates, comparison(false, true, false)},
		{23, "<>", comparables, total | equates, comparison(true, false, true)},
		{24, "<", comparables, orders, comparison(true, false, false)},
		{25, "<=", comparables, orders, comparison(true, true, false)},
		{26, ">", comparables, orders, comparison(false, false, true)},
		{27, ">=", comparables, orders, comparison(false, true, true)},
	}},
	{"Numbers", []function{
		{100, "+", pairs(integers, ""), 0, onInts(value.AddInt)},
		{101, "-", pairs(integers, ""), 0, onInts(value.SubInt)},
		{102, "*", pairs(integers, ""), 0, onInts(value.MulInt)},
		{103, "/", pairs(integers, ""), 0, divideInts},
		{104, "%", each(integers, "T T: T"), 0, ofTwo(modInts)},
		{105, "mod", each(integers, "T T: T"), 0, ofTwo(modInts)},
		{106, "+", pairs(floats, ""), 0, floatArithmetic},
		{107, "-", pairs(floats, ""), 0, floatArithmetic},
		{108, "*", pairs(floats, ""), 0, floatArithmetic},
		{109, "/", pairs(floats, ""), 0, floatArithmetic},
		{110, "+", "numeric numeric: numeric", 0, ofTwo(value.Add)},
		{111, "-", "numeric numeric: numeric", 0, ofTwo(value.Sub)},
		{112, "*", "numeric numeric: numeric", 0, ofTwo(value.Mul)},
		{113, "/", "numeric numeric: numeric", 0, ofTwo(value.Div)},
		{114, "%", "numeric numeric: numeric", 0, ofTwo(value.Mod)},
		{115, "mod", "numeric numeric: numeric", 0, ofTwo(value.Mod)},
		{116, "div", "numeric numeric: numeric", 0, ofTwo(wholeQuotient)},
		{117, "+", each(numbers, "T: T"), total, identity},
		{118, "-", each(numbers, "T: T"), 0, negate},
		{119, "abs", each(numbers, "T: T"), 0, absolute},
		{120, "@", each(numbers, "T: T"), 0, absolute},
		{121, "&", each(integers, "T T: T"), total, onInts(bitAnd)},
		{122, "|", each(integers, "T T: T"), total, onInts(bitOr)},
		{123, "#", each(integers, "T T: T"), total, onInts(bitXor)},
		{124, "~", each(integers, "T: T"), total, ofOne(bitNot)},
		{125, "<<", each(integers, "T int4: T"), total, shift},
		{126, ">>", each(integers, "T int4: T"), total, shift},
		{127, "round", "float8: float8", total, onFloat(math.RoundToEven)},
		{128, "round", "numeric int4?: numeric", 0, toScale(value.Round)},
		{129, "trunc", "float8: float8", total, onFloat(math.Trunc)},
		{130, "trunc", "numeric int4?: numeric", total, toScale(value.Trunc)},
		{131, "ceil", "float8: float8", total, onFloat(math.Ceil)},
		{132, "ceiling", "float8: float8", total, onFloat(math.Ceil)},
		{133, "ceil", "numeric: numeric", 0, towards(1)},
		{134, "ceiling", "numeric: numeric", 0, towards(1)},
		{135, "floor", "float8: float8", total, onFloat(math.Floor)},
		{136, "floor", "numeric: numeric", 0, towards(-1)},
		{137, "sign", "float8: float8", total, onFloat(floatSign)},
		{138, "sign", "numeric: numeric", total, ofOne(numericSign)},
		{139, "sqrt", "float8: float8", 0, ofOne(floatRoot)},
		{140, "sqrt", "numeric: numeric", 0, ofOne(numericRoot)},
		{141, "scale", "numeric: int4", total | nullable, ofOne(scaleOf)},
		{142, "trim_scale", "numeric: numeric", total, ofOne(trimScale)},
		{143, "pi", ": float8", total, pi},
		{144, "^", "float8 float8: float8", total, exactPower},
		{145, "power", "float8 float8: float8", total, exactPower},
		{146, "pow", "float8 float8: float8", total, exactPower},
		{147, "^", "numeric numeric: numeric", absent, refused(powerHint)},
		{148, "power", "numeric numeric: numeric", absent, refused(powerHint)},
		{149, "pow", "numeric numeric: numeric", absent, refused(powerHint)},
		{150, "trunc", "other: other", absent, refused(passedOnHint)},
	}},
	{"Text and bytes", []function{
		{200, "||", each("text bytea", "T T: T"), 0, ofTwo(join)},
		{201, "||", "text any: text, any text: text", 0, joinAny},
		{202, "concat", "any any...: text", lenient | neverNull, concat},
		{203, "concat_ws", "text any any...: text", lenient, concat},
		{204, "format", "text any...: text", lenient, formatText},
		{205, "length", "text: int4", total, measure(utf8.RuneCountInString)},
		{206, "char_length", "text: int4", total, measure(utf8.RuneCountInString)},
		{207, "character_length", "text: int4", total, measure(utf8.RuneCountInString)},
		{208, "length", "bytea: int4", total, measure(byteCount)},
		{209, "octet_length", each("text char bytea", "T: int4"), total, measure(byteCount)},
		{210, "bit_length", each("text bytea", "T: int4"), total, measure(bitCount)},
		{211, "lower", "text: text", total, changeCase(alphabet.lower)},
		{212, "upper", "text: text", total, changeCase(alphabet.upper)},
		{213, "initcap", "text: text", total, initcap},
		{214, "substring", each("text bytea", "T int4 int4?: T"), 0, substring},
		{215, "substr", each("text bytea", "T int4 int4?: T"), 0, substring},
		{216, "overlay", "text text int4 int4?: text", 0, ofAll(overlay)},
		{217, "left", "text int4: text", total, ofTwo(leftPart)},
		{218, "right", "text int4: text", total, ofTwo(rightPart)},
		{219, "position", "text text: int4", total | equates, ofTwo(position)},
		{220, "strpos", "text text: int4", total | equates, ofTwo(position)},
		{221, "starts_with", "text text: bool", total | equates, ofTwo(startsWith)},
		{222, "^@", "text text: bool", total | equates, ofTwo(startsWith)},
		{223, "btrim", "text text?: text", total, trimming(strings.Trim)},
		{224, "ltrim", "text text?: text", total, trimming(strings.TrimLeft)},
		{225, "rtrim", "text text?: text", total, trimming(strings.TrimRight)},
		{226, "lpad", "text int4 text?: text", 0, pad},
		{227, "rpad", "text int4 text?: text", 0, pad},
		{228, "repeat", "text int4: text", 0, ofTwo(repeat)},
		{229, "replace", "text text text: text", equates, ofAll(replace)},
		{230, "translate", "text text text: text", total, ofAll(translate)},
		{231, "reverse", "text: text", total, onText(reverse)},
		{232, "split_part", "text text int4: text", equates, splitPart},
		{233, "ascii", "text: int4", total, measure(firstCodePoint)},
		{234, "chr", "int4: text", 0, ofOne(chr)},
		{235, "md5", each("text bytea", "T: text"), total, onText(md5Hex)},
		{236, "sha256", "bytea: bytea", total, onText(sha256Sum)},
		{237, "to_hex", each("int4 int8", "T: text"), total, toHex},
		{238, "encode", "bytea text: text", 0, encode},
		{239, "decode", "text text: bytea", 0, decode},
		{240, "convert_to", "text text: bytea", 0, convertUTF8},
	}},
	{"Patterns", []function{
		{300, "~~", matchables, equates, like},
		{301, "!~~", matchables, equates, negated(like)},
		{302, "~~*", matchables, equates, ilike},
		{303, "!~~*", matchables, equates, negated(ilike)},
		{304, "like_escape", "text text: text", 0, ofTwo(likeEscape)},
	}},
	{"Dates and times", []function{
		{400, "+", "date int4: date", 0, addDays},
		{401, "-", "date int4: date", 0, addDays},
		{402, "+", "int4 date: date", 0, swapped(addDays)},
		{403, "-", "date date: int4", 0, ofTwo(subtractDates)},
		{404, "+", "date time: timestamp", 0, ofTwo(dateAtTime)},
		{405, "+", "time date: timestamp", 0, swapped(ofTwo(dateAtTime))},
		{406, "+", "date interval: timestamp, " + each(timestamps, "T interval: T"), 0, moveTimestamp},
		{407, "-", "date interval: timestamp, " + each(timestamps, "T interval: T"), 0, moveTimestamp},
		{408, "+", "interval date: timestamp, " + each(timestamps, "interval T: T"), 0, swapped(moveTimestamp)},
		{409, "-", each(timestamps, "T T: interval"), 0, between(elapsed)},
		{410, "+", "time interval: time", 0, moveTime},
		{411, "-", "time interval: time", 0, moveTime},
		{412, "+", "interval time: time", 0, swapped(moveTime)},
		{413, "-", "time time: interval", total, ofTwo(subtractTimes)},
		{414, "+", "interval interval: interval", 0, addIntervals},
		{415, "-", "interval interval: interval", 0, addIntervals},
		{416, "-", "interval: interval", 0, ofOne(negateInterval)},
		{417, "*", "interval float8: interval", 0, multiplyInterval},
		{418, "*", "float8 interval: interval", 0, swapped(multiplyInterval)},
		{419, "/", "interval float8: interval", 0, ofTwo(divideInterval)},
		{420, "age", each(timestamps, "T T: interval"), 0, between(age)},
		{421, "extract", each(times, "text T: numeric"), total | nullable, extract},
		{422, "date_part", each(times, "text T: float8"), nullable, extract},
		{423, "date_trunc", "text timestamp: timestamp, text timestamptz text?: timestamptz", 0, dateTrunc},
		{424, "date_trunc", "text interval: interval", total, truncateInterval},
		{425, "date_bin", each(timestamps, "interval T T: T"), 0, ofAll(dateBin)},
		{426, "timezone", "text timestamp: timestamptz, text timestamptz: timestamp", 0, atTimeZone},
		{427, "to_timestamp", "float8: timestamptz", 0, ofOne(fromUnixSeconds)},
		{428, "isfinite", each("date timestamp timestamptz interval", "T: bool"), total, isFinite},
		{429, "make_date", "int4 int4 int4: date", 0, ofAll(makeDate)},
		{430, "make_time", "int4 int4 float8: time", 0, ofAll(makeTime)},
		{431, "make_timestamp", "int4 int4 int4 int4 int4 float8: timestamp", 0, makeTimestamp},
		{432, "make_timestamptz", "int4 int4 int4 int4 int4 float8: timestamptz", 0, makeTimestamp},
		{433, "make_interval", "int4? int4? int4? int4? int4? int4? float8?: interval", 0, ofAll(makeInterval)},
		{434, "justify_hours", "interval: interval", 0, justify(true, false)},
		{435, "justify_days", "interval: interval", 0, justify(false, true)},
		{436, "justify_interval", "interval: interval", 0, justify(true, true)},
	}},
	{"JSON", []function{
		{500, "->", each("text int4", "jsonb T: jsonb"), total | nullable, jsonMember},
		{501, "->>", each("text int4", "jsonb T: text"), total | nullable, jsonMember},
		{502, "#>", "jsonb text...: jsonb", total | lenient | nullable, jsonPath},
		{503, "#>>", "jsonb text...: text", total | lenient | nullable, jsonPath},
		{504, "jsonb_extract_path", "jsonb text text...: jsonb", total | lenient | nullable, jsonPath},
		{505, "jsonb_extract_path_text", "jsonb text text...: text", total | lenient | nullable, jsonPath},
		{506, "@>", "jsonb jsonb: bool", total, ofTwo(jsonContains)},
		{507, "<@", "jsonb jsonb: bool", total, swapped(ofTwo(jsonContains))},
		{508, "?", "jsonb text: bool", total, ofTwo(jsonHasKey)},
		{509, "?|", "jsonb text...: bool", total | lenient, jsonHasKeys(true)},
		{510, "?&", "jsonb text...: bool", total | lenient, jsonHasKeys(false)},
		{511, "||", "jsonb jsonb: jsonb", 0, ofTwo(jsonJoin)},
		{512, "-", each("text int4", "jsonb T: jsonb"), 0, jsonDelete},
		{513, "jsonb_typeof", "jsonb: text", total, onText(jsonTypeOf)},
		{514, "jsonb_array_length", "jsonb: int4", 0, ofOne(jsonArrayLength)},
		{515, "jsonb_strip_nulls", "jsonb: jsonb", total, onText(stripNulls)},
		{516, "to_jsonb", "any: jsonb", 0, buildJSON("", "")},
		{517, "jsonb_build_array", "any...: jsonb", lenient | neverNull, buildJSON("[", "]")},
		{518, "jsonb_build_object", "any...: jsonb", lenient | neverNull, buildJSON("{", "}")},
	}},
	{"Aggregates", []function{
		{900, "count", "any?: int8", 0, nil},
		{901, "sum", "int2: int8, int4: int8, int8: numeric, " + each("numeric float4 float8 interval", "T: T"), 0, nil},
		{902, "avg", each(integers+" numeric", "T: numeric") + ", float4: float8, float8: float8, interval: interval", 0, nil},
		{903, "min", each(numbers+" text char enum "+times, "T: T"), 0, nil},
		{904, "max", each(numbers+" text char enum "+times, "T: T"), 0, nil},
		{905, "bool_and", "bool: bool", 0, nil},
		{906, "bool_or", "bool: bool", 0, nil},
		{907, "every", "bool: bool", 0, nil},
	}},
}
