package daemon

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/version"
)

// configured runs the command line up to the node, and tells what it would be.
func configured(t *testing.T, args ...string) (cfg Config, started bool, err error) {
	t.Helper()
	cmd, s := command(func(_ context.Context, c Config) error {
		cfg = c
		return nil
	})
	cmd.SetArgs(args)
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	err = cmd.Execute()
	return cfg, *s, err
}

func file(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "hf.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestCommand_FileEnvironmentFlags(t *testing.T) {
	name := file(t, "name: file\nsession-timeout: 20 s\nlog.level: error\nstate.backend: memory\nraft.heartbeat-timeout: 1 s\n")
	t.Setenv("HOLDFAST_SESSION_TIMEOUT", "30 s")
	cfg, _, err := configured(t, "--config", name, "--name", "flag")
	if err != nil || cfg.Name != "flag" || cfg.SessionTimeout != 30*time.Second || cfg.Raft.HeartbeatTimeout != time.Second {
		t.Fatalf("%v, %+v", err, cfg)
	}
	t.Setenv("HOLDFAST_CONFIG", name)
	if cfg, _, err = configured(t); err != nil || cfg.Name != "file" {
		t.Fatalf("%v, %+v", err, cfg)
	}
}

// The version is told in the ways of holdfast.
func TestCommand_Version(t *testing.T) {
	for args, want := range map[string]string{
		"--version": "holdfastd " + version.Version + " (commit ", "version": "holdfastd " + version.Version + " (commit ",
		"version -o json": `"version": "` + version.Version + `",`,
	} {
		cmd, _ := command(func(context.Context, Config) error { return errors.New("a node was started") })
		var out strings.Builder
		cmd.SetOut(&out)
		cmd.SetArgs(strings.Fields(args))
		if err := cmd.Execute(); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("holdfastd %s: %v, %q", args, err, out.String())
		}
	}
}

// --join takes an address after a space, as other flags do, and may be alone, as it always could.
func TestCommand_Agent(t *testing.T) {
	for _, args := range [][]string{{"--agent", "--join", "n1:7080,n2:7080"}, {"--join=n1:7080, n2:7080", "--agent"}} {
		cfg, _, err := configured(t, args...)
		if err != nil || !cfg.Agent || !cfg.Join || !slices.Equal(cfg.JoinAddresses, []string{"n1:7080", "n2:7080"}) {
			t.Errorf("%q: %v, %+v", args, err, cfg)
		}
		if host, _ := os.Hostname(); cfg.Name != strings.Split(host, ".")[0] {
			t.Errorf("the agent is called %s on host %s", cfg.Name, host)
		}
	}
	if cfg, _, err := configured(t, "--join", "--name", "n4"); err != nil || !cfg.Join || cfg.Agent || cfg.JoinAddresses != nil {
		t.Errorf("--join alone: %v, %+v", err, cfg)
	}
	for want, args := range map[string][]string{
		"an agent is not a voter":        {"--agent"},
		"only agents join at an address": {"--join", "n1:7080"},
		"neither true, false nor a list": {"--agent", "--join", "n1:port"},
		"unknown command":                {"--agent", "n1:7080"},
	} {
		if _, _, err := configured(t, args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", args, err, want)
		}
	}
}

// On all interfaces an agent is found by the address that leads to the cluster.
func TestAgentAddress(t *testing.T) {
	cfg := Config{Agent: true, PeerListen: "0.0.0.0:7080", JoinAddresses: []string{"127.0.0.1:7081"}}
	if got := agentAddress(cfg); got != "127.0.0.1:7080" {
		t.Errorf("%q", got)
	}
	cfg.PeerAdvertise = "pod:7080"
	if agentAddress(cfg) != "pod:7080" {
		t.Errorf("%q", agentAddress(cfg))
	}
}

func TestCommand_WithoutAnythingIsADevelopmentNode(t *testing.T) {
	cfg, _, err := configured(t)
	if err != nil || cfg.DataDir != "holdfast-data" || cfg.Listen != "127.0.0.1:7070" || cfg.InitialCluster != "" {
		t.Fatalf("%v, %+v", err, cfg)
	}
}

func TestCommand_ProblemsAreUsageErrors(t *testing.T) {
	name := file(t, "nam: x\nlog.level: loud\n")
	t.Setenv("HOLDFAST_LISTN", "x")
	_, started, err := configured(t, "--config", name, "--session-timeout", "1x")
	if started || err == nil {
		t.Fatalf("started %v, %v", started, err)
	}
	want := "4 problems in the configuration\n" +
		"  " + name + ":1: nam: there is no such key; did you mean name?\n" +
		"  " + name + ":2: log.level: \"loud\" is unknown; use debug, info, warn or error\n" +
		"  HOLDFAST_LISTN: there is no such key; did you mean HOLDFAST_LISTEN?\n" +
		"  --session-timeout: \"1x\" has an unknown unit \"x\"; the units are d, h, min, s, ms, µs and ns"
	if err.Error() != want {
		t.Errorf("got\n%v\nwant\n%s", err, want)
	}
	if _, _, err := configured(t, "--frobnicate"); err == nil || !strings.Contains(err.Error(), "unknown flag") {
		t.Errorf("%v", err)
	}
}

// TestCommand_NodeWithSecretsStarts: the variables that sinks refer to are the owner's,
// not misspelled keys.
func TestCommand_NodeWithSecretsStarts(t *testing.T) {
	t.Setenv("HOLDFAST_SECRET_KAFKA", "hunter2")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	cmd, started := command(func(ctx context.Context, c Config) error {
		d, err := Start(ctx, c)
		if err != nil {
			return err
		}
		waitReady(t, d)
		return d.Close()
	})
	cmd.SetArgs([]string{"--data-dir", t.TempDir(), "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0", "--metrics-listen", "127.0.0.1:0", "--log-level", "error"})
	if err := cmd.ExecuteContext(ctx); err != nil || !*started {
		t.Fatalf("started %v: %v", *started, err)
	}
}
