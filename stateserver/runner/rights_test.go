package runner_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// TestRights_AreThoseOfTheCaller has a user who may run the jobs orders*, of which "orders" may have a secret.
func TestRights_AreThoseOfTheCaller(t *testing.T) {
	long(t)
	dir := t.TempDir()
	token := func(user string) string { return user + "-0123456789abcdef" }
	for name, text := range map[string]string{
		"kafka": "swordfish\n", "other": "not for it",
		"tokens.yaml": fmt.Sprintf("- {name: admin, token: %s}\n- {name: alice, token: %s}\n- {name: bob, token: %s}\n", token("admin"), token("alice"), token("bob")),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := harness.InProcess(t, harness.Options{Size: 1, TLS: true, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.SessionTimeout, cfg.SecretsDir, cfg.Access.TokensFile = 20*time.Second, dir, filepath.Join(dir, "tokens.yaml")
	}})
	setRules := func(jobs string) {
		ctx, rules := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token("admin")), holdfastv1.NewAccessServiceClient(c.Conn(0))
		c.Until("the rules", func() error {
			old, err := rules.GetRules(ctx, &holdfastv1.GetRulesRequest{})
			if err == nil {
				_, err = rules.SetRules(ctx, &holdfastv1.SetRulesRequest{Rules: &holdfastv1.Rules{
					Revision: old.Rules.GetRevision(), Secrets: []*holdfastv1.SecretGrant{{Secret: "file:kafka", Jobs: "orders"}},
					Grants: []*holdfastv1.Grant{
						{User: "admin", Role: access.Administer, Jobs: "*"}, {User: "client", Role: access.Administer, Jobs: "*"},
						{User: "alice", Role: access.RunJobs, Jobs: jobs},
					},
				}})
			}
			return err
		})
	}
	setRules("orders*")
	b := newBroker(t, []string{"in"}, kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", "swordfish"))
	plan := func(user, job, more string, properties ...string) *program {
		text := ""
		for ; len(properties) > 0; properties = properties[2:] {
			text += fmt.Sprintf("properties { key: %q value: %q } ", properties[0], properties[1])
		}
		p := newProgram(t, b.plan(fmt.Sprintf(`job_name: %q %s steps { uid: "source" kafka_source { topics: "in" BROKER BOUNDED %s } }`, job, more, text)), nil)
		p.token = token(user)
		return p
	}
	login := func(password string) []string {
		return []string{"security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.username", "shop", "sasl.password", password}
	}
	plan("alice", "orders", "", login("${file:kafka}")...).finish(c)
	plan("alice", "orders-clear", "", login("swordfish")...).finish(c)
	other := plan("admin", "payments", "", login("swordfish")...).finish(c)
	if spec := c.MustDescribe("orders").String(); strings.Contains(spec, "swordfish") {
		t.Errorf("the job shows the secret: %s", spec)
	}
	sources := fmt.Sprintf("submitted { job_id: %q slots: 1 }", c.MustDescribe(other.plan.JobName).GetSummary().GetJobId())
	given := newProgram(t, `job_name: "payments" steps { given_source {} }`, nil)
	given.token = token("alice")
	for want, p := range map[string]*program{
		"does not know this token":                   plan("nobody", "orders", ""),
		"run-jobs for at least one job":              plan("bob", "orders", ""),
		`needs the role run-jobs for job "payments"`: given,
		`look for job "payments"`:                    plan("alice", "orders", sources, login("${file:kafka}")...),
		`job "payments" may not use the secret`:      plan("admin", "orders", sources, login("${file:kafka}")...),
		`may not use the secret "file:other"`:        plan("alice", "orders", "", login("${file:other}")...),
		`job "orders-2" may not use`:                 plan("alice", "orders", `environment { key: "HOLDFAST_JOB_NAME" value: "orders-2" }`, login("${file:kafka}")...),
		`may not use the secret "env:HOME"`:          plan("alice", "orders", "", login("${env:HOME}")...),
		"--read":                                     plan("alice", "orders", "", "format", "registry", "registry.url", registrytest.Start(t).URL),
		"ssl.ca.location names a file":               plan("alice", "orders", "", "security.protocol", "SSL", "ssl.ca.location", filepath.Join(dir, "other")),
		"ssl.keystore.location names a file":         plan("alice", "orders", "", "security.protocol", "SSL", "ssl.keystore.location", filepath.Join(dir, "other")),
		"files cannot be read for this client": plan("alice", "orders", "", "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "OAUTHBEARER",
			"sasl.oauthbearer.token.endpoint.url", "file://"+filepath.Join(dir, "other")),
		"sasl.kerberos.principal is missing": plan("alice", "orders", "", "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "GSSAPI"),
	} {
		if end := p.start(c.Addresses()...)(); end.ExitStatus != 78 || !strings.Contains(end.Message, want) {
			t.Errorf("got %v, want a refusal with %q", end, want)
		}
	}

	running := newProgram(t, newBroker(t, []string{"in"}).plan(`job_name: "orders-running"`+endless), nil)
	running.token = token("alice")
	wait := running.start(c.Addresses()...)
	running.awaitLog("assigned")
	setRules("reports")
	if end := wait(); end.ExitStatus != 78 || !strings.Contains(end.Message, "needs the role run-jobs") {
		t.Errorf("after its rule is gone the program has ended with %v", end)
	}
}
