package expr_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// arrayShapes has texts of arrays, in which x stands for an element.
const arrayShapes = "{}|{x}|{x}|{x,x}|{x,x}| { x , x,x } |{x,x,x,x}|[0:1]={x,x}|[-2:0]={x,x,x}|{{x,x}}|{{x,x},{x,x}}|[2:3][1:1]={{x},{x}}|{{{x},{x}}}"

var elementMark = regexp.MustCompile("x")

func (g *generator) arraySample(kind planv1.Kind) string {
	few := []string{g.sample(kind), g.sample(kind), strings.Split(extremes[kind], "|")[0]}
	return elementMark.ReplaceAllStringFunc(g.oneOf(arrayShapes), func(string) string {
		if g.oneIn(8) {
			return "nuLL"
		}
		return `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(pick(g, few)) + `"`
	})
}

func (g *generator) sampleOf(t *planv1.Type) string {
	switch {
	case t.Element != nil:
		return g.arraySample(t.Element.Kind)
	case t.Kind != planv1.Kind_KIND_JSON:
		return g.sample(t.Kind)
	case g.oneIn(30):
		return g.oneOf(`{"a":1,"b":"\u0000"}|["\ud83d"]|{"\u0061":{"b":1},"a":{}}`)
	}
	return g.oneOf("| ") + strings.NewReplacer(",", " ,  ", ":", " : ", "[", "[\n", "}", " }").Replace(g.sample(jsonb)) + g.oneOf("|\t")
}

// containerForms has the forms of an array A, an element E, a row R, a json J, a path P, a subscript I, any value V, and a whole
// expression W. T is the type of the elements, U another type, S a text, O a comparison, and C the literal of an array.
var containerForms = map[rune]string{
	'A': "array[E];array[E, E, E];array[A, A];array[[E, E], [E, E]];(array[E, E]::T[]);(array[]::T[]);(C::T[]);(A::T[]);(A || A);(A || E);(E || A);" +
		"(A || C);array_cat(A, A);array_append(A, E);array_prepend(E, A);array_remove(A, E);array_replace(A, E, E);((A)[I:I]);((A)[:I]);((A)[I:][I]);" +
		"coalesce(A, A);nullif(A, A);greatest(A, A);(A::text::T[]);case when bool_0 then A else C end",
	'E': "((A)[I]);((A)[I][I]);((row(E, A)).f1)",
	'R': "row(E, A);nullif(row(E, A), row(E, A));case when bool_0 then row(E, A) end",
	'J': "to_json(V);array_to_json(A);row_to_json(R);json_build_array(V, V);json_build_object('a', V, E, V);json_build_object();(J -> 'a');" +
		"(J -> I);(J #> P);json_extract_path(J, 'b', '0');(jsonb_0::json);(J::text::json)",
	'P': "'{}';'{a}';'{a,b}';'{-1}';'{0,a}';'{a,null}';array['a', S];string_to_array(S, ',');text_0s;(array['a'] || (text_0s)[1:0])",
	'V': "A;E;R;J;array[R];row(R, J, S);array[J]",
	'W': "A;A;A;A;A;A;E;J;J;J;V;A O A;A O C;R O R;A is distinct from A;A in (A, C);A @> A;A <@ C;A && A;E O any (A);E O all (A);E O any (A::U[]);" +
		"S like any (text_0s);A::U[];A::text;R::text;R is null;R is not null;cardinality(A);array_ndims(A);array_length(A, I);array_lower(A, I);" +
		"array_upper(A, 1);array_position(A, E);array_position(A, E, I);array_to_string(A, S);array_to_string(A, ',', S);string_to_array(S, S);" +
		"string_to_array(S, 'a', S);regexp_match(S, '(a)(b)?');regexp_match(S, 'a+', 'i');regexp_split_to_array(S, '[ ,]+');concat(V, V);to_jsonb(V);" +
		"J ->> 'a';J ->> I;J #>> P;json_extract_path_text(J, variadic P);json_typeof(J);json_array_length(J);J::jsonb;jsonb_0 #> P;jsonb_0 #>> P;" +
		"jsonb_0 ?| P;jsonb_0 ?& P;jsonb_0 - P::text[];(A collate \"default\") O A",
	'I': "1;1;1;2;2;0;-1;3;int2_0",
	'O': "=;=;<>;<;<=;>;>=",
}

// container returns an expression of one of the containerForms.
func (g *generator) container(form rune, kind planv1.Kind, depth int) (e string) {
	switch {
	case form == 'T':
		return g.typeName(kind)
	case form == 'U':
		return g.typeName(min(max(kind+planv1.Kind(g.IntN(5))-2, boolean), enum))
	case form == 'C':
		return quote(g.arraySample(kind))
	case form == 'S':
		e = g.leaf(text)
	case form == 'A' && depth <= 0:
		e = columnName(kind, g.IntN(columnsPerKind)) + "s"
	case form == 'E' && (depth <= 0 || g.oneIn(2)):
		e = g.leaf(kind)
	case form == 'J' && depth <= 0:
		e = "json_0"
	case containerForms[form] == "":
		return string(form)
	default:
		for _, c := range pick(g, strings.Split(containerForms[form], ";")) {
			e += g.container(c, kind, depth-1-g.IntN(2))
		}
	}
	if form != 'O' {
		g.parts = append(g.parts, e)
	}
	return e
}

// checkContainers compares expressions of arrays, rows and json.
func (d *database) checkContainers(t *testing.T) {
	count := *expressions / 2
	verdicts := d.compareAll(t, count, func() string { return d.container('W', d.kind(), 2+d.IntN(2)) })
	if !t.Failed() && verdicts[equal] < count*6/10 {
		t.Errorf("want values for at least 60%% of the expressions, got %v", verdicts)
	}
	d.compareAll(t, count/10, func() string { return quote("{"+d.chain(5, `a|a|b| | |,|,|"|"x,"|\|\ |null|é`)+"}") + "::text[]" })
}

// checkPowers allows a difference in the last digit, unless the result is a whole number.
func (d *database) checkPowers(t *testing.T) {
	var queries []string
	for range *expressions / 5 {
		x, y := quote(d.sample(float8))+"::float8", quote(d.sample(pick(d.generator, []planv1.Kind{integer, float8})))+"::float8"
		queries = append(queries, "SELECT "+pick(d.generator, []string{
			"ln(" + x + ")", "log(" + x + ")", "exp(" + x + ")", x + " ^ " + y, "power(1.0001::float8, " + x + ")",
			"log10(10 ^ round(" + y + "))", // near 1, the logarithm would magnify the last digit of the power
		}))
	}
	for i, want := range d.ask(t, queries...) {
		e, _, err := bind(d.session, strings.TrimPrefix(queries[i], "SELECT "))
		if err != nil || want.code != "" {
			if codeOf(err) != want.code {
				t.Errorf("differs from PostgreSQL: %s: got the error %v, want %q", queries[i], err, want.message)
			}
			continue
		}
		got, _ := expr.ConstantValue(e)
		wanted, err := value.ParseFloat(float8, want.rows[0])
		require.NoError(t, err)
		if steps := got.Int() - wanted.Int(); steps != 0 && (max(steps, -steps) > 2 || len(want.rows[0]) < 4) {
			t.Errorf("differs from PostgreSQL: %s: got %v, want %v", queries[i], got.Float(), wanted.Float())
		}
	}
}

// Rules Q55, Q57 and Q59.
func TestEncodings_OfContainersStayAsStored(t *testing.T) {
	d := database{session: newSession(t, nil)}
	var lines []string
	note := func(name string, e *planv1.Expr) {
		v, err := d.evaluate(e, nil)
		require.NoError(t, err)
		descending, err := value.AppendSortKey(nil, &planv1.SortKey{Type: e.Type, Descending: true}, v)
		require.NoError(t, err)
		lines = append(lines, fmt.Sprintf("%s row %x key %x descending %x json %s", name,
			value.AppendRow(nil, value.Row{v}), value.AppendKey(nil, e.Type, v), descending, value.AppendJSON(nil, d.session, e.Type, v)))
	}
	for _, sql := range []string{
		"'{}'::int[]", "ARRAY[1, NULL, -300]", "'[0:1][-1:-1]={{1.50},{NaN}}'::numeric[]", "'{a,\"\"}'::char(2)[]", "'{happy,sad}'::mood[]",
		"ROW()", "ROW(1, NULL, 'ok'::mood, ARRAY[ROW(interval '1 day')])", `' {"a" : "b c"}'::json`, "ln(3)", "exp(1)", "log(1000)", "3 ^ pi()",
	} {
		note(sql, mustBind(t, sql))
	}
	for _, call := range [][2]string{
		{"tiebreaker", "'ab'::bytea"}, {"tiebreaker", "repeat('a', 50)::bytea"}, {"jsonb_order", `'{"a":[1.0,null,true,"b"]}'::jsonb`},
	} {
		e, err := expr.Apply(call[0], mustBind(t, call[1]))
		require.NoError(t, err)
		note(call[0]+" "+call[1], e)
	}
	expr.CheckGolden(t, "testdata/containers.txt", lines)
}

func TestArrays_ThatExplodeFail(t *testing.T) {
	d := database{session: newSession(t, nil)}
	for _, sql := range []string{
		"string_to_array(repeat(text_0, 300000), NULL)",
		"ARRAY[repeat(text_0, 300000)] || repeat(text_0, 300000)",
		"array_replace(string_to_array(repeat(text_0, 99), NULL), 'w', repeat(text_0, 9999))",
		"array_to_string(string_to_array(repeat(text_0, 99), NULL), repeat(text_0, 9999))",
		"('{' || repeat('1e-16000,', 9999) || int4_0 || '}')::numeric[]",
		"string_to_array(text_0, NULL)::char(9999999)[]",
		strings.Repeat("ROW(", 12) + `repeat('"', 99999 + int4_0)` + strings.Repeat(")", 12),
	} {
		if _, err := d.evaluate(mustBind(t, sql), usualRow(t)); !errors.Is(err, value.ErrTooLarge) {
			t.Errorf("%s: got the error %v, want that the result is too large", sql, err)
		}
	}
}

func TestArrays_FromJSON(t *testing.T) {
	d := database{session: newSession(t, nil)}
	of := value.ArrayOf(typeOf(integer))
	for raw, want := range map[string]string{
		`[ ]`: "{}", `[1, null, "2", 3.0]`: "{1,NULL,2,3}", `[[1],[2]]`: "{{1},{2}}", `"[0:0]={7}"`: "[0:0]={7}", `"[7]"`: "{7}",
		`[[1],2]`: "equal lengths", `[1,[]]`: "equal lengths", `[[1],[]]`: "equal lengths", `{}`: "must be a list", `["a"]`: "type integer",
		`[[[[[[[1]]]]]]]`: "dimensions",
	} {
		v, err := value.ParseJSON(d.session, of, []byte(raw))
		if got := d.print(of, v); got != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %s and the error %v, want %s", raw, got, err, want)
		}
	}
}
