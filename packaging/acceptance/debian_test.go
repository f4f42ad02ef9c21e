package acceptance

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const systemPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"

// system is a fresh Debian, which has the results of `make packages` in /mnt.
type system struct {
	t          *testing.T
	root, logs string
	// host is empty for the network of the tests.
	host
}

func newSystem(t *testing.T) *system {
	dir := t.TempDir()
	check(t, overlay(debian, dir))
	s := &system{t: t, root: filepath.Join(dir, "root"), logs: logDirectory(t)}
	t.Cleanup(func() { check(t, unix.Unmount(s.root, unix.MNT_DETACH)) })
	// debootstrap leaves these to an installer.
	s.run("echo 127.0.0.1 localhost >/etc/hosts; echo nameserver " + gateway + " >/etc/resolv.conf")
	return s
}

// try runs a script as root.
func (s *system) try(script string) (string, error) {
	return confinement{Root: s.root, Network: s.network, Hostname: s.network, Privileged: true, Mounts: []mount{{packages, "/mnt", true}}, Env: []string{systemPath, "HOME=/root"}}.try("bash", "-ec", script)
}

func (s *system) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	check(s.t, err)
	return out
}

// unit is the settings of a file of systemd: a unit, or its variables.
type unit map[string]string

func (s *system) readUnit(path, instance string) unit {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.root, path))
	check(s.t, err)
	u := unit{}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "%i", instance)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(name, "#") {
			u[name] = value
		}
	}
	return u
}

// start does what systemd does to start a unit.
func (s *system) start(u unit) *process {
	s.t.Helper()
	account := strings.Split(s.run("getent passwd "+u["User"]), ":")
	c := confinement{Root: s.root, Network: s.network, Hostname: s.network, Dir: u["WorkingDirectory"], Env: []string{systemPath, "USER=" + u["User"], "HOME=" + account[5]}}
	c.User, _ = strconv.Atoi(account[2])
	c.Group, _ = strconv.Atoi(account[3])
	if c.User == 0 {
		s.t.Fatalf("%s runs as root", u["Description"])
	}
	for setting, below := range map[string]string{"StateDirectory": "/var/lib/", "LogsDirectory": "/var/log/", "RuntimeDirectory": "/run/"} {
		if u[setting] != "" {
			s.run(fmt.Sprintf("mode=%s; install -d -o %d -g %d -m ${mode:-0755} %s", u[setting+"Mode"], c.User, c.Group, below+u[setting]))
		}
	}
	if u["ProtectSystem"] == "full" {
		c.Mounts = []mount{{s.root + "/usr", "/usr", true}, {s.root + "/etc", "/etc", true}}
	}
	variables := s.readUnit(strings.TrimPrefix(u["EnvironmentFile"], "-"), "")
	for name, value := range variables {
		c.Env = append(c.Env, name+"="+value)
	}
	p, err := start(c.command(strings.Fields(os.Expand(u["ExecStart"], func(name string) string { return variables[name] }))...), filepath.Join(s.logs, u["User"]+".log"))
	check(s.t, err)
	s.t.Cleanup(p.kill)
	return p
}

// restarts reports whether systemd starts a unit again whose process has ended.
func (u unit) restarts(p *process) bool {
	code := strconv.Itoa(p.exitCode())
	return u["Restart"] == "on-failure" && !slices.Contains(strings.Fields("0 "+u["SuccessExitStatus"]+" "+u["RestartPreventExitStatus"]), code)
}

func (s *system) killAndRestart(u unit, p *process) *process {
	s.t.Helper()
	p.kill()
	if !u.restarts(p) {
		s.t.Fatalf("%s is not started again after SIGKILL", u["Description"])
	}
	return s.start(u)
}

func (s *system) stop(u unit, p *process) {
	s.t.Helper()
	p.signal(syscall.SIGTERM)
	until(s.t, u["Description"]+" to stop", func() error { return unless(p.ended(), "it runs") })
	if code := strconv.Itoa(p.exitCode()); code != "0" && code != u["SuccessExitStatus"] {
		s.t.Errorf("%s is stopped and ends with %s, which systemd shows as a failure", u["Description"], code)
	}
}

const installDeb = "dpkg --install /mnt/holdfast_*_" + runtime.GOARCH + ".deb"

func TestDeb_UnitsRunTheExample(t *testing.T) {
	s := newSystem(t)
	s.run(installDeb)
	if said := s.run("systemd-analyze verify holdfastd.service holdfast-job@example.service holdfast-serve@example.service 2>&1"); said != "" {
		t.Errorf("systemd-analyze verify: %s", said)
	}
	s.run("holdfast config check /etc/holdfast/holdfast.yaml")

	c := startCounts(t, "input-topic")
	s.run("sed -i '/^PROGRAM=/s/$/ -output-topic " + c.output + " -delivery-guarantee exactly-once/' /etc/holdfast/jobs/example.env")
	nodeUnit, jobUnit := s.readUnit("/lib/systemd/system/holdfastd.service", ""), s.readUnit("/lib/systemd/system/holdfast-job@.service", "example")
	node, job := s.start(nodeUnit), s.start(jobUnit)
	c.keepUp(t, "the first start")
	node = s.killAndRestart(nodeUnit, node)
	c.keepUp(t, "SIGKILL of the node")
	job = s.killAndRestart(jobUnit, job)
	c.keepUp(t, "SIGKILL of the job's unit")

	if _, err := s.try("setpriv --reuid holdfast-job --regid holdfast-job --clear-groups ls /var/lib/holdfast"); err == nil || !strings.Contains(err.Error(), "Permission denied") {
		t.Errorf("a job's user looks at the node's data: %v", err)
	}
	s.stop(jobUnit, job)
	s.stop(nodeUnit, node)

	contains(t, s.run("echo 'log.level: info' >>/etc/holdfast/holdfast.yaml; "+installDeb+"; tail -1 /etc/holdfast/holdfast.yaml"), "log.level: info")
	node, job = s.start(nodeUnit), s.start(jobUnit)
	c.keepUp(t, "a stop and an upgrade of the package")
	s.run("holdfast cancel CheckpointExample --yes")
	if jobUnit.restarts(job) {
		t.Errorf("the unit of a cancelled job ends with %d, and starts again", job.exitCode())
	}
	s.stop(nodeUnit, node)

	s.run("echo 'no-such-key: 1' >>/etc/holdfast/holdfast.yaml")
	if node = s.start(nodeUnit); nodeUnit.restarts(node) {
		t.Errorf("with a wrong configuration the node ends with %d, and starts again", node.exitCode())
	}
	s.run(`systemctl enable holdfastd holdfast-job@example; dpkg --purge holdfast
		test ! -e /usr/bin/holdfastd -a ! -e /etc/holdfast -a -s /var/lib/holdfast/raft.db
		test -z "$(find /etc/systemd -name 'holdfast*')"`)
}

func TestDeb_ServeWaitsForItsDatabase(t *testing.T) {
	s := newSystem(t)
	s.run(installDeb)
	u := s.readUnit("/lib/systemd/system/holdfast-serve@.service", "example")
	serve := s.start(u)
	until(t, "serve to wait", func() error {
		_, err := try("grep", "waiting for the database", filepath.Join(s.logs, "holdfast-serve.log"))
		return err
	})
	s.stop(u, serve)
}

// The steps are those of docs/guides/deployment.md.
func TestDeb_ThreeMachines(t *testing.T) {
	var nodes []*system
	names := ""
	for i := range 3 {
		s := newSystem(t)
		s.host = newHost()
		check(t, s.plug())
		t.Cleanup(s.unplug)
		nodes, names = append(nodes, s), names+fmt.Sprintf("%s n%d.example.com\n", s.ip, i+1)
	}
	first := nodes[0]
	for _, s := range nodes {
		s.run(installDeb + "; echo '" + names + "' >>/etc/hosts")
	}
	first.run("holdfast init --dir /srv/prod --hosts n1.example.com,n2.example.com,n3.example.com; holdfast context use prod")
	nodeUnit := first.readUnit("/lib/systemd/system/holdfastd.service", "")
	var running []*process
	for i, s := range nodes {
		run(t, "sh", "-c", fmt.Sprintf(`cp "$0"/srv/prod/n%d/* "$1"/etc/holdfast/`, i+1), first.root, s.root)
		s.run("chown holdfast /etc/holdfast/node.key; holdfast config check /etc/holdfast/holdfast.yaml")
		running = append(running, s.start(nodeUnit))
	}
	healthy := func() error {
		_, err := first.try("holdfast cluster status --check")
		return err
	}
	until(t, "the cluster", healthy)

	c := startCounts(t, "machines")
	first.run(`cd; holdfast certificate create wordcount --dir /srv/prod; holdfast rules grant --user wordcount --role run-jobs,operate --jobs 'Checkpoint*'
		install -o holdfast-job -m 600 wordcount.crt wordcount.key /etc/holdfast/jobs/
		cat >/etc/holdfast/jobs/wordcount.env <<-END
		PROGRAM=/usr/bin/holdfast-example-checkpoint ` + strings.Join(c.arguments(), " ") + `
		RUN_FLAGS=-p 2
		HOLDFAST_ADDRESS=n1.example.com:7070,n2.example.com:7070,n3.example.com:7070
		HOLDFAST_TLS_CA_FILE=/etc/holdfast/ca.crt
		HOLDFAST_TLS_CERT_FILE=/etc/holdfast/jobs/wordcount.crt
		HOLDFAST_TLS_KEY_FILE=/etc/holdfast/jobs/wordcount.key
		END`)
	first.start(first.readUnit("/lib/systemd/system/holdfast-job@.service", "wordcount"))
	c.keepUp(t, "the first start")
	for i, s := range nodes {
		s.killAndRestart(nodeUnit, running[i])
		c.keepUp(t, fmt.Sprint("SIGKILL of n", i+1))
		until(t, "the cluster", healthy)
	}
}

// hasManual looks for the man pages and the completion where a user's tools do.
func (s *system) hasManual(zshFunctions string) {
	s.t.Helper()
	contains(s.t, s.run("man holdfast-run; man 5 holdfast.yaml; man 8 holdfastd"), "--parallelism", "session-timeout", "--initial-cluster")
	complete := `set +e; . /usr/share/bash-completion/bash_completion; __load_completion %[1]s
		COMP_LINE='%[1]s %[2]s' COMP_WORDS=(%[1]s %[2]s) COMP_CWORD=1; COMP_POINT=${#COMP_LINE}; __start_%[1]s; echo "${COMPREPLY[@]}"`
	contains(s.t, s.run(fmt.Sprintf(complete, "holdfast", "desc")), "describe")
	contains(s.t, s.run(fmt.Sprintf(complete, "holdfastd", "--initial")), "--initial-cluster")
	contains(s.t, s.run(`zsh -c '`+zshFunctions+`; autoload compinit; compinit -D; echo $_comps[holdfast] $_comps[holdfastd]'`), "_holdfast _holdfastd")
	s.run("cd /usr/share; test -s fish/vendor_completions.d/holdfast.fish -a -s holdfast/dashboard.json -a -s holdfast/alerts.yaml")
}

func TestDeb_HasManualAndCompletion(t *testing.T) {
	s := newSystem(t)
	s.run(installDeb)
	s.hasManual("true")
	run(t, "bash", "-ec", `for page in "$0"/usr/share/man/man?/holdfast*; do zcat "$page" | mandoc -T lint -W warning; done`, s.root)
}

// Debian stands in for a system of RPMs, so what the package requires is not looked for.
func TestRPM_InstallsAndGoes(t *testing.T) {
	s := newSystem(t)
	rpm := result(t, "*."+map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]+".rpm")
	run(t, "rpm", "--root", s.root, "--install", "--nodeps", rpm)
	run(t, "rpm", "--root", s.root, "--verify", "--nodeps", "holdfast")
	if said := s.run("systemd-analyze verify holdfastd.service holdfast-job@example.service holdfast-serve@example.service 2>&1"); said != "" {
		t.Errorf("systemd-analyze verify: %s", said)
	}
	s.hasManual("fpath+=/usr/share/zsh/site-functions")
	u := s.readUnit("/usr/lib/systemd/system/holdfastd.service", "")
	node := s.start(u)
	until(t, "the node", func() error {
		_, err := s.try("holdfast cluster status --check")
		return err
	})
	s.stop(u, node)
	run(t, "rpm", "--root", s.root, "--erase", "--nodeps", "holdfast")
	if _, err := os.Stat(s.root + "/usr/bin/holdfastd"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("holdfastd is still there: %v", err)
	}
}
