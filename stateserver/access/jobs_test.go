package access_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/access/tokens"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

const submit = "JobService.Submit"

func TestList_ShowsOnlyWhatTheCallerMayLookAt(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	for _, job := range []string{"orders", "orders-eu", "payments"} {
		r.MustSubmit(counter(job))
	}
	r.allow(&holdfastv1.Grant{Group: "shop", Role: access.Operate, Jobs: "orders*"})
	alice := r.byToken("alice", "shop")
	var names []string
	for _, j := range alice.must(t, "JobService.List", &holdfastv1.ListRequest{}).(*holdfastv1.ListResponse).Jobs {
		names = append(names, j.Name)
	}
	slices.Sort(names)
	if !slices.Equal(names, []string{"orders", "orders-eu"}) {
		t.Errorf("alice sees %q", names)
	}
	alice.refused(t, codes.NotFound, "no job", "JobService.Describe", &holdfastv1.DescribeRequest{Job: strings.Repeat("0", 32)})
	alice.refused(t, codes.PermissionDenied, "user \"alice\" needs the role look for job \"payments\"; an administrator gives it with `holdfast rules grant --user alice --role look --jobs payments`",
		"JobService.Describe", &holdfastv1.DescribeRequest{Job: "payments"})
}

func TestJobID_IsNoName(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	id := r.MustSubmit(counter("payments"))
	r.allow(grant("alice", access.RunJobs, id[:1]+"*"))
	alice := r.byToken("alice")
	alice.refused(t, codes.PermissionDenied, `"payments"`, "JobService.Describe", &holdfastv1.DescribeRequest{Job: id})
	alice.refused(t, codes.PermissionDenied, `"payments"`, submit, &holdfastv1.SubmitRequest{Spec: counter(id)})
}

func TestTakeOver_NeedsTheRightToOperate(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.allow(grant("worker", access.RunJobs, "orders"), grant("deployer", access.RunJobs, "orders"), grant("deployer", access.Operate, "orders"))
	worker, deployer := r.byToken("worker"), r.byToken("deployer")
	release := func(name string) proto.Message {
		return &holdfastv1.SubmitRequest{Spec: counter("orders"), Release: name}
	}
	worker.must(t, submit, release("1"))
	if !worker.must(t, submit, release("1")).(*holdfastv1.SubmitResponse).Joined {
		t.Error("the same release did not join")
	}
	worker.refused(t, codes.PermissionDenied, `would take the job over: user "worker" needs the role operate`, submit, release("2"))
	if g := deployer.must(t, submit, release("2")).(*holdfastv1.SubmitResponse).Generation; g != 2 {
		t.Errorf("generation %d, want 2", g)
	}
	if !worker.must(t, submit, release("2")).(*holdfastv1.SubmitResponse).Joined {
		t.Error("a worker did not join the release that was deployed")
	}
}

func TestPaths_AreNoWayAroundTheRightToRead(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	path := r.savepoint("payments")
	from := func(job string, f *holdfastv1.RestoreFrom) proto.Message {
		return &holdfastv1.SubmitRequest{Spec: counter(job), Restore: f}
	}
	r.admin().must(t, submit, from("payments", &holdfastv1.RestoreFrom{Path: path}))
	require.NoError(t, r.Cancel("payments"))
	r.allow(grant("*", access.RunJobs, "orders*"), grant("auditor", access.ReadState, "payments"))
	alice, auditor := r.byToken("alice"), r.byToken("auditor")
	const read, operate = `needs the role read-state for job "payments"`, `needs the role operate for job "payments"`
	for _, p := range []string{path, path + "/", path + "/_metadata"} {
		alice.refused(t, codes.PermissionDenied, read, "StateService.ReadSnapshot", &holdfastv1.ReadSnapshotRequest{Path: p, OperatorUid: "counter", StateName: "count"})
	}
	alice.refused(t, codes.PermissionDenied, read, submit, from("orders", &holdfastv1.RestoreFrom{Path: path}))
	alice.refused(t, codes.PermissionDenied, read, submit, from("orders", &holdfastv1.RestoreFrom{Job: "payments"}))
	alice.refused(t, codes.PermissionDenied, read, "StateService.WriteSnapshot", r.draft("orders", path)...)
	alice.refused(t, codes.PermissionDenied, "for all jobs, since no job is named", "StateService.WriteSnapshot", r.draft("", "")...)
	if _, err := r.Describe("orders"); err == nil {
		t.Fatal("a refused submission made a job")
	}

	auditor.refused(t, codes.PermissionDenied, operate, submit, from("orders", &holdfastv1.RestoreFrom{Path: path, ClaimMode: holdfastv1.ClaimMode_CLAIM_MODE_CLAIM}))
	auditor.refused(t, codes.PermissionDenied, operate, submit, from("orders", &holdfastv1.RestoreFrom{Job: "payments"}))
	auditor.refused(t, codes.PermissionDenied, `run-jobs for job "payments"`, "StateService.WriteSnapshot", r.draft("", path)...)
	auditor.must(t, "StateService.WriteSnapshot", r.draft("orders", path)...)
	auditor.must(t, submit, from("orders", &holdfastv1.RestoreFrom{Path: path}))
}

func TestProcessExit_OfAnotherJobIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	harness.StartFlusher(r.Cluster, harness.FlusherConfig{Job: "payments", Pause: 50 * time.Millisecond}).WaitAcked(1)
	r.allow(grant("alice", access.RunJobs, "orders"))
	process := r.MustDescribe("payments").Subtasks[0].ProcessId
	r.byToken("alice").refused(t, codes.PermissionDenied, `"payments"`, "JobService.ReportProcessExit", &holdfastv1.ReportProcessExitRequest{ProcessId: process})
}

// withSink has a password, for a broker that is never asked: the job gets no process.
func withSink(job, password string) *holdfastv1.SubmitRequest {
	spec := counter(job)
	spec.Operators = append(spec.Operators, &holdfastv1.Operator{
		Uid: "sink", Parallelism: 1, Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "counter", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		Sink: &holdfastv1.SinkSpec{Connector: "kafka", Topics: []string{"out"}, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE, Properties: map[string]string{
			"bootstrap.servers": "unused.invalid:9092", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "user", "sasl.password": password,
		}},
	})
	return &holdfastv1.SubmitRequest{Spec: spec}
}

func TestSecrets_AreForTheJobsThatRulesName(t *testing.T) {
	t.Parallel()
	secrets := t.TempDir()
	r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) {
		cfg.SecretsDir, cfg.Publish = secrets, harness.NewSinkBroker().Publish
	})
	r.admin().must(t, submit, withSink("legacy", "${env:HOLDFAST_SECRET_KAFKA}"))
	set := r.setRules(&holdfastv1.Rules{Secrets: []*holdfastv1.SecretGrant{{Secret: "file:shop/*", Jobs: "orders*"}}})
	if len(set.Warnings) != 1 || !strings.Contains(set.Warnings[0], `job "legacy" may not use the secret "env:HOLDFAST_SECRET_KAFKA"`) {
		t.Errorf("warnings: %q", set.Warnings)
	}
	r.admin().must(t, submit, withSink("orders", "${file:shop/kafka}"))
	r.admin().must(t, submit, withSink("orders-2", "${file:"+secrets+"/shop/kafka}"))
	r.admin().refused(t, codes.PermissionDenied, "`holdfast rules grant --secret file:shop/kafka --jobs payments`", submit, withSink("payments", "${file:shop/kafka}"))
	for _, other := range []string{"${file:bank/kafka}", "${file:shop/../bank/kafka}", "${file:" + secrets + "/shop/../bank/kafka}", "${file:shop/kafka}${env:HOLDFAST_SECRET_KAFKA}"} {
		r.admin().refused(t, codes.PermissionDenied, "may not use the secret", submit, withSink("orders-3", other))
	}
	r.admin().refused(t, codes.PermissionDenied, `may not use the secret "file:bank/kafka"`, "JobService.RedirectSink", &holdfastv1.RedirectSinkRequest{
		Job: "orders", SinkId: r.MustDescribe("orders").Sinks[0].Id, Properties: map[string]string{"sasl.password": "${file:bank/kafka}"},
	})
}

func TestStreams_EndWithWhatAllowedThem(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) { cfg.SessionTimeout = time.Hour })
	id := r.MustSubmit(counter("orders"))
	r.allow(grant("*", access.RunJobs, "orders"))
	begin := func(u user, method string, request proto.Message) (end func() error) {
		next := u.open(u.context(t), t, method, request)
		if _, err := next(); err != nil {
			t.Fatal(err)
		}
		return func() (err error) {
			for err == nil {
				_, err = next()
			}
			return err
		}
	}
	watch := &holdfastv1.WatchRequest{Job: "orders"}
	alice, bob, carol := r.byToken("alice"), r.byToken("bob"), r.byToken("carol")
	aliceWorks, aliceWatches := begin(alice, "OperatorService.Run", hello(id)), begin(alice, "JobService.Watch", watch)
	bobWorks := begin(bob, "OperatorService.Run", hello(id))
	carolWorks, carolWatches := begin(carol, "OperatorService.Run", hello(id)), begin(carol, "JobService.Watch", watch)

	r.tokens[2].Expires = time.Now().Add(-time.Second)
	r.writeTokens()
	wantStatus(t, carolWatches(), codes.Unauthenticated, "the token expired at")

	r.tokens = slices.DeleteFunc(r.tokens, func(e tokens.Entry) bool { return e.Name == "bob" })
	r.writeTokens()
	wantStatus(t, bobWorks(), codes.Unauthenticated, `the token of user "bob" was revoked`)

	r.allow(grant("alice", access.Look, "orders"))
	const lost = "the rules have changed: user %s needs the role run-jobs"
	wantStatus(t, aliceWorks(), codes.PermissionDenied, strings.Replace(lost, "%s", `"alice"`, 1))
	wantStatus(t, carolWorks(), codes.PermissionDenied, strings.Replace(lost, "%s", `"carol"`, 1)) // and not by the expiry
	require.NoError(t, r.Cancel("orders"))
	if err := aliceWatches(); err.Error() != "EOF" {
		t.Errorf("a stream that is still allowed ended with %v", err)
	}
}

func TestAudit_HasChangesAndRefusedOnes(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) { cfg.Publish = harness.NewSinkBroker().Publish })
	const name = `al"ice <b>`
	r.allow(grant(name, access.RunJobs, "orders"))
	alice := r.byToken(name, "shop")
	id := alice.must(t, submit, withSink("orders", "plain-password")).(*holdfastv1.SubmitResponse).JobId
	alice.must(t, submit, withSink("orders", "plain-password")) // joins
	alice.must(t, "JobService.List", &holdfastv1.ListRequest{})
	alice.refused(t, codes.PermissionDenied, `--user 'al"ice <b>'`, "JobService.Cancel", &holdfastv1.CancelRequest{Job: id})
	alice.must(t, "StateService.WriteSnapshot", r.draft("orders", "")...)
	r.admin().must(t, "JobService.Cancel", &holdfastv1.CancelRequest{Job: id, Purge: true})

	file, err := os.ReadFile(filepath.Join(r.dir, "n1.audit"))
	require.NoError(t, err)
	var got []string
	for line := range strings.Lines(string(file)) {
		var x struct{ User, Source, Remote, Method, Job, Outcome string }
		if err := json.Unmarshal([]byte(line), &x); err != nil || !strings.HasPrefix(x.Remote, "127.0.0.1:") {
			t.Fatalf("%s: %v", line, err)
		}
		if x.Outcome != "NO_LEADER" {
			got = append(got, strings.Join([]string{x.User, x.Source, x.Method, x.Job, x.Outcome}, "|"))
		}
	}
	want := []string{
		"client|certificate|AccessService/SetRules||OK", name + "|token|JobService/Submit|orders|OK", name + "|token|JobService/Cancel|orders|PERMISSION_DENIED",
		name + "|token|StateService/WriteSnapshot||OK", "client|certificate|JobService/Cancel|orders|OK",
	}
	if !slices.Equal(got, want) {
		t.Errorf("records:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for text, wanted := range map[string]bool{"granted role run-jobs of user": true, "purge": true, "plain-password": false, alice.token: false} {
		if strings.Contains(string(file), text) != wanted {
			t.Errorf("%q in the audit log, want %v:\n%s", text, wanted, file)
		}
	}
}

// The leader logs in to watch a source's replication slot, even if no program ever opens the source.
func TestPlaces_OfAReplicationSlot(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(harness.Node, *daemon.Config) {})
	url := "postgres://" + testport.Free(t, 1)[0] + "/shop"
	following := func(job, password string) *holdfastv1.SubmitRequest {
		request := &holdfastv1.SubmitRequest{Spec: counter(job)}
		request.Spec.Operators[0].Source = &holdfastv1.SourceSpec{
			Connector: "postgres", Topics: []string{"orders"}, Properties: map[string]string{"url": url, "username": "app", "password": password},
		}
		return request
	}
	r.setRules(&holdfastv1.Rules{Places: []*holdfastv1.PlaceGrant{{Place: url, Jobs: "orders*"}}})
	r.admin().refused(t, codes.PermissionDenied, "holdfast rules grant --read", submit, following("payments", ""))
	r.admin().refused(t, codes.PermissionDenied, "holdfast rules grant --secret", submit, following("orders", "${env:HOLDFAST_SECRET_PG}"))
	r.admin().must(t, submit, following("orders", ""))
}

func TestPlaces_AreForTheJobsThatRulesName(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(harness.Node, *daemon.Config) {})
	root := "file://" + r.FilesDir()
	writing := func(job, dir string) *holdfastv1.SubmitRequest {
		request := withSink(job, "")
		k := request.Spec.Operators[len(request.Spec.Operators)-1].Sink
		k.Connector, k.Topics, k.Properties = "filesystem", []string{root + dir}, map[string]string{"format": "json"}
		return request
	}
	r.setRules(&holdfastv1.Rules{Places: []*holdfastv1.PlaceGrant{{Place: root + "/shop/*", Write: true, Jobs: "orders*"}, {Place: "*", Jobs: "*"}}})
	r.admin().must(t, submit, writing("orders", "/shop"))
	r.admin().refused(t, codes.PermissionDenied, "holdfast rules grant --write", submit, writing("payments", "/shop"))
	r.admin().refused(t, codes.PermissionDenied, "may not write", submit, writing("orders-2", "/shopping"))
	r.admin().refused(t, codes.InvalidArgument, `".."`, submit, writing("orders-2", "/shop/../bank"))
	r.admin().refused(t, codes.PermissionDenied, "may not write", "JobService.RedirectSink", &holdfastv1.RedirectSinkRequest{
		Job: "orders", SinkId: r.MustDescribe("orders").Sinks[0].Id, Topics: map[string]string{root + "/shop": root + "/bank"},
	})
}
