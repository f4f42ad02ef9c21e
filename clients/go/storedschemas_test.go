package holdfast

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSpec_DescribesWhatWindowsAndBuiltInOperatorsStore(t *testing.T) {
	type account struct{ User string }
	env := GetExecutionEnvironment()
	source := kafka.NewSource("accounts", kafka.Properties{"bootstrap.servers": "unused:1"})
	accounts := KeyBy(FromSource(env, "accounts", source, JSON[account]), func(a account) string { return a.User })
	ReduceWindow(Window(accounts, CountWindows(2)), "reduce", ReduceFunc[account](func(a, _ account) (account, error) { return a, nil })).Print()
	AggregateWindow(Window(accounts, CountWindows(2)), "count", Count[account]()).Print()
	Distinct(accounts, "distinct", time.Second).Print()
	spec, err := env.job.Spec("job")
	require.NoError(t, err)
	var got []string
	for _, o := range spec.Operators {
		for part, schema := range o.Schemas {
			if strings.Contains(schema, `"User"`) {
				got = append(got, o.Uid+"/"+part)
			}
		}
	}
	if want := []string{"reduce/accumulators", "distinct/values"}; !slices.Equal(got, want) {
		t.Errorf("the field is described for %q, want %q", got, want)
	}
}
