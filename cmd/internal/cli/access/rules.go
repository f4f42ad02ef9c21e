package access

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
)

// Rules returns `holdfast rules`.
func (a *Commands) Rules() *cobra.Command {
	cmd := a.ParentCommand("rules", core.GroupAccess, "Manage the rules for who may do what",
		"  holdfast rules grant --user alice --role operate --jobs 'orders-*'\n  holdfast rules list")
	cmd.Long = `While there are no rules, every client may do everything. Once there is a rule, clients may do only what a rule grants them. The roles are:

  look        see jobs and nodes, but no state; every role includes it
  read-state  read state, live and in checkpoints and savepoints
  run-jobs    submit jobs and work for them; includes read-state
  operate     savepoint, stop, cancel, rescale; with run-jobs, take a job over
  administer  everything, also members, backups and rules

In names of users, groups, jobs and secrets, * stands for any characters.`
	cmd.AddCommand(a.rulesListCommand(), a.rulesGrantCommand(), a.rulesRevokeCommand(), a.rulesApplyCommand())
	return cmd
}

func getRules(ctx context.Context, c *connect.Cluster) (got *holdfastv1.GetRulesResponse, err error) {
	err = c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
		got, err = holdfastv1.NewAccessServiceClient(conn).GetRules(ctx, &holdfastv1.GetRulesRequest{})
		return err
	})
	return got, err
}

func (a *Commands) rulesListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Show the rules", Args: core.Exactly(),
		Example: "  holdfast rules list\n  holdfast rules list -o json > rules.json",
		RunE: a.Do(func(ctx context.Context, _ []string) error {
			var got *holdfastv1.GetRulesResponse
			if err := a.WithCluster("reading the rules", func(c *connect.Cluster) (err error) {
				got, err = getRules(ctx, c)
				return err
			}); err != nil {
				return err
			}
			return a.Print(viewRules(got), func(w io.Writer) error { return a.printRules(w, got) })
		}),
	}
}

func (a *Commands) printRules(w io.Writer, got *holdfastv1.GetRulesResponse) error {
	if rules.Empty(got.Rules) && len(got.NodeGrants) == 0 {
		_, err := fmt.Fprintln(w, "There are no rules: every client may do everything.")
		return err
	}
	err := a.Table(w, grantTable(got.GetRules().GetGrants()))
	if secrets := got.GetRules().GetSecrets(); len(secrets) > 0 && err == nil {
		t := render.Table{Header: []string{"SECRET", "JOBS"}}
		for _, s := range secrets {
			t.Add(s.Secret, s.Jobs)
		}
		fmt.Fprintln(w)
		err = a.Table(w, t)
	}
	if places := got.GetRules().GetPlaces(); len(places) > 0 && err == nil {
		t := render.Table{Header: []string{"PLACE", "ACCESS", "JOBS"}}
		for _, p := range places {
			t.Add(p.Place, rules.Verb(p.Write), p.Jobs)
		}
		fmt.Fprintln(w)
		err = a.Table(w, t)
	}
	var who []string
	for _, g := range got.NodeGrants {
		who = append(who, rules.Subject(g))
	}
	if len(who) > 0 {
		fmt.Fprintf(w, "\nAdministrators by this node's access.administrators: %s\n", strings.Join(who, ", "))
	}
	return err
}

func grantTable(grants []*holdfastv1.Grant) render.Table {
	t := render.Table{Header: []string{"USER", "GROUP", "ROLE", "JOBS"}}
	for _, g := range grants {
		t.Add(view.OrDash(g.User), view.OrDash(g.Group), rules.RoleName(g.Role), g.Jobs)
	}
	return t
}

// maxRuleTries is the maximum number of tries to change the rules while other users are changing them concurrently.
const maxRuleTries = 20

// ChangeRules reads the access rules, applies a change, stores the result, and returns the differences.
func (a *Commands) ChangeRules(ctx context.Context, force bool, change func(*holdfastv1.Rules) error) (changes, warnings []string, err error) {
	err = a.WithCluster("changing the rules", func(c *connect.Cluster) error {
		var sent *holdfastv1.Rules
		for try := 1; ; try++ {
			got, err := getRules(ctx, c)
			if err != nil {
				return err
			}
			if sent != nil && len(rules.Changes(sent, got.Rules)) == 0 {
				return nil // the rules were set, but the answer was lost
			}
			if sent, err = changed(got.Rules, change); err != nil {
				return err
			}
			if changes = rules.Changes(got.Rules, sent); len(changes) == 0 {
				return nil
			}
			err = c.DoSlowly(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) error {
				set, err := holdfastv1.NewAccessServiceClient(conn).SetRules(ctx, &holdfastv1.SetRulesRequest{Rules: sent, Force: force})
				warnings = set.GetWarnings()
				return err
			})
			if e := (*exit.Error)(nil); !errors.As(err, &e) || e.Reason != "RULES_CHANGED" || try == maxRuleTries {
				return err
			}
		}
	})
	return changes, warnings, err
}

func changed(r *holdfastv1.Rules, change func(*holdfastv1.Rules) error) (*holdfastv1.Rules, error) {
	r = proto.CloneOf(r)
	if err := change(r); err != nil {
		return nil, err
	}
	r, err := rules.Normalize(r)
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "%w", err)
	}
	return r, nil
}

// doRules sets up cmd as a command that changes the access rules, and adds the --force flag. `plan` converts the command's
// arguments to the change.
func (a *Commands) doRules(cmd *cobra.Command, plan func(args []string) (change func(*holdfastv1.Rules) error, err error)) {
	var force bool
	cmd.Flags().BoolVar(&force, "force", false, "proceed even if you lose the role administer, or no rule is left")
	cmd.RunE = a.Do(func(ctx context.Context, args []string) error {
		change, err := plan(args)
		if err != nil {
			return err
		}
		changes, warnings, err := a.ChangeRules(ctx, force, change)
		if err != nil {
			return err
		}
		for _, w := range warnings {
			a.Note("%s", w)
		}
		return a.Print(map[string]any{"changes": append([]string{}, changes...), "warnings": append([]string{}, warnings...)}, func(w io.Writer) error {
			if len(changes) == 0 {
				changes = []string{"the rules say that already"}
			}
			_, err := fmt.Fprintln(w, strings.Join(changes, "\n"))
			return err
		})
	})
}

// grantFlags name rules.
type grantFlags struct {
	user, group, secret string
	reads, writes       string
	roles, jobs         []string
}

func (f *grantFlags) register(cmd *cobra.Command, without string) {
	flags := cmd.Flags()
	flags.StringVar(&f.user, "user", "", "`name` of a user; names from OIDC start with oidc:")
	flags.StringVar(&f.group, "group", "", "`name` of a group; names from OIDC start with oidc:")
	flags.StringVar(&f.secret, "secret", "", "`name` of a secret, as env:VARIABLE or file:NAME")
	flags.StringVar(&f.reads, "read", "", "`URL` of a database, directory or registry to read")
	flags.StringVar(&f.writes, "write", "", "`URL` of a database, directory or registry to write")
	flags.StringSliceVar(&f.roles, "role", nil, "`roles`, comma separated")
	flags.StringSliceVar(&f.jobs, "jobs", nil, "`names` of jobs, comma separated (default: "+without+")")
	core.CompleteFlag(cmd, "role", core.FixedWords(strings.Split(rules.RoleNames, ", ")...))
}

// read validates the flags, and returns the roles.
func (f *grantFlags) read(cmd *cobra.Command) (roles []holdfastv1.Role, err error) {
	switch named := slices.DeleteFunc([]string{f.user, f.group, f.secret, f.reads, f.writes}, func(s string) bool { return s == "" }); {
	case len(named) != 1:
		return nil, exit.Errorf(exit.Usage, "one of --user, --group, --secret, --read and --write is needed")
	case f.secret != "" && len(f.roles) > 0:
		return nil, exit.Errorf(exit.Usage, "--secret cannot be combined with --role, because secrets are granted to jobs")
	case f.reads+f.writes != "" && len(f.roles) > 0:
		return nil, exit.Errorf(exit.Usage, "--read and --write cannot be combined with --role, because places are granted to jobs")
	case cmd.Flags().Changed("jobs") && len(f.jobs) == 0, cmd.Flags().Changed("role") && len(f.roles) == 0: // an empty shell variable must not select everything
		return nil, exit.Errorf(exit.Usage, "--jobs and --role must not be empty; --jobs '*' means all jobs")
	}
	if ref, ok := strings.CutPrefix(f.secret, "${"); ok { // as a property has it
		f.secret = strings.TrimSuffix(ref, "}")
	}
	for i, j := range f.jobs {
		f.jobs[i] = strings.TrimSpace(j)
	}
	for _, name := range f.roles {
		role, err := rules.ParseRole(name)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "%w", err)
		}
		roles = append(roles, role)
	}
	return roles, nil
}

func (a *Commands) rulesGrantCommand() *cobra.Command {
	var f grantFlags
	cmd := &cobra.Command{
		Use: "grant", Short: "Give a role to a user or a group, or a secret or a place to jobs", Args: core.Exactly(),
		Long: "The first rule must grant the role administer, unless the node has access.administrators.\n" +
			"`holdfast rules --help` describes the roles.",
		Example: "  holdfast rules grant --group oidc:shop --role look\n  holdfast rules grant --user ci --role run-jobs,operate --jobs 'orders-*'\n" +
			"  holdfast rules grant --secret file:shop/kafka --jobs 'orders-*'\n  holdfast rules grant --write postgres://db:5432/shop --jobs 'orders-*'",
	}
	f.register(cmd, "all")
	a.doRules(cmd, func([]string) (func(*holdfastv1.Rules) error, error) {
		roles, err := f.read(cmd)
		if err == nil && f.user+f.group != "" && len(roles) == 0 {
			err = exit.Errorf(exit.Usage, "--role is needed: %s", rules.RoleNames)
		}
		if len(f.jobs) == 0 {
			f.jobs = []string{rules.Any}
		}
		return func(r *holdfastv1.Rules) error {
			for _, jobs := range f.jobs {
				for _, role := range roles {
					r.Grants = append(r.Grants, &holdfastv1.Grant{User: f.user, Group: f.group, Role: role, Jobs: jobs})
				}
				if place := f.reads + f.writes; place != "" {
					r.Places = append(r.Places, &holdfastv1.PlaceGrant{Place: place, Write: f.writes != "", Jobs: jobs})
				}
				if f.secret != "" {
					r.Secrets = append(r.Secrets, &holdfastv1.SecretGrant{Secret: f.secret, Jobs: jobs})
				}
			}
			return nil
		}, err
	})
	return cmd
}

func (a *Commands) rulesRevokeCommand() *cobra.Command {
	var f grantFlags
	cmd := &cobra.Command{
		Use: "revoke", Short: "Take rules back", Args: core.Exactly(),
		Long: `Give names exactly as "holdfast rules list" shows them: a part of a pattern cannot be revoked.
Without --role, all roles are revoked. Streams that are no longer allowed are closed within a
second.`,
		Example: "  holdfast rules revoke --user alice\n  holdfast rules revoke --group shop --role operate --jobs 'orders-*'",
	}
	f.register(cmd, "whichever the rules name")
	a.doRules(cmd, func([]string) (func(*holdfastv1.Rules) error, error) {
		roles, err := f.read(cmd)
		jobs := func(pattern string) bool { return len(f.jobs) == 0 || slices.Contains(f.jobs, pattern) }
		return func(r *holdfastv1.Rules) error {
			before := rules.Count(r)
			r.Grants = slices.DeleteFunc(r.Grants, func(g *holdfastv1.Grant) bool {
				return g.User == f.user && g.Group == f.group && jobs(g.Jobs) && (len(roles) == 0 || slices.Contains(roles, g.Role))
			})
			r.Secrets = slices.DeleteFunc(r.Secrets, func(s *holdfastv1.SecretGrant) bool { return s.Secret == f.secret && jobs(s.Jobs) })
			r.Places = slices.DeleteFunc(r.Places, func(p *holdfastv1.PlaceGrant) bool {
				return p.Place == f.reads+f.writes && p.Write == (f.writes != "") && jobs(p.Jobs)
			})
			if rules.Count(r) == before {
				return exit.Errorf(exit.NotFound, "there is no such rule, so nothing was revoked; `holdfast rules list` shows the rules")
			}
			return nil
		}, err
	})
	return cmd
}

func (a *Commands) rulesApplyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Replace all rules with the rules in a file", Args: core.Exactly("FILE"),
		Long: `The file is YAML, or what "holdfast rules list -o json" prints:

  grants:
    - {group: administrators, role: administer, jobs: "*"}
    - {user: ci, role: run-jobs, jobs: "orders-*"}
  secrets:
    - {secret: "file:shop/kafka", jobs: "orders-*"}
  places:
    - {place: "s3://lake/in/*", access: read, jobs: "orders-*"}`,
		Example: "  holdfast rules apply rules.yaml",
	}
	a.doRules(cmd, func(args []string) (func(*holdfastv1.Rules) error, error) {
		wanted, err := readRules(args[0])
		return func(r *holdfastv1.Rules) error {
			r.Grants, r.Secrets, r.Places = wanted.Grants, wanted.Secrets, wanted.Places
			return nil
		}, err
	})
	return cmd
}
