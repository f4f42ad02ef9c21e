package cluster

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/authority"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/access"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/cmd/internal/setup"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
)

// Init returns `holdfast init`.
func (a *Commands) Init() *cobra.Command {
	var dir, admin string
	var count int
	var machines setup.Machines
	cmd := &cobra.Command{
		Use: "init", GroupID: core.GroupCluster, Short: "Create a cluster with TLS and access rules from the start", Args: core.Exactly(),
		Long: `Writes two certificate authorities into DIR/tls, one for nodes and one for clients, together
with a certificate and a token for the first administrator. Other users may do nothing until a
rule allows it.

Without --hosts, the command then starts the nodes on this machine, as "holdfast cluster
start" does. Commands and programs on this machine use that cluster as the administrator.

With --hosts, the command starts nothing. It writes a directory for each machine with the
node's configuration and certificate; copy that directory to --config-dir on the machine. It
also adds a context named after DIR. Give it a --checkpoint-dir that all machines reach, so
that the state of jobs can grow beyond memory.

Anyone who can read DIR/tls can impersonate any user or node, so keep that directory off the
nodes. Certificates are valid for a year; "holdfast certificate create" issues new ones.`,
		Example: "  holdfast init\n  holdfast init --dir prod --hosts n1.example.com,n2.example.com,n3.example.com",
	}
	flags := cmd.Flags()
	flags.StringVar(&dir, "dir", access.InitDir, "`directory` to make; it must be new or empty")
	flags.StringVar(&admin, "admin", "admin", "`name` of the first administrator")
	flags.IntVar(&count, "nodes", 3, "number of nodes on this machine")
	flags.StringSliceVar(&machines.Hosts, "hosts", nil, "`names` or IP addresses of the machines, comma separated")
	flags.Uint16Var(&machines.Port, "port", 7070, "`port` for clients, with --hosts")
	flags.Uint16Var(&machines.PeerPort, "peer-port", 7080, "`port` for other nodes, with --hosts")
	flags.StringVar(&machines.ConfigDir, "config-dir", "/etc/holdfast", "`directory` of a node's files on its machine, with --hosts")
	flags.StringVar(&machines.CheckpointDir, "checkpoint-dir", "", "`URL` of the default directory for checkpoints, with --hosts")
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error {
		if err := rules.CheckName(admin); err != nil {
			return exit.Errorf(exit.Usage, "--admin: %w", err)
		}
		switch local := !flags.Changed("hosts"); {
		case local && (flags.Changed("port") || flags.Changed("peer-port") || flags.Changed("config-dir")):
			return exit.Errorf(exit.Usage, "--port, --peer-port and --config-dir require --hosts; nodes on this machine choose free ports")
		case local && flags.Changed("checkpoint-dir"):
			return exit.Errorf(exit.Usage, "--checkpoint-dir requires --hosts; nodes on this machine use DIR/checkpoints")
		case local:
			return a.initLocal(ctx, dir, admin, count)
		case flags.Changed("nodes") || len(machines.Hosts) == 0:
			return exit.Errorf(exit.Usage, "--nodes cannot be combined with --hosts, which names one machine for each node")
		}
		for i, host := range machines.Hosts {
			machines.Hosts[i] = strings.TrimSpace(host)
		}
		return a.initMachines(dir, admin, machines)
	})
	return cmd
}

func (a *Commands) initLocal(ctx context.Context, dir, admin string, count int) error {
	if count < 1 || count > nodes.MaxNodes {
		return exit.Errorf(exit.Usage, "a local cluster must have 1 to %d nodes, got %d", nodes.MaxNodes, count)
	}
	if _, err := procs.Find("holdfastd", "HOLDFASTD"); err != nil {
		return err
	}
	ca, err := setup.Begin(dir, admin)
	if err != nil {
		return err
	}
	tls := filepath.Join(dir, setup.TLSDir)
	for i := range count {
		if _, err := ca.IssueNode(filepath.Join(tls, setup.NodeName(i)), setup.NodeName(i), nil, authority.Validity); err != nil {
			return err
		}
	}
	if err := a.startCluster(ctx, startFlags{dir: dir, tlsDir: tls, count: count}); err != nil {
		return err
	}
	// Also store the administrators' role as an access rule, so that backups include it and it applies to nodes that are started by
	// hand.
	if _, err := a.OpenLocal(dir); err != nil {
		return err
	}
	a.Addresses, a.TLSFlags = "", core.TLSFlags{Token: core.TokenFlags{File: filepath.Join(tls, setup.TokenFile)}}
	_, _, err = (&access.Commands{App: a.App}).ChangeRules(ctx, false, func(r *holdfastv1.Rules) error {
		r.Grants = append(r.Grants, &holdfastv1.Grant{Group: setup.Administrators, Role: holdfastv1.Role_ROLE_ADMINISTER, Jobs: rules.Any})
		return nil
	})
	if err != nil || a.Format == render.FormatJSON {
		return err
	}
	_, err = fmt.Fprintf(a.Stdout, "\nYou are %q, and administer it. The token for the console is in %s.\n"+
		"To let somebody in: `holdfast token create NAME`, then `holdfast rules grant --user NAME --role look`.\n", admin, filepath.Join(tls, setup.TokenFile))
	return err
}

type machineView struct {
	Name string `json:"name"`
	Host string `json:"host"`
	Dir  string `json:"dir"`
}

func (a *Commands) initMachines(dir, admin string, m setup.Machines) error {
	if err := m.Check(); err != nil {
		return err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	name, file := filepath.Base(dir), func(name string) string { return filepath.Join(dir, setup.TLSDir, name) }
	known, err := core.LoadContexts()
	if err != nil {
		return err
	}
	if _, there := known.Contexts[name]; there {
		return exit.Errorf(exit.Refused, "a context named %s already exists; choose another --dir, or remove it with `holdfast context remove %s`", name, name)
	}
	if err := known.Add(name, contexts.Context{
		Address: strings.Join(m.Addresses(), ","), TLSCA: file(authority.OfNodes + ".crt"), TLSCert: file(setup.Client + ".crt"), TLSKey: file(setup.Client + ".key"),
	}, false); err != nil {
		return err
	}
	ca, err := setup.Begin(dir, admin)
	if err != nil {
		return err
	}
	if err := m.Write(dir, ca); err != nil {
		return err
	}
	if err := known.Save(); err != nil {
		return err
	}
	if m.CheckpointDir == "" {
		a.Note("the nodes have no checkpoint directory, so jobs keep their state in memory; to let it grow, set execution.checkpointing.dir in each holdfast.yaml")
	}
	var views []machineView
	t := render.Table{Header: []string{"NODE", "HOST", "FILES"}}
	for i, host := range m.Hosts {
		views = append(views, machineView{setup.NodeName(i), host, filepath.Join(dir, setup.NodeName(i))})
		t.Add(views[i].Name, host, views[i].Dir)
	}
	return a.Print(map[string]any{"dir": dir, "context": name, "nodes": views, "token_file": file(setup.TokenFile)}, func(w io.Writer) error {
		if err := a.Table(w, t); err != nil {
			return err
		}
		_, err := fmt.Fprintf(w, "\nOn each machine put its files into %s, readable by the user of the node, and start\n  holdfastd --config %s/holdfast.yaml\n"+
			"Then, from here, as %q:\n  holdfast context use %s\n  holdfast cluster status\n", m.ConfigDir, m.ConfigDir, admin, name)
		return err
	})
}
