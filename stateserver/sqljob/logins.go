package sqljob

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file gives a stored plan other logins, although the planner would now choose another plan for its script (rule Q115).

// loginProperty matches the properties that say how to reach data, and not which data.
var loginProperty = regexp.MustCompile(`^(url|username|password|ssl.*|sasl\..*|security\..*|bootstrap\.servers|.*timeout.*)$`)

func dropLogin(properties map[string]string) {
	maps.DeleteFunc(properties, func(key, _ string) bool { return loginProperty.MatchString(key) })
}

func loginOf(properties map[string]string) map[string]string {
	login := maps.Clone(properties)
	maps.DeleteFunc(login, func(key, _ string) bool { return !loginProperty.MatchString(key) })
	return login
}

// reachedBy returns the connector of a source, a gate or a delegate, or nil.
func reachedBy(o *planv1.Operator) *planv1.Connector {
	if d := o.GetDelegate(); d != nil {
		return d.GetDatabase()
	}
	return connectorOf(o)
}

// relogin is a stored plan with the logins of a new one.
type relogin struct {
	plan *planv1.Plan
	// `former` has the stored value for each value of a login that has changed.
	former map[string]string
}

// withLogins returns nil if the new plan has no login for some connector of the stored one, or several.
func withLogins(stored, next *planv1.Plan) *relogin {
	r := &relogin{proto.CloneOf(stored), map[string]string{}}
	for _, o := range r.plan.Operators {
		c := reachedBy(o)
		if c == nil {
			continue
		}
		login, found := loginFor(o, next)
		if !found {
			return nil
		}
		for key, now := range login {
			if was, had := c.Properties[key]; had && was != now {
				r.former[now] = was
			}
		}
		dropLogin(c.Properties)
		if c.Properties == nil {
			c.Properties = login
		}
		maps.Copy(c.Properties, login)
	}
	return r
}

// loginFor returns the login that a new plan has for an operator of a stored one. If its connectors of that name have several logins, the
// direction and then the topics decide.
func loginFor(stored *planv1.Operator, next *planv1.Plan) (login map[string]string, found bool) {
	c, candidates := reachedBy(stored), next.GetOperators()
	for _, fits := range []func(*planv1.Operator) bool{
		func(o *planv1.Operator) bool { return reachedBy(o).GetName() == c.GetName() },
		func(o *planv1.Operator) bool {
			return (o.GetSource() == nil) == (stored.GetSource() == nil) && (o.GetGate() == nil) == (stored.GetGate() == nil)
		},
		func(o *planv1.Operator) bool { return sharesTopic(reachedBy(o), c) },
	} {
		if candidates = lists.Filter(candidates, fits); len(candidates) == 0 {
			break
		}
		login = loginOf(reachedBy(candidates[0]).GetProperties())
		if !slices.ContainsFunc(candidates, func(o *planv1.Operator) bool { return !maps.Equal(loginOf(reachedBy(o).GetProperties()), login) }) {
			return login, true
		}
	}
	return nil, false
}

// undo puts the former logins back into the value of a property, or into the strings of a script.
func (r *relogin) undo(text string) string {
	if was, changed := r.former[text]; changed {
		return was
	}
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
	var pairs []string
	for now, was := range r.former {
		pairs = append(pairs, quote(now), quote(was))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (r *relogin) undoAll(properties map[string]string) map[string]string {
	former := maps.Clone(properties)
	for key, text := range former {
		former[key] = r.undo(text)
	}
	return former
}

// isAllThatChanges reports whether a request differs from that of a stored script only in its logins. If the job has only the digest of
// that script, the request must give that digest with the former values.
func (r *relogin) isAllThatChanges(request *holdfastv1.SubmitSqlRequest, was *holdfastv1.SqlScript) bool {
	former := &holdfastv1.SubmitSqlRequest{Text: r.undo(request.GetText()), Database: r.undoAll(request.GetDatabase()), Settings: request.GetSettings()}
	if digestOf(former) == was.GetDigest() {
		return true
	}
	withoutLogins := func(database, settings map[string]string) string {
		database = maps.Clone(database)
		dropLogin(database)
		return digestOf(&holdfastv1.SubmitSqlRequest{Database: database, Settings: settings})
	}
	ignores := func(name string) bool { return loginProperty.MatchString(name) || name == storedplan.FormsSetting }
	return withoutLogins(request.GetDatabase(), request.GetSettings()) == withoutLogins(was.GetDatabase(), was.GetOverrides()) &&
		bind.Equivalent(request.GetText(), was.GetText(), ignores)
}

// keepPlan replaces a new plan that does not fit the state of `earlier` by that plan, if their scripts differ only in logins. It reports
// whether it did. `earlier` may be nil.
func keepPlan(request *holdfastv1.SubmitSqlRequest, next, earlier *stored) bool {
	if earlier == nil || continues(next.plan, earlier.plan) {
		return false
	}
	r := withLogins(earlier.plan, next.plan)
	if r == nil || !r.isAllThatChanges(request, earlier.script) {
		return false
	}
	next.plan = r.plan
	return true
}

// keepPlan is like the function of that name, for the query of a program.
func (d *declared) keepPlan(next, earlier *stored) {
	if earlier == nil || continues(next.plan, earlier.plan) {
		return
	}
	if r := withLogins(earlier.plan, next.plan); r != nil && d.digestWith(r.undoAll) == earlier.script.GetDigest() {
		next.plan = r.plan
	}
}
