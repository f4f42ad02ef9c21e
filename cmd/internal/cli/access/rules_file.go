package access

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
)

// rulesView is the format that `rules list` prints and `rules apply` reads. `rules apply` ignores Revision and NodeGrants.
type rulesView struct {
	Revision   uint64       `json:"revision" yaml:"revision"`
	Grants     []grantView  `json:"grants" yaml:"grants"`
	Secrets    []secretView `json:"secrets" yaml:"secrets"`
	Places     []placeView  `json:"places,omitempty" yaml:"places"`
	NodeGrants []grantView  `json:"node_grants" yaml:"node_grants"`
}

type grantView struct {
	User  string `json:"user,omitempty" yaml:"user"`
	Group string `json:"group,omitempty" yaml:"group"`
	Role  string `json:"role" yaml:"role"`
	Jobs  string `json:"jobs" yaml:"jobs"`
}

type secretView struct {
	Secret string `json:"secret" yaml:"secret"`
	Jobs   string `json:"jobs" yaml:"jobs"`
}

type placeView struct {
	Place  string `json:"place" yaml:"place"`
	Access string `json:"access" yaml:"access"`
	Jobs   string `json:"jobs" yaml:"jobs"`
}

func viewGrants(grants []*holdfastv1.Grant) []grantView {
	views := []grantView{}
	for _, g := range grants {
		views = append(views, grantView{g.User, g.Group, rules.RoleName(g.Role), g.Jobs})
	}
	return views
}

func viewRules(got *holdfastv1.GetRulesResponse) rulesView {
	v := rulesView{Revision: got.GetRules().GetRevision(), Grants: viewGrants(got.GetRules().GetGrants()), Secrets: []secretView{}, NodeGrants: viewGrants(got.NodeGrants)}
	for _, s := range got.GetRules().GetSecrets() {
		v.Secrets = append(v.Secrets, secretView{s.Secret, s.Jobs})
	}
	for _, p := range got.GetRules().GetPlaces() {
		v.Places = append(v.Places, placeView{p.Place, rules.Verb(p.Write), p.Jobs})
	}
	return v
}

func readRules(file string) (*holdfastv1.Rules, error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, exit.Errorf(exit.NotFound, "no file %s", file)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var v rulesView
	d := yaml.NewDecoder(f)
	d.KnownFields(true)
	switch err := d.Decode(&v); {
	case errors.Is(err, io.EOF):
		return nil, exit.Errorf(exit.Usage, "%s is empty; to remove all rules, write grants: []", file)
	case err != nil:
		return nil, exit.Errorf(exit.Usage, "%s has no valid rules: %w; a pattern that begins with * needs quotes", file, err)
	case !errors.Is(d.Decode(&struct{}{}), io.EOF):
		return nil, exit.Errorf(exit.Usage, "%s has more than one YAML document; all rules must be in one", file)
	}
	r := &holdfastv1.Rules{}
	for i, g := range v.Grants {
		role, err := rules.ParseRole(g.Role)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "%s, grant %d: %w", file, i+1, err)
		}
		if role == holdfastv1.Role_ROLE_ADMINISTER && g.Jobs == "" {
			g.Jobs = rules.Any
		}
		if g.Jobs == "" {
			return nil, exit.Errorf(exit.Usage, `%s, grant %d: jobs is missing; "*" means all`, file, i+1)
		}
		r.Grants = append(r.Grants, &holdfastv1.Grant{User: g.User, Group: g.Group, Role: role, Jobs: g.Jobs})
	}
	for _, s := range v.Secrets {
		r.Secrets = append(r.Secrets, &holdfastv1.SecretGrant{Secret: s.Secret, Jobs: s.Jobs})
	}
	for i, p := range v.Places {
		if p.Access != "read" && p.Access != "write" {
			return nil, exit.Errorf(exit.Usage, "%s, place %d: access must be read or write, got %q", file, i+1, p.Access)
		}
		r.Places = append(r.Places, &holdfastv1.PlaceGrant{Place: p.Place, Write: p.Access == "write", Jobs: p.Jobs})
	}
	return r, nil
}
