package jobspec

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func keyedBy(types ...string) *holdfastv1.JobSpec {
	s := counterSpec("count")
	for i, t := range types {
		s.Operators[1+i].Inputs[0].KeyType = t
	}
	return s
}

// Whoever does not know the type of keys joins those who do, and the other way round.
func TestKeepKeyTypes(t *testing.T) {
	for _, c := range []struct{ running, submitted, want string }{
		{"string", "", "string"}, {"", "string", ""}, {"string", "string", "string"}, {"string", "int64", "int64"},
	} {
		s := keyedBy(c.submitted)
		KeepKeyTypes(s, keyedBy(c.running), nil)
		if got := KeyType(s.Operators[1]); got != c.want {
			t.Errorf("%q joins %q as %q, want %q", c.submitted, c.running, got, c.want)
		}
		s = keyedBy(c.submitted)
		s.Operators[1].Name = "other"
		KeepKeyTypes(s, keyedBy(c.running), nil)
		if got := KeyType(s.Operators[1]); got != c.submitted {
			t.Errorf("another program, with %q, is given %q", c.submitted, got)
		}
	}
	KeepKeyTypes(keyedBy("string"), nil, nil)
	for seen, want := range map[string]string{"string": "", "int64": "string"} {
		s := keyedBy("string")
		KeepKeyTypes(s, keyedBy(""), []*holdfastv1.KeyType{{OperatorUid: s.Operators[1].Uid, Type: seen}})
		if got := KeyType(s.Operators[1]); got != want {
			t.Errorf("text joins a job whose keys were %s, as %q", seen, got)
		}
	}
}

func TestNormalize_KeyTypes(t *testing.T) {
	if s, e := Normalize(keyedBy("string"), coordinator.MaxVersion); e != nil || KeyType(s.Operators[1]) != "string" {
		t.Errorf("got %v, %v", s, e)
	}
	if _, e := Normalize(keyedBy("text"), coordinator.MaxVersion); !strings.Contains(e.GetMessage(), `unknown type "text" of its keys`) {
		t.Errorf("got %v", e)
	}
}

func TestCheckKeyType(t *testing.T) {
	for _, c := range []struct{ was, now, want string }{
		{"string", "string", ""}, {"", "string", ""}, {"string", "", ""}, {"string", "bytes", ""}, {"json", "string", `the type "json"`},
		{"string", "int64", `have the type "string" in the snapshot, but "int64" in the job, so`},
	} {
		if e := CheckKeyType(c.was, keyedBy(c.now).Operators[1]); (e == nil) != (c.want == "") || !strings.Contains(e.GetMessage(), c.want) {
			t.Errorf("%v: %v", c, e)
		}
	}
}
