package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/config/flags"
	"github.com/holdfast-io/holdfast/internal/nodeexit"
	"github.com/holdfast-io/holdfast/internal/version"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Exit codes.
const (
	exitFailure = 1
	exitUsage   = 2
)

// Main is the entry point of holdfastd. It reads the flags, the environment and the configuration file, runs a node until it is
// told to stop, and exits the process. A custom daemon passes functions that register its own state backends alongside the built-in
// ones.
func Main(add ...func(*backend.Registry) error) {
	mainWith(func(cfg *Config) (err error) {
		cfg.Backends, err = DefaultBackends()
		if err != nil {
			return err
		}
		for _, a := range add {
			if err := a(cfg.Backends); err != nil {
				return err
			}
		}
		return nil
	})
}

// MainWithConnectors is like [Main], for a daemon that adds its own connectors.
func MainWithConnectors(added ...connector.Entry) {
	mainWith(func(cfg *Config) error {
		cfg.Connectors = added
		return nil
	})
}

// mainWith runs holdfastd with a configuration that the function `extend` has changed.
func mainWith(extend func(*Config) error) {
	ctx, stop := untilSignal()
	defer stop()
	cmd, started := command(func(ctx context.Context, cfg Config) error {
		if err := extend(&cfg); err != nil {
			return err
		}
		go explainHangups(ctx, cfg.Logger)
		go exitIfStuck(ctx, cfg)
		return Run(ctx, cfg)
	})
	if err := cmd.ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, filepath.Base(os.Args[0])+":", err)
		if errors.Is(err, raftstore.ErrDataDirCorrupt) {
			os.Exit(nodeexit.Damaged)
		}
		if *started {
			os.Exit(exitFailure)
		}
		os.Exit(exitUsage)
	}
}

// command builds the command line around the function `run`. The result `started` reports whether the configuration was valid.
func command(run func(context.Context, Config) error) (cmd *cobra.Command, started *bool) {
	var file string
	var given *flags.Set
	started = new(bool)
	cmd = &cobra.Command{
		Use:   "holdfastd",
		Short: "One node of a Holdfast cluster",
		Long: `holdfastd is one node of a Raft group. It keeps the state of operators, runs SQL
jobs and connectors, and coordinates checkpoints when it is the leader. Without
flags it is a cluster of one for development, in ./holdfast-data.

Every flag can also be set in a file or in the environment; flags take precedence.
docs/reference/configuration.md explains each of them, and "holdfast config check FILE"
reports every error in a file.`,
		Example: `  holdfastd
  holdfastd --config /etc/holdfast.yaml --name n1
  holdfastd --name n1 --listen 127.0.0.1:7071 --peer-listen 127.0.0.1:7081 \
      --initial-cluster n1=127.0.0.1:7081,n2=127.0.0.1:7082,n3=127.0.0.1:7083
  holdfastd --agent --join n1.example.com:7080`,
		Version: version.ThisBuild().String(), Args: joinAddress, SilenceUsage: true, SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := configure(file, given.Values())
			if err != nil {
				return err
			}
			*started = true
			return run(cmd.Context(), cfg)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&file, "config", "", "configuration file (default: $"+config.FileVariable+", else none)")
	given = flags.Register(f)
	cmd.SetUsageFunc(func(cmd *cobra.Command) error { return usage(cmd, given.Groups) })
	cmd.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	cmd.CompletionOptions.DisableDefaultCmd = true
	cmd.AddCommand(versionCommand())
	return cmd, started
}

// joinAddress reads the address that follows --join. Because the flag's value is optional, the flag library treats an address after
// a space as a positional argument.
func joinAddress(cmd *cobra.Command, args []string) error {
	join := cmd.Flags().Lookup("join")
	if len(args) == 1 && join.Changed && join.Value.String() == join.NoOptDefVal && strings.Contains(args[0], ":") {
		return join.Value.Set(args[0])
	}
	return cobra.NoArgs(cmd, args)
}

// versionCommand returns a `version` command that matches the one in the holdfast CLI.
func versionCommand() *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use: "version", Short: "Print the version of this program", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			build, out := version.ThisBuild(), cmd.OutOrStdout()
			switch format {
			case "table":
				_, err = fmt.Fprintln(out, cmd.Root().Name(), build)
			case "json":
				e := json.NewEncoder(out)
				e.SetIndent("", "  ")
				err = e.Encode(build)
			default:
				err = fmt.Errorf("--output must be table or json, not %q", format)
			}
			return err
		},
	}
	cmd.Flags().StringVarP(&format, "output", "o", "table", "format of the result: table or json")
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		_, err := fmt.Fprintf(cmd.OutOrStderr(), "Usage:\n  %s\n\nFlags:\n%s", cmd.UseLine(), cmd.LocalFlags().FlagUsages())
		return err
	})
	return cmd
}

// usage prints the flags by group.
func usage(cmd *cobra.Command, groups []flags.Group) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n\nExamples:\n%s\n", cmd.UseLine(), cmd.Example)
	named := map[string]bool{}
	for _, g := range groups {
		fmt.Fprintf(&b, "\n%s:\n%s", g.Title, flags.Help(g.Flags))
		g.Flags.VisitAll(func(f *pflag.Flag) { named[f.Name] = true })
	}
	others := pflag.NewFlagSet("", pflag.ContinueOnError)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !named[f.Name] {
			others.AddFlag(f)
		}
	})
	fmt.Fprintf(&b, "\nOther:\n%s", flags.Help(others))
	_, err := io.WriteString(cmd.OutOrStderr(), b.String())
	return err
}

// `configure` builds the configuration from the file, the environment and the flags.
func configure(file string, given []config.FlagValue) (Config, error) {
	if file == "" {
		file = os.Getenv(config.FileVariable)
	}
	r := config.Load(config.Sources{File: file, Environ: os.Environ(), Flags: given})
	if err := r.Err(); err != nil {
		return Config{}, err
	}
	log, err := NewLogger(os.Stderr, r.Config.Node.Log.Level, r.Config.Node.Log.Format)
	if err != nil {
		return Config{}, err
	}
	tell(log, file, r.Notes)
	if r.Config.Node.Agent && !r.IsSet("name") {
		if r.Config.Node.Name, err = agentName(); err != nil {
			return Config{}, err
		}
	}
	cfg := FromConfig(r.Config)
	cfg.Logger = log
	fitMemory(log, &cfg, r.IsSet("state.cache-size"))
	return cfg, nil
}

// agentName returns the default name of an agent. The name contains no dot, so a certificate for *.node.holdfast matches the name.
func agentName() (string, error) {
	// A DaemonSet's pod gets a new host name after each upgrade, but streams reconnect to an agent by the agent's name. The whole
	// machine name is used, because some machines are named after their IP address.
	if machine := os.Getenv("KUBERNETES_NODE_NAME"); machine != "" {
		return "agent-" + strings.ReplaceAll(machine, ".", "-"), nil
	}
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("the machine's host name cannot be read, so set --name: %w", err)
	}
	name, _, _ := strings.Cut(host, ".")
	return name, nil
}

func tell(log *slog.Logger, file string, notes []string) {
	if file != "" {
		log.Info("configuration read", "file", file)
	}
	for _, n := range notes {
		log.Warn("configuration: " + n)
	}
}
