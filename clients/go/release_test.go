package holdfast_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func superseded(t *testing.T, metadata map[string]string) error {
	t.Helper()
	st, err := status.New(codes.Unavailable, "generation 3 has replaced this version").WithDetails(&errdetails.ErrorInfo{
		Reason: "SUPERSEDED", Domain: "holdfast", Metadata: metadata,
	})
	require.NoError(t, err)
	return st.Err()
}

// A release that is replaced while it works stands by, says so once, is ready meanwhile, and takes over when it is let.
func TestExecute_StandsByWhileAnotherReleaseHasTheJob(t *testing.T) {
	ready := filepath.Join(t.TempDir(), "ready")
	t.Setenv("HOLDFAST_READY_FILE", ready)
	t.Setenv("HOLDFAST_RELEASE", "v1")
	t.Setenv("HOLDFAST_FRESH", "true")
	t.Setenv("HOLDFAST_REPLACES_GENERATION", "1")
	t.Setenv("HOLDFAST_DROP_STATES", "counter/seen, old/*")
	h := faketest.NewHost(t)
	answers := make(chan error, 4)
	answers <- nil
	answers <- superseded(t, nil)
	answers <- superseded(t, nil)
	answers <- nil
	ids := []string{"second", "", "", "fourth"}
	h.Answer = func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
		r := &holdfastv1.SubmitResponse{JobId: ids[0], Generation: 2, ReplacesGeneration: 1}
		ids = ids[1:]
		return r, <-answers
	}
	log := &syncBuffer{}
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(h.Address), holdfast.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	offsets(env, datagen.Options{}).PrintTo(&syncBuffer{})
	done := execute(t, env)
	h.AcceptWelcome().End(superseded(t, nil))
	await.Until(t, faketest.Patience, "the program is ready while it stands by", func() bool { _, err := os.Stat(ready); return err == nil })
	again := h.Waiting(faketest.Patience)
	if again == nil || again.Hello.GetJobId() != "fourth" {
		t.Fatalf("the next stream is %v", again)
	}
	again.Welcome(nil)
	again.JobEnded(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	require.NoError(t, result(t, done))

	first, second := <-h.Submitted, <-h.Submitted
	if !first.GetFresh() || first.GetReplacesGeneration() != 1 || first.GetRelease() != "v1" || !slices.Equal(first.GetDroppedStates(), []string{"counter/seen", "old/*"}) {
		t.Errorf("the first submission is %v", first)
	}
	if first.GetStandsBy() || !second.GetStandsBy() || second.GetFresh() || second.GetReplacesGeneration() != 0 || second.GetRelease() != "v1" {
		t.Errorf("the second submission is %v", second)
	}
	said := strings.Join(log.lines(), " ")
	for text, times := range map[string]int{
		"level=WARN msg=\"generation 3 has replaced this version\" job=job release=v1": 1,
		"takes over from generation 1. `holdfast rollback job` goes back":              2,
	} {
		if got := strings.Count(said, text); got != times {
			t.Errorf("%q is there %d times, want %d, in\n%s", text, got, times, said)
		}
	}
	if _, err := os.Stat(ready); err == nil {
		t.Error("the program has ended, and its file says that it is ready")
	}
}

// Whose trial failed must not seem ready: its deployment would end the release that has the job again.
func TestExecute_IsNotReadyAfterAFailedTrial(t *testing.T) {
	ready := filepath.Join(t.TempDir(), "ready")
	t.Setenv("HOLDFAST_READY_FILE", ready)
	h := faketest.NewHost(t)
	h.Answer = func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
		return nil, superseded(t, map[string]string{"trial": "failed"})
	}
	env := testEnv(h.Address)
	offsets(env, datagen.Options{}).PrintTo(&syncBuffer{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- env.Execute(ctx, "job") }()
	<-h.Submitted
	time.AfterFunc(2*time.Second, cancel) // a slow program may pass by mistake, but a correct one never fails
	for ctx.Err() == nil {
		if _, err := os.Stat(ready); err == nil {
			t.Fatal("it says that it is ready")
		}
		time.Sleep(50 * time.Millisecond) // the file must not come while the program lives
	}
	if err := result(t, stopped); err == nil {
		t.Error("Execute ended without an error")
	}
}

func TestExecute_SaysWhatIsWrongWithASubmission(t *testing.T) {
	t.Setenv("HOLDFAST_RELEASE", strings.Repeat("v", 129))
	t.Setenv("HOLDFAST_FRESH", "ja")
	t.Setenv("HOLDFAST_REPLACES_GENERATION", "-1")
	env := testEnv("127.0.0.1:1")
	offsets(env, datagen.Options{}).PrintTo(&bytes.Buffer{})
	err := env.Execute(context.Background(), "job")
	for _, name := range []string{"HOLDFAST_RELEASE", "HOLDFAST_FRESH", "HOLDFAST_REPLACES_GENERATION"} {
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s is not in %v", name, err)
		}
	}
	if holdfast.ExitCode(err) != holdfast.ExitRefused {
		t.Errorf("the exit code is %d", holdfast.ExitCode(err))
	}
}
