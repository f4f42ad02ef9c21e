package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (a *app) contextCommand() *cobra.Command {
	cmd := a.ParentCommand("context", core.GroupOther, "Give names to the clusters that you work with",
		"  holdfast context add prod --address n1:7070,n2:7070\n  holdfast context use prod\n  holdfast context list")
	cmd.Long = `A context names a cluster, with its addresses, its TLS files and a token file. Contexts are
stored in holdfast/contexts.yaml in your configuration directory.

` + core.ClusterOrder
	cmd.AddCommand(a.contextAddCommand(), a.contextUseCommand(), a.contextListCommand(), a.contextShowCommand(), a.contextRemoveCommand())
	return cmd
}

// contextView is the printed form of a context.
type contextView struct {
	Name    string `json:"name"`
	Current bool   `json:"current"`
	contexts.Context
}

// changeContexts changes the contexts file, and prints a sentence about the named context.
func (a *app) changeContexts(name string, change func(*contexts.File) error, sentence string) error {
	f, err := core.LoadContexts()
	if err != nil {
		return err
	}
	if err := change(f); err != nil {
		return err
	}
	if err := f.Save(); err != nil {
		return err
	}
	v := contextView{Name: name, Current: f.Current == name, Context: f.Contexts[name]}
	return a.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, sentence+"\n", name)
		if err == nil && f.Current == "" && len(f.Contexts) > 0 {
			a.Note("there is no current context; `holdfast context use NAME` chooses one")
		}
		return err
	})
}

func (a *app) contextAddCommand() *cobra.Command {
	var c contexts.Context
	var replace bool
	cmd := &cobra.Command{
		Use: "add NAME --address HOST:PORT,...", Short: "Add a context", Args: core.Exactly("NAME"),
		Long:    "The first context becomes the current one. --address, --token-file and the --tls flags give its settings.",
		Example: "  holdfast context add dev --address 127.0.0.1:7070\n  holdfast context add prod --address n1:7070,n2:7070,n3:7070 --tls-ca-file ca.crt --tls-cert-file me.crt --tls-key-file me.key",
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "replace a context of that name")
	cmd.RunE = a.Do(func(_ context.Context, args []string) error {
		if a.Addresses == "" {
			return exit.Errorf(exit.Usage, "--address is needed: give the client addresses of the cluster's nodes")
		}
		if _, err := core.NamedTarget(a.Addresses, ""); err != nil {
			return err
		}
		if a.TLSFlags.Token.Value != "" {
			return exit.Errorf(exit.Usage, "a context cannot store a token: write the token into a file, and name the file with --token-file")
		}
		c = contexts.Context{Address: a.Addresses, TLSCA: a.TLSFlags.CA, TLSCert: a.TLSFlags.Cert, TLSKey: a.TLSFlags.Key, TLSServerName: a.TLSFlags.ServerName, TokenFile: a.TLSFlags.Token.File}
		if _, err := a.TLSFlags.Settings(contexts.Context{}).Open(); err != nil {
			return exit.Errorf(exit.Usage, "%w", err)
		}
		for _, file := range []*string{&c.TLSCA, &c.TLSCert, &c.TLSKey, &c.TokenFile} {
			if *file == "" {
				continue
			}
			abs, err := filepath.Abs(*file)
			if err != nil {
				return err
			}
			*file = abs
		}
		return a.changeContexts(args[0], func(f *contexts.File) error { return f.Add(args[0], c, replace) }, "added the context %s")
	})
	return cmd
}

func (a *app) contextUseCommand() *cobra.Command {
	return &cobra.Command{
		Use: "use NAME", Short: "Make a context the current one", Args: core.Exactly("NAME"),
		Example: "  holdfast context use prod", ValidArgsFunction: core.CompleteContexts,
		RunE: a.Do(func(_ context.Context, args []string) error {
			return a.changeContexts(args[0], func(f *contexts.File) error { return f.Use(args[0]) }, "the current context is %s")
		}),
	}
}

func (a *app) contextRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove a context; the cluster is not affected", Args: core.Exactly("NAME"),
		Example: "  holdfast context remove dev", ValidArgsFunction: core.CompleteContexts,
		RunE: a.Do(func(_ context.Context, args []string) error {
			return a.changeContexts(args[0], func(f *contexts.File) error { return f.Remove(args[0]) }, "removed the context %s")
		}),
	}
}

func (a *app) contextListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the contexts; the current one has a star", Args: core.Exactly(),
		Example: "  holdfast context list",
		RunE: a.Do(func(context.Context, []string) error {
			f, err := core.LoadContexts()
			if err != nil {
				return err
			}
			views := []contextView{}
			t := render.Table{Header: []string{"CURRENT", "NAME", "ADDRESS", "TLS"}}
			for _, name := range f.Names() {
				v := contextView{Name: name, Current: f.Current == name, Context: f.Contexts[name]}
				views = append(views, v)
				star, tls := "", "no"
				if v.Current {
					star = "*"
				}
				if v.TLSCA != "" || v.TLSCert != "" {
					tls = "yes"
				}
				t.Add(star, name, v.Address, tls)
			}
			return a.Print(map[string]any{"contexts": views}, func(w io.Writer) error { return a.Table(w, t) })
		}),
	}
}

func (a *app) contextShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Show which cluster commands use here, and why", Args: core.Exactly(),
		Example: "  holdfast context show\n  HOLDFAST_CONTEXT=dev holdfast context show",
		RunE: a.Do(func(context.Context, []string) error {
			t, err := a.Target()
			if err != nil {
				return err
			}
			path, err := contexts.Path()
			if err != nil {
				return err
			}
			v := struct {
				Context   string           `json:"context"`
				Addresses []string         `json:"addresses"`
				Origin    string           `json:"origin"`
				File      string           `json:"file"`
				Settings  contexts.Context `json:"settings"`
			}{t.Context, t.Addresses, t.Origin, path, t.TLS}
			return a.Print(v, func(w io.Writer) error {
				for _, line := range [][2]string{
					{"context", view.OrDash(t.Context)}, {"origin", t.Origin}, {"tls-ca", t.TLS.TLSCA}, {"tls-cert", t.TLS.TLSCert},
					{"tls-key", t.TLS.TLSKey}, {"tls-server-name", t.TLS.TLSServerName}, {"token-file", t.TLS.TokenFile}, {"file", path},
				} {
					if line[1] == "" {
						continue
					}
					fmt.Fprintf(w, "%-16s%s\n", line[0], line[1])
				}
				for _, address := range t.Addresses {
					fmt.Fprintf(w, "%-16s%s\n", "address", address)
				}
				return nil
			})
		}),
	}
}
