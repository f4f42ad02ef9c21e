package expr

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Rule Q168. Only an input that PostgreSQL rejects too becomes a false or a null.
func TestValidity_HidesNoLimitOfTheNodes(t *testing.T) {
	const fails, invalid, valid = "an error", "invalid", "valid"
	session, err := value.NewSession(nil)
	require.NoError(t, err)
	outcome := func(e *planv1.Expr) string {
		f, err := Compile(session, e)
		require.NoError(t, err)
		switch v, err := f(nil); {
		case err != nil:
			return fails
		case v.IsNull() || kindOf(e) == boolean && !v.Bool():
			return invalid
		}
		return valid
	}
	constant := func(s string, kind planv1.Kind) *planv1.Expr { return Constant(value.Text(s), value.TypeOf(kind)) }
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	for _, c := range []struct {
		kind        planv1.Kind
		input, want string
	}{
		{timestamp, "Sun, 29 Mar 2026 14:30:00 GMT", fails}, {timestamp, "20260329T143000Z", fails}, {date, "29-Mar-2026", fails},
		{timestamp, "2026-03-29 14:30:00 MSK", fails}, {date, "today", fails}, {interval, "P0001-02-03", fails}, {planv1.Kind_KIND_FLOAT8, "0x1p3", fails},
		{jsonb, nested(1002), fails}, {jsonText, nested(10001), fails},
		{date, "n/a", invalid}, {timestamp, "1774794600", invalid}, {timestamp, "2026-02-30", invalid}, {interval, "5 apples", invalid}, {integer, "1.5", invalid},
		{integer, "1_000", valid}, {interval, "infinity", valid}, {date, "2026-03-29", valid},
	} {
		typ := value.TypeOf(c.kind)
		if got := outcome(IsValidInput(constant(c.input, text), typ)); got != c.want {
			t.Errorf("pg_input_is_valid for the %s %.40q gives %s, want %s", value.TypeName(typ), c.input, got, c.want)
		}
		search := SearchJSON(JSONValue, constant(`"`+c.input+`"`, jsonb), constant("$", text), Constant(null, typ), Constant(null, typ), 0)
		if got := outcome(search); got != c.want && !value.IsDocument(typ) {
			t.Errorf("JSON_VALUE for the %s %q gives %s, want %s", value.TypeName(typ), c.input, got, c.want)
		}
	}
	if got := outcome(IsJSON(constant(nested(10001), text), "value", false)); got != fails {
		t.Errorf("IS JSON for a deep document gives %s, want an error", got)
	}
}
