package rules

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestMatch_AgreesWithRegularExpressions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pattern, name := rapid.StringMatching(`[ab*]{0,6}`).Draw(t, "pattern"), rapid.StringMatching(`[ab]{0,6}`).Draw(t, "name")
		if want := regexp.MustCompile("^" + strings.ReplaceAll(pattern, "*", ".*") + "$").MatchString(name); Match(pattern, name) != want {
			t.Errorf("want %v", want)
		}
	})
}

func TestNormalize_NamesWhatIsWrong(t *testing.T) {
	const look = holdfastv1.Role_ROLE_LOOK
	of := func(g *holdfastv1.Grant) *holdfastv1.Rules { return &holdfastv1.Rules{Grants: []*holdfastv1.Grant{g}} }
	for want, r := range map[string]*holdfastv1.Rules{
		"name either a user or a group": of(&holdfastv1.Grant{User: "a", Group: "b", Role: look, Jobs: "*"}),
		`got the user ""`:               of(nil),
		"no control characters":         of(&holdfastv1.Grant{User: "a\n", Role: look, Jobs: "*"}),
		"none of the roles":             of(&holdfastv1.Grant{User: "a", Role: 99, Jobs: "*"}),
		`the job pattern ""`:            of(&holdfastv1.Grant{User: "a", Role: look}),
		`pattern "a,b"`:                 of(&holdfastv1.Grant{User: "a", Role: look, Jobs: "a,b"}),
		"write env:VARIABLE":            {Secrets: []*holdfastv1.SecretGrant{{Secret: "kafka", Jobs: "*"}}},
		"at most 2000":                  {Grants: make([]*holdfastv1.Grant, MaxGrants+1)},
	} {
		if _, err := Normalize(r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	g := &holdfastv1.Grant{User: "a", Role: look, Jobs: "*"}
	if r, err := Normalize(&holdfastv1.Rules{Grants: []*holdfastv1.Grant{g, {Group: "b", Role: look, Jobs: "*"}, g}}); err != nil || len(r.Grants) != 2 {
		t.Errorf("with a repetition: %v, %v", r, err)
	}
}

func TestParseRole_TakesSpellings(t *testing.T) {
	for _, name := range []string{"read-state", "Read State", "READ_STATE", "ROLE_READ_STATE"} {
		if r, err := ParseRole(name); err != nil || RoleName(r) != "read-state" {
			t.Errorf("%s: %v, %v", name, r, err)
		}
	}
	if _, err := ParseRole("unspecified"); err == nil {
		t.Error("unspecified is a role")
	}
}
