package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestViewStates_EachChangeIsPrintedOnce(t *testing.T) {
	with := func(name, state, cause string) *holdfastv1.ResultStatus {
		return &holdfastv1.ResultStatus{State: state, Views: []*holdfastv1.ViewStatus{{Name: name, State: state, Cause: cause}}}
	}
	var seen viewStates
	now := time.Now()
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
		if got := seen.update(step.results, now); !slices.Equal(got, step.want) {
			t.Errorf("step %d prints %q, want %q", i, got, step.want)
		}
	}
}

func TestViewStates_ProgressIsPrintedNowAndThen(t *testing.T) {
	var seen viewStates
	var got []string
	began := time.Now()
	for second := range 12 {
		progress := fmt.Sprintf("%d rows", second)
		views := []*holdfastv1.ViewStatus{{Name: "a", State: "building", Cause: progress}, {Name: "b", State: "building", Cause: progress}}
		got = append(got, seen.update(&holdfastv1.ResultStatus{Views: views}, began.Add(time.Duration(second)*time.Second))...)
	}
	if want := []string{"a is building: 0 rows", "b is building: 0 rows", "a is building: 5 rows", "a is building: 10 rows"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestViewNews_NamesModesAndReadingsWithTheirTimes(t *testing.T) {
	noon := time.Date(2026, 5, 4, 12, 0, 0, 0, time.Local)
	withMode := func(mode, reason string) *holdfastv1.ResultStatus {
		return &holdfastv1.ResultStatus{Views: []*holdfastv1.ViewStatus{{Name: "a", Mode: mode, ModeReason: reason}}}
	}
	first := &holdfastv1.Cause{Kind: "reading", Table: "public.orders", Detail: "it was rewritten", TimeMs: noon.UnixMilli() - 2000}
	second := &holdfastv1.Cause{Kind: "reading", Table: "public.orders", TimeMs: noon.UnixMilli() - 1000}
	var news viewNews
	for i, step := range []struct {
		results *holdfastv1.ResultStatus
		want    []string
	}{
		{withMode("incremental", ""), nil},
		{withMode("", ""), nil},
		{withMode("recomputed", "it is recursive"), []string{"12:00:00 a is now recomputed: it is recursive"}},
		{withMode("recomputed", "it is recursive"), nil},
		{withMode("incremental", ""), []string{"12:00:00 a is now incremental"}},
		{&holdfastv1.ResultStatus{Readings: []*holdfastv1.Cause{first}}, []string{"11:59:58 the table public.orders is read again: it was rewritten"}},
		{&holdfastv1.ResultStatus{Readings: []*holdfastv1.Cause{first, second}}, []string{"11:59:59 the table public.orders is read again"}},
	} {
		if got := news.update(step.results, noon); !slices.Equal(got, step.want) {
			t.Errorf("step %d prints %q, want %q", i, got, step.want)
		}
	}
}

func TestViewNews_ForgetsDroppedViews(t *testing.T) {
	var news viewNews
	for _, name := range []string{"a", "b", "c"} {
		news.update(&holdfastv1.ResultStatus{Views: []*holdfastv1.ViewStatus{{Name: name, Mode: "recomputed"}}}, time.Now())
	}
	news.update(nil, time.Now())
	if len(news.modes) != 1 || news.modes["c"] == "" {
		t.Errorf("the modes are %v, want only that of c", news.modes)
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
