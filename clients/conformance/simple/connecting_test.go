//go:build full

package simple

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// connecting are rules S1 and S2.
var connecting = []scenario{
	{"S1", "the plan names the job, its source and its counter", func(r *rig) {
		r.start()
		r.want("job_name", r.plan.GetJobName(), "conformance")
		r.want("the topics", r.source().GetTopics(), []string{"input"})
		r.want("whether the source is bounded", r.source().GetStop() != nil, false)
		in := r.counter().GetInputs()
		r.want("the number of the counter's inputs", len(in), 1)
		r.want("its partitioning", in[0].GetPartitioning(), "PARTITIONING_BY_KEY")
		r.want("its key_type", in[0].GetKeyType(), "string")
		r.want("whether Plan.client is empty", r.plan.GetClient() == "", false)
		r.want("the ticket of a first stream", len(r.plan.GetTicket()), 0)
	}},
	{"S1", "the first node may be away", func(r *rig) {
		r.launch([]string{"HOLDFAST_ADDRESS=" + testport.Free(r.t, 1)[0] + ", " + r.node.address})
		r.connect(r.node)
	}},
	{"S1", "a node that cannot be reached is waited for", func(r *rig) {
		address := testport.Free(r.t, 1)[0]
		r.launch([]string{"HOLDFAST_ADDRESS=" + address})
		r.quiet()
		r.connect(newNode(r.t, address))
	}},
	{"S1", "an address may be a Unix socket", func(r *rig) {
		dir, err := os.MkdirTemp("", "simple") // that of the test has too long a name
		if err != nil {
			r.t.Fatal(err)
		}
		r.t.Cleanup(func() { _ = os.RemoveAll(dir) })
		r.node = newNode(r.t, "unix://"+filepath.Join(dir, "node.sock"))
		r.start()
	}},
	{"S1", "connections have TLS and show a certificate", func(r *rig) {
		env, server := conformance.MutualTLS(r.t)
		r.node = newNode(r.t, "127.0.0.1:0", grpc.Creds(credentials.NewTLS(server)))
		r.launch(env)
		r.connect(r.node)
	}},
	{"S1", "a certificate without its key ends the program", func(r *rig) {
		env, _ := conformance.MutualTLS(r.t)
		r.launch(env[:2])
		r.exits(78, 1)
		r.logs("HOLDFAST_TLS_KEY_FILE")
	}},
	{"S1", "the file of the token is read for each stream", func(r *rig) {
		token := r.file("token", "first\n")
		r.launch([]string{"HOLDFAST_TOKEN_FILE=" + token})
		r.connect(r.node)
		r.want("authorization", r.stream.authorization, "Bearer first")
		r.write(token, "second\n")
		r.breakStream()
		r.connect(r.node)
		r.want("authorization", r.stream.authorization, "Bearer second")
	}},
	{"S2", "the plan has the variables, without the token and secrets", func(r *rig) {
		r.launch([]string{"HOLDFAST_TOKEN=hidden-token", "HOLDFAST_SECRET_KAFKA=hidden-secret", "OTHER=hidden-variable", "HOLDFAST_RESTART_STRATEGY_TYPE=none", "HOLDFAST_JOB_NAME=other"})
		r.connect(r.node)
		r.want("authorization", r.stream.authorization, "Bearer hidden-token")
		r.want("HOLDFAST_RESTART_STRATEGY_TYPE", r.plan.GetEnvironment()["HOLDFAST_RESTART_STRATEGY_TYPE"], "none")
		r.want("HOLDFAST_JOB_NAME", r.plan.GetEnvironment()["HOLDFAST_JOB_NAME"], "other")
		r.want("what the plan must not have", regexp.MustCompile("hidden-[a-z]+").FindString(r.plan.String()), "")
	}},
	{"S2", "the plan has the text of the configuration file", func(r *rig) {
		const text = "# été\nexecution.checkpointing.timeout: 1 min\n"
		r.launch([]string{"HOLDFAST_CONFIG=" + r.file("holdfast.yaml", text)})
		r.connect(r.node)
		r.want("config_file", r.plan.GetConfigFile(), text)
	}},
	{"S2", "what the program sets is in the settings", func(r *rig) {
		r.start("--checkpoint-interval", "1500", "--mode", "at-least-once", "--backend", "rocksdb", "--checkpoint-dir", "file:///checkpoints", "--restore", "file:///savepoint")
		for key, want := range map[string]string{
			"execution.checkpointing.interval": "1500 ?(ms)?", "execution.checkpointing.mode": "at.least.once", "state.backend.type": "rocksdb",
			"execution.checkpointing.dir": "file:///checkpoints", "execution.state-recovery.path": "file:///savepoint",
		} {
			if got := r.plan.GetSettings()[key]; !regexp.MustCompile("^" + want + "$").MatchString(strings.ToLower(got)) {
				r.fail("S2", "the setting %s is %q, want one like %s", key, got, want)
			}
		}
	}},
	{"S2", "two processes of a program have the same release", func(r *rig) {
		r.start()
		first := r.plan.GetRelease()
		r.want("whether release has 1 to 128 characters", len(first) >= 1 && len(first) <= 128, true)
		r.start()
		r.want("the release of the second", r.plan.GetRelease(), first)
	}},
}

// file makes one, and returns its path.
func (r *rig) file(name, text string) string {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), name)
	r.write(path, text)
	return path
}

func (r *rig) write(path, text string) {
	r.t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}
