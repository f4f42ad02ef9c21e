package expr_test

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/jackc/pgx/v5/pgtype"
	"golang.org/x/text/unicode/rangetable"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	"github.com/holdfast-io/holdfast/internal/testseed"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

var (
	seed        = flag.Uint64("seed", testseed.First(), "the seed of the generated values and expressions")
	expressions = flag.Int("expressions", 5000, "the number of expressions for each database")
)

func settings(provider, locale, zone, order string) *planv1.Session {
	return &planv1.Session{TimeZone: zone, DateStyle: "ISO, " + order, Collation: &planv1.Collation{Provider: provider, Collate: locale, Ctype: locale}}
}

// eachDatabase runs a test in several zones and locales. The server may lack all locales but the first.
func eachDatabase(t *testing.T, test func(*testing.T, *database)) {
	server := postgrestest.Start(t, "log_min_messages=fatal", "jit=off", "autovacuum=off")
	if server.Version(t) < 14 {
		t.Skip("expressions follow PostgreSQL 14 and newer; older servers differ in infinities, intervals and column names")
	}
	server.ProvideEnglish()
	t.Logf("to repeat this run, pass -seed=%d", *seed)
	for i, s := range []*planv1.Session{
		settings("c", "C", "Europe/Berlin", "DMY"),
		settings("c", "C.UTF-8", "UTC", "MDY"),
		settings("i", "en-US", "America/New_York", "MDY"),
		settings("c", "en_US.UTF-8", "Australia/Lord_Howe", "MDY"),
		settings("b", "C.UTF-8", "America/Sao_Paulo", "DMY"),
	} {
		t.Run(s.Collation.Provider+"-"+s.Collation.Ctype, func(t *testing.T) {
			if d := openDatabase(t, server, i, s); d != nil {
				test(t, d)
			}
		})
	}
}

// trial is an expression over one table.
type trial struct {
	sql   string
	parts []string
	table int
}

// The verdicts that are no difference.
const (
	equal         = "equal values"
	equalError    = "equal errors"
	bothRefuse    = "refused by both"
	refusedEarly  = "refused when planned"
	refusedLate   = "refused for a row"
	otherError    = "another of several errors"
	errorAvoided  = "error in a part that cannot change the result"
	wrappedAround = "overflow that PostgreSQL misses"
)

// compareAll compares generated expressions, and returns the number of each verdict.
func (d *database) compareAll(t *testing.T, count int, next func() string) map[string]int {
	const batch, enough = 200, 40
	verdicts := map[string]int{}
	for ; count > 0 && verdicts["different"] < enough; count -= batch {
		trials, queries := make([]trial, min(batch, count)), make([]string, min(batch, count))
		for i := range trials {
			d.parts = nil
			sql := next()
			trials[i] = trial{sql, d.parts, d.IntN(tableCount)}
			queries[i] = fmt.Sprintf("SELECT %s FROM t%d", sql, trials[i].table)
		}
		for i, want := range d.ask(t, queries...) {
			verdict, err := d.compare(t, trials[i], want)
			if err != nil {
				verdict = "different"
				t.Errorf("differs from PostgreSQL: %q: %v", trials[i].sql, err)
			}
			verdicts[verdict]++
		}
	}
	t.Log(verdicts)
	return verdicts
}

func (d *database) compare(t *testing.T, tr trial, want answer) (string, error) {
	e, name, err := bind(d.session, tr.sql)
	if err != nil {
		return d.compareRefusal(t, tr, err, want)
	}
	if d.version < 15 && name == "?column?" && want.field.Name == "bool" { // the name of a bare TRUE or FALSE
		name = "bool"
	}
	if err := compareColumn(tr.sql, e.Type, name, want); err != nil {
		return "", err
	}
	evaluate, err := expr.Compile(d.session, e)
	if err != nil || expr.Format(e, nil) == "" {
		return "", fmt.Errorf("bound, but not compiled: %w", err)
	}
	for i, row := range d.tables[tr.table] {
		v, err := evaluate(row)
		switch {
		case err != nil && !expr.MayFail(e):
			return "", fmt.Errorf("MayFail is false, but: %w", err)
		case err != nil || i == len(want.rows):
			return d.compareFailure(t, tr, i, err, want)
		case d.print(e.Type, v) != want.rows[i] && d.wrapsToTime(tr, i):
			return wrappedAround, nil
		case d.print(e.Type, v) != want.rows[i]:
			return "", fmt.Errorf("got %.200q, want %.200q for%s", d.print(e.Type, v), want.rows[i], d.inputs(tr, i))
		case v.IsNull() && expr.NotNull(e, func(column int) bool { return !row[column].IsNull() }):
			return "", errors.New("NotNull is true, but the value is NULL")
		case !d.keysAgree(e, row, v):
			return "", fmt.Errorf("the keys contradict the equality for%s", d.inputs(tr, i))
		}
	}
	return equal, nil
}

var branching = regexp.MustCompile(`(?i)case|coalesce`)

var builtinTypes = pgtype.NewMap()

// typeWithOID takes any type that is not built in for the enum, or for its array.
func typeWithOID(oid uint32, isArray bool) *planv1.Type {
	t := value.Variant(mood, nil, nil)
	if builtin, ok := builtinTypes.TypeForOID(oid); ok {
		t = typeOf(cmp.Or(value.BuiltinKinds()[strings.TrimPrefix(builtin.Name, "_")], planv1.Kind_KIND_RECORD))
		isArray = builtin.Name[0] == '_'
	}
	if isArray {
		return value.ArrayOf(t)
	}
	return t
}

func compareColumn(sql string, got *planv1.Type, name string, want answer) error {
	if want.field.Name == "" {
		return nil
	}
	wanted := typeWithOID(want.field.DataTypeOID, got.Element != nil)
	// PostgreSQL describes a column after it has removed dead branches, which may change the modifier that a view would have.
	if branching.MatchString(sql) && (got.Modifier == nil || !slices.ContainsFunc(want.rows, func(s string) bool { return s != nullText })) {
		wanted.Modifier = got.Modifier
	} else if want.field.TypeModifier >= 0 {
		wanted.Modifier = &want.field.TypeModifier
	}
	if value.TypeName(got) != value.TypeName(wanted) || name != want.field.Name {
		return fmt.Errorf("got the column %s %s, want %s %s", name, value.TypeName(got), want.field.Name, value.TypeName(wanted))
	}
	return nil
}

func (d *database) evaluate(e *planv1.Expr, row value.Row) (value.Value, error) {
	evaluate, err := expr.Compile(d.session, e)
	if err != nil {
		return value.Value{}, err
	}
	return evaluate(row)
}

func (d *database) keysAgree(e *planv1.Expr, row value.Row, result value.Value) bool {
	left, right, nullsMatch, ok := expr.Equality(e)
	if !ok {
		return true
	}
	a, _ := d.evaluate(left, row)
	b, _ := d.evaluate(right, row)
	same := bytes.Equal(value.AppendKey(nil, left.Type, a), value.AppendKey(nil, right.Type, b))
	return result.Bool() == (same && (nullsMatch || !a.IsNull()))
}

func (d *database) inputs(tr trial, row int) (shown string) {
	for i, c := range columns {
		if strings.Contains(tr.sql, c.Name) {
			shown += fmt.Sprintf(" %s=%.60q", c.Name, d.print(c.Type, d.tables[tr.table][row][i]))
		}
	}
	return shown
}

func (d *database) compareRefusal(t *testing.T, tr trial, err error, want answer) (string, error) {
	refused, ok := errors.AsType[*refusal.Error](err)
	switch {
	case !ok || refused.Offset < 0:
		return "", fmt.Errorf("a refusal without a position: %w", err)
	case refused.Code == want.code:
		return equalError, nil
	case want.field.Name == "":
		return bothRefuse, nil
	case refused.Code == refusal.CodeUnsupported || refused.Code == "42P21" && branching.MatchString(tr.sql): // CASE x weakens COLLATE
		return refusedEarly, nil
	case missingOverload.MatchString(refused.Message):
		return refusedEarly, nil
	case d.wrapsAround(err):
		return wrappedAround, nil
	case refused.Code[:2] != "42" && d.partFails(t, tr, 0, refused.Code), refused.Code == value.CodeOutOfRange && junctions.MatchString(tr.sql):
		return refusedEarly, nil // a constant that fails, and that PostgreSQL evaluates only if a row needs it
	}
	return "", fmt.Errorf("refused with %s %w, want %.40q %s", refused.Code, err, want.rows, want.message)
}

// missingOverload matches the calls that PostgreSQL also has for bytea, for a time with a zone, or with further arguments.
var missingOverload = regexp.MustCompile(`(bytea.*|timezone\(\w+, time w.*|regexp_replace\(.*) does not exist or is not supported`)

// compareFailure compares a row on which Holdfast or PostgreSQL fails.
func (d *database) compareFailure(t *testing.T, tr trial, row int, err error, want answer) (string, error) {
	code, theyFail := codeOf(err), row == len(want.rows)
	switch {
	case strings.HasPrefix(want.code, "42") && want.field.Name == "":
	case theyFail && code == want.code:
		return equalError, nil
	case code == value.CodeUnsupported:
		return refusedLate, nil
	case d.wrapsAround(err):
		return wrappedAround, nil
	case theyFail && err != nil && (d.partFails(t, tr, row, code) || d.hidesError(tr, row, want.code)):
		return otherError, nil
	case err == nil && junctions.MatchString(tr.sql) && d.hidesError(tr, row, want.code), err == nil && d.foldsAway(tr):
		return errorAvoided, nil
	}
	return "", fmt.Errorf("got the error %s %v, want %.60q %s %s for%s", code, fmt.Sprint(err), want.rows[row:min(row+1, len(want.rows))], want.code, want.message, d.inputs(tr, row))
}

// junctions matches the constructs that become AND or OR.
var junctions = regexp.MustCompile(`(?i) (and|or|in|any|all) |row\(|\) ([=<>!]+|is distinct from) \(|\) is (not )?null`)

// wrapsAround reports whether an error is an overflow of time, for which older versions of PostgreSQL may return nonsense.
func (d *database) wrapsAround(err error) bool {
	return err != nil && d.version < 17 && (err.Error() == value.ErrIntervalRange.Error() || err.Error() == value.ErrTimestampRange.Error())
}

// wrapsToTime reports whether the longest interval may be cast to a time, which older versions of PostgreSQL turn into 28 hours if it is negative.
func (d *database) wrapsToTime(tr trial, row int) bool {
	return d.version < 17 && strings.Contains(tr.sql, "AS time without") && strings.Contains(tr.sql+d.inputs(tr, row), "2562047788:")
}

// foldsAway reports whether a constant lets Holdfast skip a part of the expression. PostgreSQL folds fewer constants.
func (d *database) foldsAway(tr trial) bool {
	return slices.ContainsFunc(tr.parts, func(part string) bool {
		e, _, err := bind(d.session, part)
		v, constant := expr.ConstantValue(e)
		return err != nil || constant && (v.IsNull() || d.inputs(trial{sql: part}, 0) != "")
	})
}

// partFails reports whether PostgreSQL has an error for a part of the expression.
func (d *database) partFails(t *testing.T, tr trial, row int, code string) bool {
	return slices.ContainsFunc(tr.parts, func(part string) bool {
		return d.ask(t, fmt.Sprintf("SELECT %s FROM t%d WHERE id = %d", part, tr.table, row))[0].code == code
	})
}

// hidesError reports whether Holdfast has an error for a part of the expression.
func (d *database) hidesError(tr trial, row int, code string) bool {
	var fails func(*planv1.Expr) bool
	fails = func(e *planv1.Expr) bool {
		_, err := d.evaluate(e, d.tables[tr.table][row])
		return codeOf(err) == code || codeOf(err) == value.CodeUnsupported || slices.ContainsFunc(e.GetCall().GetArguments(), fails)
	}
	return slices.ContainsFunc(tr.parts, func(part string) bool {
		e, _, err := bind(d.session, part)
		return codeOf(err) == code || err == nil && fails(e)
	})
}

// checkViews binds expressions as pg_get_viewdef prints them.
func (d *database) checkViews(t *testing.T) {
	d.compareAll(t, *expressions/20, func() string {
		for {
			sql := d.next()
			if _, _, err := bind(d.session, sql); err != nil {
				continue
			}
			view := d.ask(t, "BEGIN; CREATE VIEW v AS SELECT "+sql+" AS result FROM t0; SELECT pg_get_viewdef('v')", "ROLLBACK")[0]
			if view.code == "" {
				printed, _, _ := strings.Cut(strings.TrimPrefix(view.rows[0], " SELECT"), " AS result")
				if _, _, err := bind(d.session, printed); err != nil {
					t.Errorf("differs from PostgreSQL: the view %q is refused: %v", printed, err)
				}
				return strings.ReplaceAll(printed, "t0.", "")
			}
		}
	})
}

// checkPatterns compares the groups of patterns that can divide a text in many ways.
func (d *database) checkPatterns(t *testing.T) {
	d.compareAll(t, *expressions/5, func() string {
		pattern := d.several(2, 4, "", func() string {
			inner := d.several(1, 2, "|", func() string { return d.chain(2, "a|a|b|b|c|.|a*|b+|.*|a?|[^b]*|(a)|(b*)|^|$") })
			return pick(d.generator, []string{"(" + inner + ")", "(" + inner + ")?", "(?:" + inner + d.oneOf(")|)?|)+"), "a*", "(.*)", "b", "(b*)"})
		})
		return "concat_ws(' ', " + d.several(6, 6, ", ", func() string {
			return fmt.Sprintf(`regexp_replace('%s', '%s', '<\1,\2,\3,\4>'), substring('%[1]s', '%[2]s')`, d.chain(8, "a|a|b|b|c"), pattern)
		}) + ")"
	})
}

// checkAlphabet compares the case and the classes of the characters of Unicode 13, whose properties later versions have kept.
func (d *database) checkAlphabet(t *testing.T) {
	var characters []rune
	rangetable.Visit(rangetable.Assigned("13.0.0"), func(r rune) {
		if r != 0 && !unicode.In(r, unicode.Cs, unicode.Co, unicode.Han, unicode.Hangul) && !redefined.MatchString(string(r)) {
			characters = append(characters, r)
		}
	})
	for _, form := range []string{"lower(%s)", "upper(%s)", `%s ~ '\w'`, `%s ~ '\d'`, `%s ~ '\s'`, "%s ~ '[[:alpha:]]'"} {
		e, _, err := bind(d.session, fmt.Sprintf(form, "text_0"))
		require.NoError(t, err)
		evaluate, err := expr.Compile(d.session, e)
		require.NoError(t, err)
		want := d.ask(t, fmt.Sprintf("SELECT "+form+" FROM unnest(string_to_array(%s, NULL)) c", "c", quote(string(characters))))[0]
		row := make(value.Row, len(columns))
		var differing []rune
		for i, r := range characters {
			row[e.GetCall().Arguments[0].GetColumn()] = value.Text(string(r))
			if v, _ := evaluate(row); d.print(e.Type, v) != want.rows[i] {
				differing = append(differing, r)
			}
		}
		if len(differing) > 0 {
			t.Errorf("differs from PostgreSQL: %s for %+q", form, string(differing))
		}
	}
}

// redefined matches the characters that became letters, or got an upper case, in Unicode 15 or 16.
var redefined = regexp.MustCompile("[\u019b\u0264\u0363-\u036f\u0c04\u0f82\u0f83\u1dd3-\u1de6\U00011080\U00011081]")
