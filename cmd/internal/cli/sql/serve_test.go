package sql

import (
	"slices"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestViewStates_EachChangeIsPrintedOnce(t *testing.T) {
	with := func(name, state, cause string) *holdfastv1.ResultStatus {
		return &holdfastv1.ResultStatus{State: state, Views: []*holdfastv1.ViewStatus{{Name: name, State: state, Cause: cause}}}
	}
	var seen viewStates
	for i, step := range []struct {
		results *holdfastv1.ResultStatus
		want    []string
	}{
		{&holdfastv1.ResultStatus{Standby: true}, []string{"another job serves the database; this one waits as a standby"}},
		{&holdfastv1.ResultStatus{Standby: true}, nil},
		{with("a", "building", "10 rows"), []string{"a is building: 10 rows"}},
		{with("a", "building", "20 rows"), nil},
		{with("a", "current", ""), []string{"a is current"}},
		{nil, nil},
		{&holdfastv1.ResultStatus{State: "delayed", Cause: "away"}, []string{"the job is delayed: away"}},
		{with("a", "current", ""), nil},
		{with("a", "failed", "x"), []string{"a has failed: x"}},
		{with("a", "failed", "y"), []string{"a has failed: y"}},
		{with("b", "current", ""), []string{"b is current", "a is no longer served"}},
	} {
		if got := seen.update(step.results); !slices.Equal(got, step.want) {
			t.Errorf("step %d prints %q, want %q", i, got, step.want)
		}
	}
}

func TestServe_NamesItsJob(t *testing.T) {
	t.Setenv(databaseVariable, "postgres://app@127.0.0.1/shop\n")
	for want, c := range map[string]*command{
		"serve-shop": {}, "serve-other": {database: "postgres://app@127.0.0.1/other?sslmode=require"}, "mine": {name: "mine"},
		"serve-a_b-": {database: "postgres://app@127.0.0.1/a%2Fb"},
	} {
		if r, err := c.serveRequest(); err != nil || !r.Serve || !strings.HasPrefix(r.Name, want) {
			t.Errorf("got %v, %v; want the name %s", r, err, want)
		}
	}
	for _, wrong := range []string{"", "postgres://app:secret@127.0.0.1", "postgres://app:secret%@127.0.0.1/shop", "password=secret"} {
		t.Setenv(databaseVariable, wrong)
		if _, err := new(command).serveRequest(); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want a refusal without the password", wrong, err)
		}
	}
}
