// Package rules defines the meaning and the validity of access rules. Nodes and the command line share this package.
package rules

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Any is the pattern that matches everything.
const Any = "*"

// Limits on the rules, which must all fit into one log entry.
const (
	// MaxGrants is the maximum number of grants in a cluster, counting grants of roles, secrets and locations together.
	MaxGrants = 2000
	// MaxNameBytes bounds a name or a pattern.
	MaxNameBytes = 256
)

// Match reports whether a name fits a pattern, in which * stands for any characters, or none.
func Match(pattern, name string) bool {
	part, pattern, more := strings.Cut(pattern, Any)
	if !more {
		return part == name
	}
	name, ok := strings.CutPrefix(name, part)
	for ok {
		if part, pattern, more = strings.Cut(pattern, Any); !more {
			return strings.HasSuffix(name, part)
		}
		_, name, ok = strings.Cut(name, part)
	}
	return false
}

// Of returns the grants that apply to a user with these groups.
func Of(grants []*holdfastv1.Grant, user string, groups []string) (own []*holdfastv1.Grant) {
	for _, g := range grants {
		inGroup := func(group string) bool { return Match(g.Group, group) }
		if g.User != "" && Match(g.User, user) || g.Group != "" && slices.ContainsFunc(groups, inGroup) {
			own = append(own, g)
		}
	}
	return own
}

// Give reports whether any of the grants gives the specified role for the named job.
func Give(grants []*holdfastv1.Grant, role holdfastv1.Role, job string) bool {
	return slices.ContainsFunc(grants, func(g *holdfastv1.Grant) bool { return Includes(g.Role, role) && Match(g.Jobs, job) })
}

// GiveSome reports whether any of the grants gives the specified role for at least one job.
func GiveSome(grants []*holdfastv1.Grant, role holdfastv1.Role) bool {
	return slices.ContainsFunc(grants, func(g *holdfastv1.Grant) bool { return Includes(g.Role, role) })
}

// Empty reports whether there is no rule at all.
func Empty(r *holdfastv1.Rules) bool { return Count(r) == 0 }

// Count returns the number of grants of all kinds.
func Count(r *holdfastv1.Rules) int {
	return len(r.GetGrants()) + len(r.GetSecrets()) + len(r.GetPlaces())
}

// Administrators returns grants of the role administer for a comma-separated list of users and groups. A group is written group:NAME.
func Administrators(list string) (grants []*holdfastv1.Grant, err error) {
	for who := range strings.SplitSeq(list, ",") {
		if who = strings.TrimSpace(who); who == "" {
			continue
		}
		g := &holdfastv1.Grant{User: who, Role: holdfastv1.Role_ROLE_ADMINISTER, Jobs: Any}
		if group, ok := strings.CutPrefix(who, "group:"); ok {
			g.User, g.Group = "", group
		}
		if err := checkGrant(g); err != nil {
			return nil, err
		}
		grants = append(grants, g)
	}
	return grants, nil
}

// Normalize validates rules, and returns them sorted and without duplicates.
func Normalize(r *holdfastv1.Rules) (*holdfastv1.Rules, error) {
	if n := Count(r); n > MaxGrants {
		return nil, fmt.Errorf("there are %d rules, but at most %d are allowed; use groups and patterns", n, MaxGrants)
	}
	places, err := normalizePlaces(r.GetPlaces())
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.Rules{Revision: r.GetRevision(), Places: places}
	for _, g := range r.GetGrants() {
		if err := checkGrant(g); err != nil {
			return nil, err
		}
		out.Grants = append(out.Grants, &holdfastv1.Grant{User: g.User, Group: g.Group, Role: g.Role, Jobs: g.Jobs})
	}
	for _, s := range r.GetSecrets() {
		if err := cmp.Or(checkSecret(s.GetSecret()), checkJobs(s.GetJobs())); err != nil {
			return nil, err
		}
		out.Secrets = append(out.Secrets, &holdfastv1.SecretGrant{Secret: s.Secret, Jobs: s.Jobs})
	}
	slices.SortFunc(out.Grants, func(a, b *holdfastv1.Grant) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Role, b.Role), cmp.Compare(a.Jobs, b.Jobs))
	})
	slices.SortFunc(out.Secrets, func(a, b *holdfastv1.SecretGrant) int {
		return cmp.Or(cmp.Compare(a.Secret, b.Secret), cmp.Compare(a.Jobs, b.Jobs))
	})
	out.Grants, out.Secrets = slices.CompactFunc(out.Grants, equal), slices.CompactFunc(out.Secrets, equal)
	return out, nil
}

func equal[T proto.Message](a, b T) bool { return proto.Equal(a, b) }

func checkGrant(g *holdfastv1.Grant) error {
	if (g.GetUser() == "") == (g.GetGroup() == "") {
		return fmt.Errorf("a grant must name either a user or a group, got the user %.64q and the group %.64q", g.GetUser(), g.GetGroup())
	}
	if err := cmp.Or(CheckName(g.User+g.Group), checkJobs(g.Jobs)); err != nil {
		return err
	}
	switch {
	case RoleName(g.Role) == "":
		return fmt.Errorf("the grant for %s has none of the roles %s", Subject(g), RoleNames)
	case g.Role == holdfastv1.Role_ROLE_ADMINISTER && g.Jobs != Any:
		return fmt.Errorf("the role administer is for the whole cluster, and cannot be given to %s for the jobs %q; grant the roles run-jobs and operate instead", Subject(g), g.Jobs)
	}
	return nil
}

// CheckName returns an error if a name is not valid for a user or a group.
func CheckName(name string) error {
	if name == "" || len(name) > MaxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) || name != strings.TrimSpace(name) {
		return fmt.Errorf("the name %.64q is invalid: it must have 1 to %d bytes, no control characters, and no spaces at either end", name, MaxNameBytes)
	}
	return nil
}

var jobPattern = regexp.MustCompile(`^[A-Za-z0-9._ *-]{1,128}$`)

func checkJobs(pattern string) error {
	if !jobPattern.MatchString(pattern) {
		return fmt.Errorf("the job pattern %.64q is invalid: use 1 to 128 of the characters A-Z a-z 0-9 . _ - and space, with * for any characters", pattern)
	}
	return nil
}

// Subject names the user or group of a grant, for use in messages.
func Subject(g *holdfastv1.Grant) string {
	if g.GetGroup() != "" {
		return fmt.Sprintf("group %q", g.Group)
	}
	return fmt.Sprintf("user %q", g.GetUser())
}

// Changes describes the grants that are added and revoked when one set of rules replaces another.
func Changes(before, after *holdfastv1.Rules) (out []string) {
	was, is := lines(before), lines(after)
	for _, l := range is {
		if !slices.Contains(was, l) {
			out = append(out, "granted "+l)
		}
	}
	for _, l := range was {
		if !slices.Contains(is, l) {
			out = append(out, "revoked "+l)
		}
	}
	return out
}

func lines(r *holdfastv1.Rules) (out []string) {
	for _, g := range r.GetGrants() {
		out = append(out, fmt.Sprintf("role %s of %s for the jobs %q", RoleName(g.Role), Subject(g), g.Jobs))
	}
	for _, s := range r.GetSecrets() {
		out = append(out, fmt.Sprintf("secret %q for the jobs %q", s.Secret, s.Jobs))
	}
	for _, g := range r.GetPlaces() {
		out = append(out, placeLine(g))
	}
	return out
}
