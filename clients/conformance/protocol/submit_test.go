//go:build full

package protocol

import (
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/testport"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// submits are section 1.
var submits = []scenario{
	{"1", "the specification names sources, steps and states", func(r *rig) {
		r.launch("--checkpoint-interval", "1500", "--mode", "at-least-once")
		spec := r.submitted().GetSpec()
		source, counter := operatorOf(r, "source"), operatorOf(r, "counter")
		r.want("1", "the job's name", spec.GetName(), "conformance")
		r.want("1", "the checkpoint interval", spec.GetCheckpoint().GetIntervalMs(), uint64(1500))
		r.want("1", "the checkpointing mode", spec.GetCheckpoint().GetMode(), holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE)
		r.want("1", "the source", fmt.Sprint(source.GetSource().GetConnector(), source.GetSource().GetTopics(), source.GetParallelism()), "kafka[input] 1")
		in := counter.GetInputs()
		if len(in) != 1 || in[0].GetOperatorUid() != "source" || in[0].GetPartitioning() != holdfastv1.Partitioning_PARTITIONING_HASH {
			r.fail("1", "the counter's inputs are %v, want the source, by HASH", in)
		}
		r.want("1", "the counter's states", fmt.Sprint(len(counter.GetStates())), "1")
	}},
	{"1", "Submit is tried again with the same id while it is UNAVAILABLE", func(r *rig) {
		var calls atomic.Int64
		r.host.Answer = func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
			if calls.Add(1) < 3 {
				return nil, status.Error(codes.Unavailable, "no leader")
			}
			return &holdfastv1.SubmitResponse{JobId: "job"}, nil
		}
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + r.host.Address, "HOLDFAST_SUBMISSION_ID=once"})
		for range 3 {
			r.want("1", "submission_id", r.submitted().GetSubmissionId(), "once")
		}
		r.want("3.1", "Hello.job_id", r.accept(r.host).GetJobId(), "job")
	}},
	{"1", "a refusal that is final ends the program with status 78", func(r *rig) {
		r.host.Answer = func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
			return nil, faketest.Status(codes.AlreadyExists, "JOB_SPEC_DIFFERS")
		}
		r.launch()
		r.exits(78)
	}},
	{"1", "restore is told from the environment", func(r *rig) {
		r.launchAt([]string{
			"HOLDFAST_ADDRESS=" + r.host.Address, "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH=file:///savepoint",
			"HOLDFAST_EXECUTION_STATE_RECOVERY_IGNORE_UNCLAIMED_STATE=true", "HOLDFAST_EXECUTION_STATE_RECOVERY_CLAIM_MODE=CLAIM",
			"HOLDFAST_EXECUTION_STATE_RECOVERY_OUTPUT_MODE=FORK",
		})
		got := r.submitted().GetRestore()
		r.want("1", "restore", fmt.Sprint(got.GetPath(), got.GetAllowNonRestoredState(), got.GetClaimMode(), got.GetOutputMode()),
			fmt.Sprint("file:///savepoint", true, holdfastv1.ClaimMode_CLAIM_MODE_CLAIM, holdfastv1.OutputMode_OUTPUT_MODE_FORK))
	}},
	{"1", "a release that is replaced submits again, and takes over when it is let", func(r *rig) {
		var calls atomic.Int64
		r.host.Answer = func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
			n := calls.Add(1)
			if n == 2 {
				return nil, faketest.Status(codes.Unavailable, "SUPERSEDED")
			}
			return &holdfastv1.SubmitResponse{JobId: fmt.Sprint("job-", n), Generation: uint32(n)}, nil
		}
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + r.host.Address, "HOLDFAST_RELEASE=v1", "HOLDFAST_FRESH=true"})
		first := r.submitted()
		r.want("1", "release and fresh", fmt.Sprint(first.GetRelease(), first.GetFresh()), "v1true")
		r.connect(r.host)
		r.stream.End(faketest.Status(codes.Unavailable, "SUPERSEDED"))
		for range 2 {
			again := r.submitted()
			r.want("1", "release, fresh and stands_by, once another release has the job", fmt.Sprint(again.GetRelease(), again.GetFresh(), again.GetStandsBy()), "v1false true")
		}
		r.want("3.1", "Hello.job_id", r.connect(r.host).GetJobId(), "job-3")
	}},
	{"1", "the first node may be away", func(r *rig) {
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + testport.Free(r.t, 1)[0] + ", " + r.host.Address})
		r.submitted()
		r.connect(r.host)
	}},
	{"1", "a server that cannot be reached is waited for", func(r *rig) {
		address := testport.Free(r.t, 1)[0]
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + address})
		r.quiet(func() string {
			if r.op.Ended() {
				return "the operator ended because nobody answers"
			}
			return ""
		})
		r.host = faketest.NewHostAt(r.t, address)
		r.submitted()
		r.connect(r.host)
	}},
	{"1", "connections have TLS and show a certificate", func(r *rig) {
		env, server := conformance.MutualTLS(r.t)
		r.host = faketest.NewHostAt(r.t, "127.0.0.1:0", grpc.Creds(credentials.NewTLS(server)))
		r.launchAt(append(env, "HOLDFAST_ADDRESS="+r.host.Address))
		r.submitted()
		r.connect(r.host)
	}},
	{"1", "a certificate without its key ends the program", func(r *rig) {
		env, _ := conformance.MutualTLS(r.t)
		r.launchAt(append(env[:2:2], "HOLDFAST_ADDRESS="+r.host.Address))
		r.exits(78, 1) // 78 tells a supervisor that another start would end the same way
	}},
}

func operatorOf(r *rig, uid string) *holdfastv1.Operator {
	r.t.Helper()
	for _, op := range r.spec.GetOperators() {
		if op.GetUid() == uid {
			return op
		}
	}
	r.fail("1", "the specification has no operator %q: %v", uid, r.spec)
	return nil
}

// want compares what is there with what must be.
func (r *rig) want(rule, what string, got, want any) {
	r.t.Helper()
	if got != want {
		r.fail(rule, "%s is %v, want %v", what, got, want)
	}
}
