package expr_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func newSession(t testing.TB, settings *planv1.Session) *value.Session {
	s, err := value.NewSession(settings)
	require.NoError(t, err)
	return s
}

func TestEncodings_StayAsStored(t *testing.T) {
	var lines []string
	for kind := boolean; kind <= enum; kind++ {
		for sample := range strings.SplitSeq(extremes[kind], "|") {
			v, err := value.Parse(newSession(t, nil), typeOf(kind), sample)
			require.NoError(t, err)
			descending, err := value.AppendSortKey(nil, &planv1.SortKey{Type: typeOf(kind), Descending: true}, v)
			require.NoError(t, err)
			line := fmt.Sprintf("%s %q row %x key %x descending %x", value.KindName(kind), sample,
				value.AppendRow(nil, value.Row{v, {}}), value.AppendKey(nil, typeOf(kind), v), descending)
			for _, o := range expr.Overloads() {
				if (o.Name == "sum" || o.Name == "bool_or" || o.Name == "count") && max(o.Parameters[0], boolean) == kind {
					accumulator := newAccumulator(t, o.Name, kind)
					accumulator.Add(v, 3)
					line += fmt.Sprintf(" %s %x", o.Name, accumulator.Append(nil))
				}
			}
			lines = append(lines, line)
		}
	}
	expr.CheckGolden(t, "testdata/encodings.txt", lines)
}

// usual has an everyday value of some types.
var usual = map[planv1.Kind]string{
	boolean: "t", integer: "0", bigint: "1234567", float8: "12.5", numeric: "1234.56", text: "https://www.example.com/a?id=12", date: "2026-03-29",
	timestamp: "2026-03-29 12:00:00.123", timestamptz: "2026-03-29 12:00:00.123+02", interval: "1 mon 2 days 03:00:00", jsonb: `{"a": {"b": "c"}}`,
}

// usualRow has the usual values, and NULL for the other types.
func usualRow(t testing.TB) value.Row {
	row := make(value.Row, len(columns))
	for i, c := range columns {
		if sample, ok := usual[c.Type.Kind]; ok {
			var err error
			row[i], err = value.Parse(newSession(t, nil), c.Type, sample)
			require.NoError(t, err)
		}
	}
	return row
}

func mustBind(t testing.TB, sql string) *planv1.Expr {
	e, _, err := bind(newSession(t, nil), sql)
	require.NoError(t, err)
	return e
}

func TestEvaluate_Examples(t *testing.T) {
	d := database{session: newSession(t, nil)}
	tooLarge := value.ErrTooLarge.Error()
	for sql, want := range map[string]string{
		"1 / int4_0 > 0 AND int4_0 <> 0":                                "f",
		"1 / int4_0 > 0 OR int4_0 = 0":                                  "t",
		"1 / int4_0 > 0 AND int2_0 = 0":                                 "division by zero",
		"CASE WHEN 0 <> 0 THEN 1 / 0 ELSE int4_0 END":                   "0",
		"date '1998-12-01' - interval '90' day":                         "1998-09-02 00:00:00",
		"make_interval(days => 2, secs => 1.5)":                         "2 days 00:00:01.5",
		"CASE WHEN false THEN 1e400 ELSE float8_0 END":                  "12.5",
		"'1e 2'::numeric":                                               "100",
		"date(timestamptz_0)":                                           "2026-03-29",
		"trim(BOTH 'x' FROM 'xax') || position('b' IN 'ab')":            "a2",
		"'a%' LIKE 'a#%' ESCAPE '#'":                                    "t",
		"(regexp_match('a&id=7&b', '(&|^)id=([^&]*)'))[2]":              "7",
		`substring(text_0 FROM '^https?://(?:www\.)?([^/]+)')`:          "example.com",
		`(regexp_match('v1.25', '(\d+)(?:\.(\d+))?'))[2]`:               "25",
		"repeat(text_0, 2000000000)":                                    tooLarge,
		"lpad(text_0, 2000000000)":                                      tooLarge,
		"replace(repeat('a', 99999), 'a', repeat('b', 99999))":          tooLarge,
		`regexp_replace(repeat('a', 99999), '.*', repeat('\&', 99999))`: tooLarge,
		"repeat(text_0, 400000) || repeat(text_0, 400000)":              tooLarge,
		"('[' || repeat('1e-16000,', 9999) || '1]')::jsonb":             tooLarge,
		"repeat('[', 99999)::jsonb":                                     "a jsonb may be nested at most 1000 deep",
	} {
		e := mustBind(t, sql)
		v, err := d.evaluate(e, usualRow(t))
		got := fmt.Sprint(err)
		if err == nil {
			got = d.print(e.Type, v)
		}
		if got != want {
			t.Errorf("%s: got %.80s, want %s", sql, got, want)
		}
	}
}

func TestCompileFilter_NullDecides(t *testing.T) {
	for sql, want := range map[string]error{
		"1 / int4_0 > 0 AND int2_0 = 0":       nil,
		"NOT (1 / int4_0 > 0 OR int2_0 = 0)":  nil,
		"NOT (1 / int8_0 = 0 AND int2_0 = 0)": nil,
		"1 / int4_0 > 0 OR int2_0 = 0":        value.ErrDivisionByZero,
	} {
		filter, err := expr.CompileFilter(newSession(t, nil), mustBind(t, sql))
		require.NoError(t, err)
		if v, err := filter(usualRow(t)); v.Bool() || !errors.Is(err, want) {
			t.Errorf("%s: got %v and the error %v, want false and %v", sql, v.Bool(), err, want)
		}
	}
}

func TestBind_Refusals(t *testing.T) {
	unusual := settings("c", "tr_TR.UTF-8", "Asia/Shanghai", "DMY")
	unusual.DateStyle, unusual.IntervalStyle, unusual.ServerVersion = "German, DMY", "iso_8601", 180000
	unusual.RoundsFloats, unusual.EscapesBytes = true, true
	// The position of the refusal is marked with ».
	for marked, want := range map[string]string{
		"1 + »lengh2(text_0)":             "did you mean length?",
		"»ifnull(int4_0, 1)":              "did you mean coalesce?",
		"int4_0::»intger":                 "did you mean integer?",
		"»round(float8_0, 2)":             "(numeric, [int4])",
		"date_0 < »now()":                 "a query reads the clock",
		"date_0 < »current_date":          "CURRENT_DATE is not supported",
		"»'today'::date":                  "depends on the clock",
		"1 + »(SELECT 1)":                 "subquery in an expression",
		"»xmlagg(text_0)":                 "xmlagg() is not supported",
		"text_0 »< 'a'":                   `add COLLATE "C"`,
		"»upper(text_0)":                  `under the collation "tr_TR.UTF-8"`,
		"date_0»::text":                   "DateStyle",
		"»concat(interval_0)":             "IntervalStyle",
		"'a' »|| float8_0":                "extra_float_digits",
		"»to_jsonb(bytea_0)":              "bytea_output",
		"timestamp_0 »AT TIME ZONE 'CST'": "ambiguous",
		"text_0 »~ text_1":                "not constant",
		`text_0 »~ '\bword'`:              `the escape \b`,
		"»date_bin('1 month', timestamp_0, '2000-01-01')": "use date_trunc",
		"CASE WHEN bool_0 THEN 1 »/ 0 END":                "division by zero",
	} {
		before, after, _ := strings.Cut(marked, "»")
		_, _, err := bind(newSession(t, unusual), before+after)
		if refused, ok := errors.AsType[*refusal.Error](err); !ok || refused.Offset != len("SELECT "+before) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: want a refusal with %q, got %#v", marked, want, err)
		}
	}
}

func TestBind_LimitsRepeatedOperands(t *testing.T) {
	for _, form := range []string{
		"(%s BETWEEN bool_0 AND bool_1)", "(%s IN (bool_0, bool_1))", "((%s, 1) < (true, 2))",
		"CASE %s WHEN bool_0 THEN true WHEN bool_1 THEN false END",
	} {
		sql := "bool_0"
		for range 40 {
			sql = fmt.Sprintf(form, sql)
		}
		if _, _, err := bind(newSession(t, nil), sql); codeOf(err) != "54001" {
			t.Errorf("%s: want a refusal as too complex, got %v", form, err)
		}
	}
}

// hotPaths returns operations by name that must not allocate.
func hotPaths(t testing.TB) map[string]func() {
	s, row, buffer := newSession(t, nil), usualRow(t), make([]byte, 0, 1024)
	encoded, decoded := string(value.AppendRow(nil, row)), slices.Clone(row)
	paths := map[string]func(){
		"AppendRow": func() { value.AppendRow(buffer, row) },
		"DecodeRow": func() { _, _ = value.DecodeRow(decoded[:0], encoded) },
	}
	for _, sql := range []string{
		"int8_0 % 123 = 0 OR int4_0 + 1 IN (1, 2, 3)", "numeric_0 * (1 - numeric_1) * (1 + numeric_0)", "round(numeric_0 / 7, 2) > int8_0",
		"text_0 LIKE '%a_i%' AND split_part(text_0, '/', 3) <> ''", "date_bin('1 min', timestamptz_0 + interval_0, '2000-01-01')",
		"extract(hour FROM timestamp_0)", "jsonb_0 -> 'a' ->> 'b' = jsonb_0 #>> '{a,b}'", "greatest(nullif(int8_0, 1), 2)",
	} {
		evaluate, err := expr.Compile(s, mustBind(t, sql))
		require.NoError(t, err)
		paths[sql] = func() { _, _ = evaluate(row) }
	}
	for kind, sample := range usual {
		of, name := typeOf(kind), value.KindName(kind)
		v, _ := value.Parse(s, of, sample)
		raw := value.AppendJSON(nil, s, of, v)
		paths["AppendKey "+name] = func() { value.AppendKey(buffer, of, v) }
		paths["AppendJSON "+name] = func() { value.AppendJSON(buffer, s, of, v) }
		if kind != jsonb {
			paths["Parse "+name] = func() { _, _ = value.Parse(s, of, sample) }
		}
		if kind != jsonb && kind != text {
			paths["ParseJSON "+name] = func() { _, _ = value.ParseJSON(s, of, raw) }
		}
		if kind >= integer && kind <= numeric {
			sum := newAccumulator(t, "sum", kind)
			paths["Add "+name] = func() { sum.Add(v, 1) }
			if kind != float8 {
				sum.Add(v, 1)
				paths["Result "+name] = func() { _, _ = sum.Result() }
			}
		}
	}
	return paths
}

func TestHotPaths_DoNotAllocate(t *testing.T) {
	for name, run := range hotPaths(t) {
		if n := testing.AllocsPerRun(20, run); n > 0 {
			t.Errorf("%s allocates %v times", name, n)
		}
	}
}

func BenchmarkHotPaths(b *testing.B) {
	paths := hotPaths(b)
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		run := paths[name]
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				run()
			}
		})
	}
}

// FuzzDecode gives any bytes to the readers of text, JSON, rows and accumulators.
func FuzzDecode(f *testing.F) {
	d := database{session: newSession(f, &planv1.Session{ServerVersion: 180000})}
	seeds := [][]byte{value.AppendRow(nil, usualRow(f)), {2, 2, 0, 2, 9}}
	for kind := boolean; kind <= enum; kind++ {
		seeds = append(seeds, bytes.Split([]byte(extremes[kind]), []byte("|"))...)
	}
	seeds = append(seeds, bytes.Split([]byte(arrayShapes), []byte("|"))...)
	mutants.Fuzz(f, seeds, 4000, func(t *testing.T, data []byte) {
		for kind := boolean; kind <= enum; kind++ {
			if v, err := value.Parse(d.session, typeOf(kind), string(data)); err == nil {
				d.checkRoundTrips(t, typeOf(kind), v)
			}
			_, _ = value.ParseJSON(d.session, typeOf(kind), data)
		}
		texts := value.ArrayOf(typeOf(text))
		if v, err := value.Parse(d.session, texts, string(data)); err == nil {
			d.checkRoundTrips(t, texts, v)
		}
		_, _ = value.ParseJSON(d.session, texts, data)
		_, _ = value.DecodeRow(nil, string(data))
		for _, kind := range []planv1.Kind{numeric, float8, interval} {
			if average := newAccumulator(t, "avg", kind); average.Merge(data) == nil {
				_, _ = average.Result()
			}
		}
	})
}
