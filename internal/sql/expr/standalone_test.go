//go:build full

package expr_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// TestOracle_Standalone compares the functions that the nodes compute only without a database (rule Q168).
func TestOracle_Standalone(t *testing.T) {
	d := openDatabase(t, postgrestest.Start(t, "log_min_messages=fatal"), 0, settings("c", "C.UTF-8", "Europe/Berlin", "MDY"))
	t.Logf("to repeat this run, pass -seed=%d", *seed)
	t.Run("trigonometry", d.checkTrigonometry)
	t.Run("own limits", d.checkOwnLimits)
	if d.version < 18 {
		t.Log("SQL/JSON and pg_input_is_valid are compared only with PostgreSQL 18 or newer")
		return
	}
	for name, next := range map[string]func() string{"paths": d.pathSearch, "is json": d.jsonPredicate, "validity": d.validity} {
		t.Run(name, func(t *testing.T) {
			if verdicts := d.compareAll(t, *expressions, next); !t.Failed() && verdicts[equal] < *expressions/2 {
				t.Errorf("want values for half of the expressions, got %v", verdicts)
			}
		})
	}
}

func (g *generator) pathSearch() string {
	document := quote(strings.ReplaceAll(g.document(3), `"b",`, g.oneOf(`"b",|"12",|"2024-01-02",|true,|1e3,|"x\ny",`))) + g.oneOf("|::jsonb|::json|::text")
	types := "text|int|bigint|numeric|numeric(3,1)|float8|bool|date|timestamptz|varchar(1)|char(3)|int[]"
	// In PostgreSQL 18, the result for a null document, and that of RETURNING jsonb, can depend on the row before.
	if g.oneIn(4) {
		document = g.oneOf("coalesce(jsonb_0, '1')|coalesce(json_0, '1')|coalesce(text_0, '1')|nullif(text_0, text_0)|NULL::jsonb")
	} else {
		types += "|jsonb"
	}
	path := g.oneOf("$|$|$|lax $|strict $") + g.chain(3, `.a|.a|.b|."1"|.ab|[0]|[1]|[last]|[*]|.*`)
	behaviours := func(choices string) string {
		return g.oneOf("||"+strings.ReplaceAll(choices+"|", "|", " ON EMPTY|")) + g.oneOf("||"+strings.ReplaceAll(choices+"|", "|", " ON ERROR|"))
	}
	switch g.IntN(4) {
	case 0:
		return fmt.Sprintf("JSON_EXISTS(%s, '%s'%s)", document, path, g.oneOf("|| TRUE ON ERROR| UNKNOWN ON ERROR| ERROR ON ERROR"))
	case 1:
		return fmt.Sprintf("JSON_QUERY(%s, '%s'%s%s%s)", document, path, g.oneOf("|| RETURNING text| RETURNING json| RETURNING varchar(3)"),
			g.oneOf("|| WITH WRAPPER| WITH CONDITIONAL WRAPPER| WITHOUT WRAPPER"), behaviours(" NULL| ERROR| EMPTY ARRAY| EMPTY OBJECT| DEFAULT '7'"))
	}
	return fmt.Sprintf("JSON_VALUE(%s, '%s'%s%s)", document, path, g.oneOf("| RETURNING "+g.oneOf(types)), behaviours(" NULL| ERROR| DEFAULT '1'"))
}

func (g *generator) jsonPredicate() string {
	operand := pick(g, []string{quote(g.document(3)), quote(g.damaged(planv1.Kind_KIND_JSONB)) + "::text", g.oneOf("jsonb_0|json_0|text_0|varchar_0")})
	return operand + g.oneOf(" IS JSON| IS NOT JSON") + g.oneOf("| VALUE| SCALAR| ARRAY| OBJECT") + g.oneOf("|| WITH UNIQUE KEYS| WITHOUT UNIQUE")
}

// validity leaves out unusual spellings of times, and hexadecimal floats, which the nodes do not read.
func (g *generator) validity() string {
	kind := g.kind()
	for kind == enum {
		kind = g.kind()
	}
	name, text := g.typeName(kind), g.sample(kind)
	switch isTime := strings.Contains(name, "time") || strings.Contains(name, "date") || strings.Contains(name, "interval"); {
	case g.oneIn(2):
	case isTime:
		text = g.oneOf("|n/a|abc123")
		if strings.Contains(name, "date") || strings.Contains(name, "timestamp") {
			text = g.oneOf(text + "|2024-02-30|2024-13-01 10:00|25:61:00|1774794600|2024-03")
		}
	default:
		text = g.damaged(kind)
	}
	if kind == planv1.Kind_KIND_FLOAT4 || kind == planv1.Kind_KIND_FLOAT8 {
		text = strings.ReplaceAll(text, "x", "y")
	}
	return fmt.Sprintf("pg_input_is_valid(%s, %s)", quote(text), quote(name))
}

// checkOwnLimits makes sure that no time which PostgreSQL reads counts as invalid.
func (d *database) checkOwnLimits(t *testing.T) {
	const parts = "2026|26|03|3|29|088|1430|143000|260329|20260329|1774790101|2026-03-29|29-Mar-2026|03/29/26|14:30|14:30:00.5|25:00|Mar|march|Sun|" +
		"GMT|MSK|Z|z|Japan|Europe/Berlin|abc3|+02|-0330|pm|BC|AD|at|on|J2461129|T|y2026m03d29|h14|epoch|infinity|allballs|dst|1.5|1-2|day|days|qtr|ago|@|P1D|PT|n/a"
	var texts, queries []string
	var kinds []planv1.Kind
	for range 5 * *expressions {
		text := d.oneOf(parts)
		for range d.IntN(4) {
			text += d.oneOf(" | | | |, |-|T|.|/|") + d.oneOf(parts)
		}
		kind := pick(d.generator, []planv1.Kind{planv1.Kind_KIND_DATE, planv1.Kind_KIND_TIME, planv1.Kind_KIND_TIMESTAMP, planv1.Kind_KIND_TIMESTAMPTZ, interval})
		texts, kinds = append(texts, text), append(kinds, kind)
		queries = append(queries, fmt.Sprintf("SELECT %s::%s", quote(text), value.KindName(kind)))
	}
	for i, want := range d.ask(t, queries...) {
		if _, err := value.Parse(d.session, value.TypeOf(kinds[i]), texts[i]); err != nil && !value.IsOwnLimit(err) && want.code == "" {
			t.Errorf("%s is %s, but counts as invalid: %v", queries[i], want.rows[0], err)
		}
	}
}

// checkTrigonometry allows for the last bits, in which the C libraries differ from each other too.
func (d *database) checkTrigonometry(t *testing.T) {
	argument := func() string {
		if d.oneIn(3) {
			return quote(d.oneOf("0|-0|0.5|-0.5|1|-1|2|30|45|-60|90|180|270|360|1e22|1e308|5e-324|NaN|Infinity|-Infinity|3.141592653589793")) + "::float8"
		}
		return fmt.Sprintf("'%g'::float8", d.NormFloat64()*math.Pow(10, float64(d.IntN(8)-4)))
	}
	var queries []string
	for range *expressions {
		name := d.oneOf("sin|cos|tan|cot|asin|acos|atan|atan2|sind|cosd|tand|cotd|asind|acosd|atand|atan2d|degrees|radians")
		arguments := argument()
		if strings.HasPrefix(name, "atan2") {
			arguments += ", " + argument()
		}
		queries = append(queries, fmt.Sprintf("SELECT %s(%s)", name, arguments))
	}
	inexact := 0
	for i, want := range d.ask(t, queries...) {
		e, _, err := bind(d.session, strings.TrimPrefix(queries[i], "SELECT "))
		var v value.Value
		if err == nil {
			v, err = d.evaluate(e, nil)
		}
		if err != nil || want.code != "" {
			if codeOf(err) != want.code {
				t.Errorf("%s fails with %v, want %s %s", queries[i], err, want.code, want.message)
			}
			continue
		}
		if got := d.print(e.Type, v); got != want.rows[0] {
			inexact++
			wanted, _ := strconv.ParseFloat(want.rows[0], 64)
			if isClose := math.Abs(v.Float()/wanted-1) < 1e-15; !isClose {
				t.Errorf("%s is %s, want %s", queries[i], got, want.rows[0])
			}
		}
	}
	t.Logf("%d of %d results differ in their last bits", inexact, len(queries))
	if inexact > len(queries)/50 {
		t.Error("want at most 2% of them")
	}
}
