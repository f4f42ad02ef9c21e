package cause

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var failing = Cause{Kind: FailingQuery, View: "public.v", Table: "orders", Key: "(id)=(7)", Detail: `invalid input syntax: "secret"`}

func TestText_NamesWhatTheReaderMaySee(t *testing.T) {
	const remedy = "; correct or delete the rows on which the query fails"
	refused := Cause{Kind: Refused, Detail: "no such column", Remedy: "restore it"}
	for _, c := range [][2]string{
		{Cause{}.String(), ""},
		{failing.For("public.v"), `the query fails on the current input: invalid input syntax: "secret", for the row (id)=(7) of orders` + remedy},
		{failing.Public().For(""), "the view public.v: the query fails on the current input, for a row of orders" + remedy},
		{Cause{Kind: Locked, Table: "public.v", Process: "12"}.String(), "the server's process 12 has locked public.v or some of its rows; end that transaction"},
		{Of(Waiting, "reading\x00\xff").String(), "reading??"},
		{Of(Waiting, "reading").Public().String(), "the job is catching up"},
		{Of(Suspended, "it broke").And(refused).String(), "it broke; no such column; restore it"},
		{Of(Suspended, "it broke; restore it").And(refused).String(), "it broke; restore it"},
		{FromProto(&holdfastv1.Cause{Kind: "of-a-later-release"}).String(), "of-a-later-release"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestDecode_ReadsFieldsAndNotWords(t *testing.T) {
	forged := Of(Rejected, marks[Outdated]+separator+`{"kind":"outdated"}`)
	for _, c := range []Cause{{}, failing, forged, {Kind: LostRows}, {Kind: Outdated, Detail: "gone", Remedy: "wait"}} {
		if got := Decode(c.Encode(), Waiting); got != c {
			t.Errorf("got %#v, want %#v", got, c)
		}
	}
	e := &holdfastv1.Error{Message: Blame("ab12") + "a value", Metadata: Of(Suspended, Blame("ab12")+"a value").Metadata("")}
	if _, build := OfSuspension(e); build != "" {
		t.Errorf("a value has blamed the build %s", build)
	}
}

// Release 0.5.0 has stored these sentences.
func TestDecode_ReadsTheSentencesOfRelease050(t *testing.T) {
	for text, want := range map[string]Cause{
		"the plan no longer fits the database: a column is gone":     Of(Outdated, "a column is gone"),
		"the query fails on the current input: division by zero":     Of(FailingQuery, "division by zero"),
		"the table does not have the rows that Holdfast last wrote":  {Kind: LostRows},
		marks[Outdated] + "gone" + separator + `{"kind":"outdated"}`: Of(Outdated, "gone"), // as release 0.6.0 has encoded it
		"reading public.orders": Of(Waiting, "reading public.orders"),
	} {
		if got := Decode(text, Waiting); got != want {
			t.Errorf("%q gives %#v, want %#v", text, got, want)
		}
	}
	c, build := OfSuspension(&holdfastv1.Error{Message: "in the build 1a2b: too many pairs; once that is fixed, `holdfast resume shop` continues the job"})
	if c != Of(Suspended, "too many pairs") || build != "1a2b" {
		t.Errorf("got %#v and the build %q", c, build)
	}
	if c := OfHold(&holdfastv1.HeldOutput{Reason: "the query fails on the current input: x", Failing: true}); c != Of(FailingQuery, "x") {
		t.Errorf("got %#v", c)
	}
}
