//go:build full

package rights

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

const usage, notFound, refused = 2, 3, 5

func TestInit_ProgramsWorkAsLongAsTheyMay(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	admin := newPerson(t)
	admin.stopsLater("hf")
	var cluster struct{ Address string }
	admin.json("init --dir hf", &cluster)
	admin.says("whoami", 0, `user "admin", by certificate`)
	admin.says("init --dir hf", refused, "an existing CA is never replaced")
	stranger := newPerson(t).with("HOLDFAST_ADDRESS="+cluster.Address, "HOLDFAST_TLS_CA_FILE="+admin.file("hf", "tls", "ca.crt"),
		"PYTHONPATH="+filepath.Join(harness.ModuleRoot(t), "clients", "python"))
	stranger.says("list", refused, "this cluster must know who calls")
	stranger.says("list --tls-cert-file "+admin.file("hf", "tls", "n1.crt")+" --tls-key-file "+admin.file("hf", "tls", "n1.key"), refused, "no TLS with")

	for language, counter := range map[string]func(*testing.T, string) []string{"go": goCounter, "python": pythonCounter} {
		servers, produce := broker(t)
		program := counter(t, servers)
		stranger.write(language, admin.must("token create "+language))
		worker := stranger.with("HOLDFAST_JOB_NAME="+language, "HOLDFAST_TOKEN_FILE="+stranger.file(language))
		stranger.start(program...).ends(holdfast.ExitRefused, "this cluster must know who calls")
		worker.start(program...).ends(holdfast.ExitRefused, fmt.Sprintf("holdfast rules grant --user %s --role run-jobs --jobs %[1]s", language))

		grant := fmt.Sprintf(" --user %s --role run-jobs --jobs %[1]s", language)
		admin.must("rules grant" + grant)
		running := worker.start(program...)
		produce("a")
		running.prints("(a,1)")
		worker.says("cancel "+language, refused, "needs the role operate")
		var list struct{ Jobs []struct{ Name string } }
		worker.json("list", &list)
		if len(list.Jobs) != 1 || list.Jobs[0].Name != language {
			t.Errorf("%s sees %v", language, list)
		}
		admin.must("rules revoke" + grant)
		running.ends(holdfast.ExitRefused, "the rules have changed")

		// `holdfast run` hands its token on, and does not start a refused program again.
		admin.must("rules grant" + grant)
		running = stranger.with("HOLDFAST_JOB_NAME="+language, "HOLDFAST_TOKEN=of another cluster").start(
			append([]string{harness.Binary(t, "holdfast"), "run", "--token-file", language, "--"}, program...)...)
		produce("a")
		running.prints("(a,2)")
		admin.must("token revoke " + language)
		running.ends(refused, "was revoked")
	}
}

func TestRules_OnTheCommandLine(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	admin := newPerson(t)
	admin.stopsLater("hf")
	var cluster struct{ Address string }
	admin.json("init --dir hf --nodes 1", &cluster)
	var wg sync.WaitGroup
	for i := range 5 {
		wg.Go(func() {
			if out, errs, code := admin.run(fmt.Sprintf("rules grant --group team%d --role look", i)); code != 0 {
				t.Errorf("one of several at a time: %s%s", out, errs)
			}
		})
	}
	wg.Wait()
	saved := admin.must("rules list -o json")
	if n := strings.Count(saved, `"team`); n != 5 {
		t.Fatalf("%d of 5 grants: %s", n, saved)
	}
	admin.write("saved.json", saved)
	admin.write("rules.yaml", "grants:\n- {user: carol, role: Read State, jobs: 'a*'}\nsecrets:\n- {secret: 'file:kafka', jobs: a}\n")
	admin.says("rules apply rules.yaml", 0, `revoked role look of group "team4"`)
	admin.says("rules apply saved.json", 0, `revoked secret "file:kafka"`)

	admin.must("certificate create carol --group team3")
	admin.says("certificate create carol", refused, "--replace overwrites it")
	admin.says("certificate create x --out hf/tls/ca --replace", refused, "belongs to a certificate authority")
	admin.says("whoami --tls-cert-file carol.crt --tls-key-file carol.key", 0, "team3  look")
	admin.write("dave", admin.must("token create dave --group team1 --valid-for 1s"))
	admin.must("context add dave --address " + cluster.Address + " --tls-ca-file hf/tls/ca.crt --token-file dave")
	harness.Until(t, "the token to expire", func() error {
		if out, errs, code := admin.run("whoami --context dave"); code != refused || !strings.Contains(errs, "the token expired at") {
			return errors.New(out + errs)
		}
		return nil
	})
	admin.must("context remove dave")

	admin.write("empty", "")
	admin.write("typo.yaml", "grant: []")
	for line, want := range map[string]string{
		"rules grant --user a --role boss":                 "the roles are look, read-state",
		"rules grant --user a":                             "--role is needed",
		"rules grant --user a --role look --jobs=":         "must not be empty",
		"rules grant --user a --group b --role look":       "one of --user, --group, --secret",
		"rules grant --user a --role administer --jobs a":  "for the whole cluster",
		"rules grant --secret kafka":                       "write env:VARIABLE or file:NAME",
		"rules apply empty":                                "is empty",
		"rules apply typo.yaml":                            "field grant not found",
		"whoami --token-file empty":                        "has no token",
		"token create a --valid-for soon":                  "such as 12h or 90d",
		"context add a --address localhost:1 --token abcd": "cannot store a token",
		"init --dir x --hosts a.invalid:1":                 "without a port",
		"init --dir x --hosts a.invalid,a.invalid":         "named twice",
	} {
		admin.says(line, usage, want)
	}
	admin.says("rules revoke --user nobody", notFound, "nothing was revoked")
	if after := admin.must("rules list"); strings.Count(after, "team") != 5 {
		t.Errorf("after what was refused: %s", after)
	}
	admin.must("node add")
	admin.says("cluster status", 0, "n2")
}

func TestInit_FilesForMachinesMakeACluster(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	admin := newPerson(t)
	var ports []string
	for _, address := range testport.Free(t, 2) {
		_, port, _ := net.SplitHostPort(address)
		ports = append(ports, port)
	}
	admin.must(fmt.Sprintf("init --dir prod --admin root --hosts 127.0.0.1 --port %s --peer-port %s --config-dir %s", ports[0], ports[1], admin.file("etc")))
	require.NoError(t, os.Rename(admin.file("prod", "n1"), admin.file("etc")))
	if keys, _ := filepath.Glob(admin.file("etc", "*.key")); len(keys) != 1 {
		t.Errorf("a machine gets the keys %q", keys)
	}
	admin.start(harness.Binary(t, "holdfastd"), "--config", "etc/holdfast.yaml", "--data-dir", "data").prints("connect with")
	admin.says("whoami --context prod", 0, `user "root", by certificate`)
	admin.says("whoami --token-file prod/tls/client.token", 0, `user "root", by token`)
	admin.write("alice", admin.must("token create alice --file etc/tokens.yaml"))
	admin.says("list --token-file alice", refused, "needs the role look")
	admin.must("rules grant --user alice --role look")
	admin.must("list --token-file alice")
}

// TestBackup_RestoredAsTheManualSays loses a cluster with its checkpoints, and continues a count from a backup of the schedule.
func TestBackup_RestoredAsTheManualSays(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	admin := newPerson(t)
	storage := "file://" + admin.file("storage")
	require.NoError(t, os.Mkdir(admin.file("storage"), 0o755))
	admin = admin.with("HOLDFAST_STORAGE_ALLOWED_ROOTS="+storage, "HOLDFAST_BACKUP_DIRECTORY="+storage+"/backups", "HOLDFAST_BACKUP_INTERVAL=2s",
		"HOLDFAST_STATE_BACKEND_TYPE=rocksdb", "HOLDFAST_EXECUTION_CHECKPOINTING_DIR="+storage+"/checkpoints", "HOLDFAST_EXECUTION_CHECKPOINTING_DATA_INLINE_THRESHOLD=1", "HOLDFAST_JOB_NAME=counts")
	admin.stopsLater("hf")
	admin.must("init --dir hf")
	admin.must("rules grant --user alice --role look")
	servers, produce := broker(t)
	running := admin.start(goCounter(t, servers)...)
	produce("a")
	produce("a")
	running.prints("(a,2)")
	counted := time.Now().UnixMilli()
	var list struct {
		Backups []struct {
			Path       string
			TimeMs     int64 `json:"time_ms"`
			Savepoints []struct{ Job, Path string }
		}
	}
	harness.Until(t, "a backup with the count", func() error {
		out, errs, code := admin.run("snapshot list")
		if code == 0 {
			admin.json("snapshot list", &list)
		}
		if len(list.Backups) == 0 || list.Backups[0].TimeMs <= counted || list.Backups[0].Savepoints[0].Path == "" {
			return errors.New(out + errs)
		}
		return nil
	})
	backup := list.Backups[0]
	running.Kill()
	admin.must("cluster stop --hard")
	for _, lost := range []string{"hf/n1", "hf/n2", "hf/n3", "storage/checkpoints"} {
		require.NoError(t, os.RemoveAll(admin.file(lost)))
	}

	admin.says("snapshot inspect "+strings.TrimSuffix(backup.Path, "/cluster.snap"), 0, "counts")
	admin.stopsLater("new")
	admin.must("snapshot restore " + backup.Path + " --dir new --tls-dir hf/tls")
	admin.must("cluster start --dir new")
	admin.says("rules list", 0, "alice")
	admin.must("cancel counts")
	running = admin.start(append([]string{harness.Binary(t, "holdfast"), "run", "--from-savepoint", backup.Savepoints[0].Path, "--"}, goCounter(t, servers)...)...)
	produce("a")
	running.prints("(a,3)")
	if log := running.output(); strings.Contains(log, "(a,1)") {
		t.Errorf("the job began from nothing: %s", log)
	}
	admin.must("cancel counts")
	running.ends(1, "CANCELED")
}
