package core

import (
	"os"
	"os/user"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// The environment variables that select the cluster.
const (
	AddressVariable = "HOLDFAST_ADDRESS"
	ContextVariable = "HOLDFAST_CONTEXT"
)

// ClusterOrder is the help text that explains which cluster a command uses.
const ClusterOrder = `A command uses the cluster named by the first of these that is set:

  1. --address
  2. --context
  3. HOLDFAST_ADDRESS
  4. HOLDFAST_CONTEXT
  5. the current context or the current local cluster, whichever was chosen last
  6. 127.0.0.1:7070

` + "`holdfast context use`" + ` chooses a context. ` + "`holdfast cluster start`" + ` chooses the
cluster that it starts, and ` + "`holdfast cluster stop`" + ` returns to the context from
before. ` + "`holdfast context show`" + ` shows which cluster is used, and why.

A program that you start yourself, without ` + "`holdfast run`" + `, uses HOLDFAST_ADDRESS, the
local cluster or 127.0.0.1:7070. It never follows a context.`

// Target holds the cluster that a command uses, and the setting that selected the cluster.
type Target struct {
	Addresses []string
	// Origin says where the addresses came from. It is used in error messages.
	Origin string
	// Context is the name of the context that supplied the addresses, or "".
	Context string
	TLS     contexts.Context
	// Local is the local cluster that supplied the addresses, or nil.
	Local *contexts.Local
	// remedy is the advice to give if no node answers, or "" for the usual advice.
	remedy string
}

// Target chooses the cluster in the order that ClusterOrder describes, unless OpenLocal has already chosen one.
func (a *App) Target() (Target, error) {
	switch variable := os.Getenv(AddressVariable); {
	case a.Addresses != "":
		return NamedTarget(a.Addresses, "from --address")
	case a.about != nil:
		t := atLocal(a.about)
		t.remedy = "`holdfast cluster start --dir " + t.Local.Dir + "` starts its nodes"
		return t, nil
	case a.contextName != "":
		return a.fromContext(a.contextName, "of the context "+a.contextName+", from --context")
	case variable != "":
		return NamedTarget(variable, "from "+AddressVariable)
	case os.Getenv(ContextVariable) != "":
		name := os.Getenv(ContextVariable)
		return a.fromContext(name, "of the context "+name+", from "+ContextVariable)
	}
	if _, err := contexts.Path(); err != nil {
		// Without a home directory there are no contexts.
		return atDefault()
	}
	f, err := LoadContexts()
	if err != nil {
		return Target{}, err
	}
	if f.Current != "" {
		return a.fromContext(f.Current, "of the current context "+f.Current)
	}
	l, err := contexts.LoadLocal()
	if err != nil || l == nil {
		t, _ := atDefault()
		return t, err
	}
	return atLocal(l), nil
}

// NamedTarget returns the target for a comma-separated list of addresses. origin says where the list came from.
func NamedTarget(list, origin string) (Target, error) {
	addresses, err := connect.Split(list)
	return Target{Addresses: addresses, Origin: origin}, err
}

func atDefault() (Target, error) {
	t, err := NamedTarget(connect.DefaultAddress, "the default")
	t.remedy = "`holdfast cluster start` starts a cluster on this machine; --address or HOLDFAST_ADDRESS names another"
	return t, err
}

func atLocal(l *contexts.Local) Target {
	return Target{
		Addresses: l.Addresses, Origin: "of the local cluster in " + l.Dir, TLS: l.Context(), Local: l,
		remedy: "`holdfast cluster start` starts its nodes",
	}
}

func (a *App) fromContext(name, origin string) (Target, error) {
	f, err := LoadContexts()
	if err != nil {
		return Target{}, err
	}
	c, err := f.Get(name)
	if err != nil {
		return Target{}, err
	}
	t, err := NamedTarget(c.Address, origin)
	t.Context, t.TLS = name, c
	return t, err
}

// Open returns a client for the cluster that Target chooses.
func (a *App) Open() (*connect.Cluster, Target, error) {
	t, err := a.Target()
	if err != nil {
		return nil, t, err
	}
	client, err := a.TLSFlags.forTarget(t).Open()
	if err != nil {
		return nil, t, exit.Errorf(exit.Usage, "%w", err)
	}
	c, err := connect.Open(t.Addresses, a.Patience, client)
	if err != nil {
		return nil, t, err
	}
	c.Origin, c.Remedy = t.Origin, t.remedy
	return c, t, nil
}

// contextFlag adds --context to every command.
func (a *App) contextFlag(root *cobra.Command) {
	root.PersistentFlags().StringVar(&a.contextName, "context", "", "`name` of a context, see holdfast context --help (default $HOLDFAST_CONTEXT, else the current one)")
}

// LoadContexts reads the user's file of contexts.
func LoadContexts() (*contexts.File, error) {
	path, err := contexts.Path()
	if err != nil {
		return nil, err
	}
	return contexts.Load(path)
}

// UserName returns the name of the user who runs this program.
func UserName() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

// HostName returns the name of this machine.
func HostName() string {
	host, err := os.Hostname()
	if err != nil {
		return "localhost"
	}
	short, _, _ := strings.Cut(host, ".")
	return short
}
