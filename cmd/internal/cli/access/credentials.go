package access

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/authority"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/cmd/internal/setup"
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
	"github.com/holdfast-io/holdfast/stateserver/access/tokens"
)

// Token returns `holdfast token`.
func (a *Commands) Token() *cobra.Command {
	cmd := a.ParentCommand("token", core.GroupAccess, "Create and revoke tokens", "  holdfast token create alice --group shop\n  holdfast token revoke alice")
	cmd.Long = `These commands change the file that the nodes' access.tokens.file names. Nodes notice a change
within a second. Every node needs the same file, so copy it to the other machines.`
	var file string
	for _, sub := range []*cobra.Command{a.tokenCreateCommand(&file), a.tokenListCommand(&file), a.tokenRevokeCommand(&file)} {
		sub.Flags().StringVar(&file, "file", "", "the `file` of tokens (default: the one that holdfast init made)")
		cmd.AddCommand(sub)
	}
	return cmd
}

// doTokens is like Do, but also passes f the path of the token file. The path is `*given` or, if that is empty, the file that
// `holdfast init` created.
func (a *Commands) doTokens(given *string, f func(file string, args []string) error) func(*cobra.Command, []string) error {
	return a.Do(func(_ context.Context, args []string) error {
		if *given != "" {
			return f(*given, args)
		}
		dir, err := initialized("")
		if err != nil {
			return exit.Errorf(exit.Usage, "give --file, the path of the nodes' access.tokens.file: %w", err)
		}
		return f(filepath.Join(dir, setup.TokensFile), args)
	})
}

// validity reads --valid-for.
func validity(text string) (time.Duration, error) {
	d, err := flinkunits.ParseDuration(text)
	if err != nil || d < time.Second {
		return 0, exit.Errorf(exit.Usage, "--valid-for must be a duration of at least a second, such as 12h or 90d, got %q", text)
	}
	return d, nil
}

type tokenView struct {
	Name   string   `json:"name"`
	Groups []string `json:"groups"`
	// ID is a prefix of the token's hash.
	ID      string    `json:"id"`
	Expires time.Time `json:"expires,omitzero"`
	Token   string    `json:"token,omitempty"`
}

func viewToken(e tokens.Entry) tokenView {
	return tokenView{Name: e.Name, Groups: append([]string{}, e.Groups...), ID: e.SHA256[:8], Expires: e.Expires}
}

func (a *Commands) tokenCreateCommand(file *string) *cobra.Command {
	var groups []string
	var validFor string
	cmd := &cobra.Command{
		Use: "create USER", Short: "Create a token and print it", Args: core.Exactly("USER"),
		Long:    "Only the token's hash is stored, so the token cannot be shown again. A user may have several tokens.",
		Example: "  holdfast token create alice --group shop --valid-for 90d\n  holdfast token create ci --file /etc/holdfast/tokens.yaml > ci.token",
	}
	cmd.Flags().StringArrayVar(&groups, "group", nil, "`name` of a group of the user; may be repeated")
	cmd.Flags().StringVar(&validFor, "valid-for", "", "`time` until it expires, such as 90d (default: never)")
	cmd.RunE = a.doTokens(file, func(file string, args []string) error {
		e := tokens.Entry{Name: args[0], Groups: groups}
		if validFor != "" {
			d, err := validity(validFor)
			if err != nil {
				return err
			}
			e.Expires = time.Now().Add(d).UTC().Truncate(time.Second)
		}
		token, err := setup.AddToken(file, e)
		if err != nil {
			return err
		}
		e.SHA256 = tokens.Hash(token)
		v := viewToken(e)
		v.Token = token
		return a.Print(v, func(w io.Writer) error {
			a.Note("added a token of %q to %s", e.Name, file)
			_, err := fmt.Fprintln(w, token)
			return err
		})
	})
	return cmd
}

func (a *Commands) tokenListCommand(file *string) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the tokens in the file, with their users", Args: core.Exactly(), Example: "  holdfast token list",
		RunE: a.doTokens(file, func(file string, _ []string) error {
			all, err := setup.ReadTokens(file)
			if errors.Is(err, fs.ErrNotExist) {
				return exit.Errorf(exit.NotFound, "the token file %s does not exist; `holdfast token create` creates it", file)
			}
			if err != nil {
				return err
			}
			return a.printTokens(all, "")
		}),
	}
}

func (a *Commands) printTokens(all []tokens.Entry, title string) error {
	views, t := []tokenView{}, render.Table{Header: []string{"USER", "GROUPS", "EXPIRES", "ID"}}
	for _, e := range all {
		v, expires := viewToken(e), "never"
		if !e.Expires.IsZero() {
			expires = render.Time(e.Expires.UnixMilli())
		}
		views = append(views, v)
		t.Add(v.Name, view.OrDash(strings.Join(v.Groups, ", ")), expires, v.ID)
	}
	return a.Print(map[string]any{"tokens": views}, func(w io.Writer) error {
		fmt.Fprint(w, title)
		return a.Table(w, t)
	})
}

func (a *Commands) tokenRevokeCommand(file *string) *cobra.Command {
	return &cobra.Command{
		Use: "revoke USER|ID", Short: "Remove all tokens of a user, or one by its id", Args: core.Exactly("USER|ID"),
		Long: "Streams that were opened with a removed token are closed.", Example: "  holdfast token revoke alice",
		RunE: a.doTokens(file, func(file string, args []string) error {
			var revoked []tokens.Entry
			err := setup.ChangeTokens(file, func(all []tokens.Entry) ([]tokens.Entry, error) {
				meant := func(e tokens.Entry) bool { return e.Name == args[0] || viewToken(e).ID == args[0] }
				if revoked = slices.DeleteFunc(slices.Clone(all), func(e tokens.Entry) bool { return !meant(e) }); len(revoked) == 0 {
					return nil, exit.Errorf(exit.NotFound, "%s has no token named %q; `holdfast token list` shows the tokens", file, args[0])
				}
				return slices.DeleteFunc(all, meant), nil
			})
			if err != nil {
				return err
			}
			return a.printTokens(revoked, "removed from "+file+":\n")
		}),
	}
}

// certificateFlags holds the flags of `certificate create`.
type certificateFlags struct {
	dir, out, validFor string
	groups, hosts      []string
	node, replace      bool
}

// Certificate returns `holdfast certificate`.
func (a *Commands) Certificate() *cobra.Command {
	cmd := a.ParentCommand("certificate", core.GroupAccess, "Issue certificates signed by the CAs of holdfast init", "  holdfast certificate create alice --group shop")
	var f certificateFlags
	create := &cobra.Command{
		Use: "create NAME", Short: "Issue the certificate of a user or of a node", Args: core.Exactly("NAME"),
		Long: `Writes NAME.crt and NAME.key. A certificate cannot be revoked, so remove the rules of its user
instead, and prefer a short --valid-for for certificates with groups. Nodes and programs load
a replaced certificate without a restart.`,
		Example: "  holdfast certificate create alice --group shop --valid-for 90d\n  holdfast certificate create n4 --node --host n4.example.com --dir prod",
		RunE:    a.Do(func(_ context.Context, args []string) error { return a.createCertificate(args[0], f) }),
	}
	flags := create.Flags()
	flags.StringVar(&f.dir, "dir", "", "`directory` that holdfast init made (default: the current local cluster)")
	flags.StringVar(&f.out, "out", "", "`path` of the files without .crt and .key (default: NAME)")
	flags.StringVar(&f.validFor, "valid-for", flinkunits.FormatDuration(authority.Validity), "`time` until it expires")
	flags.StringArrayVar(&f.groups, "group", nil, "`name` of a group of the user; may be repeated")
	flags.BoolVar(&f.node, "node", false, "issue the certificate for a node instead of a user")
	flags.StringArrayVar(&f.hosts, "host", nil, "`name` or IP address by which clients reach the node; may be repeated")
	flags.BoolVar(&f.replace, "replace", false, "overwrite existing files")
	cmd.AddCommand(create)
	return cmd
}

var nodeName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_-]{0,62}$`)

func (f certificateFlags) check(name string) error {
	switch {
	case f.node && len(f.groups) > 0 || !f.node && len(f.hosts) > 0:
		return exit.Errorf(exit.Usage, "--group applies only to users, and --host only together with --node")
	case f.node && !nodeName.MatchString(name):
		return exit.Errorf(exit.Usage, "a node's name must have 1 to 63 characters from A-Z a-z 0-9 _ -, got %q", name)
	case f.out == "" && name != filepath.Base(name):
		return exit.Errorf(exit.Usage, "%q cannot be used as a file name; give a path with --out", name)
	}
	for _, n := range append([]string{name}, f.groups...) {
		if err := rules.CheckName(n); err != nil {
			return exit.Errorf(exit.Usage, "%w", err)
		}
	}
	for _, host := range f.hosts {
		if err := setup.CheckHost(host); err != nil {
			return err
		}
	}
	return nil
}

func (a *Commands) createCertificate(name string, f certificateFlags) error {
	lasts, err := validity(f.validFor)
	if err := errors.Join(f.check(name), err); err != nil {
		return err
	}
	dir, err := initialized(f.dir)
	if err != nil {
		return exit.Errorf(exit.NotFound, "%w; give its directory with --dir", err)
	}
	if f.out == "" {
		f.out = name
	}
	if err := mayWriteCertificate(f.out, dir, f.replace); err != nil {
		return err
	}
	ca, err := authority.Open(dir, map[bool]string{true: authority.OfNodes, false: authority.OfClients}[f.node])
	if err != nil {
		return err
	}
	var expires time.Time
	if f.node {
		expires, err = ca.IssueNode(f.out, name, f.hosts, lasts)
	} else {
		expires, err = ca.IssueClient(f.out, name, f.groups, lasts)
	}
	if err != nil {
		return err
	}
	nodesCA := filepath.Join(dir, authority.OfNodes+".crt")
	v := map[string]any{"cert_file": f.out + ".crt", "key_file": f.out + ".key", "ca_file": nodesCA, "expires": expires.UTC().Truncate(time.Second)}
	return a.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "wrote %s.crt and %s.key, valid until %s; their holder also needs %s\n", f.out, f.out, render.Time(expires.UnixMilli()), nodesCA)
		return err
	})
}

// mayWriteCertificate refuses to overwrite existing files unless `replace` is set. It never allows overwriting the CAs in dir.
func mayWriteCertificate(out, dir string, replace bool) error {
	for _, ending := range []string{".crt", ".key"} {
		old, err := os.Stat(out + ending)
		if err != nil {
			continue
		}
		for _, name := range []string{authority.OfNodes, authority.OfClients} {
			if ca, err := os.Stat(filepath.Join(dir, name+ending)); err == nil && os.SameFile(old, ca) {
				return exit.Errorf(exit.Refused, "%s%s belongs to a certificate authority; choose another path with --out", out, ending)
			}
		}
		if !replace {
			return exit.Errorf(exit.Refused, "the file %s%s already exists; --replace overwrites it", out, ending)
		}
	}
	return nil
}

// InitDir is the directory that `holdfast init` uses if --dir is not given.
const InitDir = "holdfast-cluster"

// initialized returns the TLS directory that `holdfast init` created. It looks in `dir` if one is given, otherwise in the current
// local cluster, and otherwise in InitDir.
func initialized(dir string) (string, error) {
	tried := []string{dir}
	if dir == "" {
		tried = []string{InitDir}
		if l, err := contexts.LoadLocal(); err == nil && l != nil {
			tried = []string{l.Dir, InitDir}
		}
	}
	for _, dir := range tried {
		if _, err := os.Stat(filepath.Join(dir, setup.TLSDir, authority.OfClients+".crt")); err == nil {
			return filepath.Join(dir, setup.TLSDir), nil
		}
	}
	return "", exit.Errorf(exit.NotFound, "found no certificates of `holdfast init` in %s", strings.Join(tried, " or "))
}
