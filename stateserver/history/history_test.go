package history

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

var began = time.UnixMilli(1_800_000_000_000)

func jobName(i int) string { return fmt.Sprintf("%0128d", i) }

func at(step int) time.Time { return began.Add(time.Duration(step) * Step) }

// fill records the steps from first to before end. The lag of each job is the number of the step.
func fill(s *Store, jobs, first, end int) {
	for step := first; step < end; step++ {
		f := &internalv1.HistoryFrame{TimeMs: at(step).UnixMilli(), Jobs: map[string]*holdfastv1.JobSample{}}
		for i := range jobs {
			f.Jobs[jobName(i)] = &holdfastv1.JobSample{Lag: new(int64(step)), RecordsPerSecond: new(0.5)}
		}
		s.add(f, at(step))
	}
}

func heapMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// H2.
func TestStore_StaysWithin64MiB(t *testing.T) {
	for _, c := range []struct{ jobs, steps, kept int }{{500, 800, 720}, {4000, 200, 180}} {
		before, s := heapMiB(), &Store{}
		fill(s, c.jobs, 0, c.steps)
		used := heapMiB() - before
		t.Logf("%d jobs: %.1f MiB", c.jobs, used)
		if all := s.Samples(jobName(7)); used > 64 || len(all) != c.kept || all[0].GetLag() != int64(c.steps-c.kept) {
			t.Errorf("%+v: %.1f MiB, %d samples from step %d", c, used, len(all), all[0].GetLag())
		}
	}
}

// voter answers a limited number of calls.
type voter struct {
	internalv1.PeerServiceClient
	Store
	calls int
}

func (v *voter) CopyHistory(_ context.Context, r *internalv1.CopyHistoryRequest, _ ...grpc.CallOption) (*internalv1.CopyHistoryResponse, error) {
	answer := v.Copy(r)
	v.calls--
	if v.calls < 0 || proto.Size(answer) > link.MaxMessageBytes {
		return nil, errors.New("unavailable")
	}
	return answer, nil
}

// H1: a voter that restarts and leads at once has new frames before it gets the old ones.
func TestStore_GetsOlderFramesFromAnotherVoter(t *testing.T) {
	restarted, other := &Store{}, &voter{calls: 2}
	fill(&other.Store, 500, 0, 62)
	fill(restarted, 500, 60, 70)
	reached := restarted.copyFrom(t.Context(), other, 0, at(70))
	other.calls = 5
	restarted.copyFrom(t.Context(), other, reached, at(70))
	all := restarted.Samples(jobName(499))
	for step := range 70 {
		want := &holdfastv1.JobSample{TimeMs: at(step).UnixMilli(), Lag: new(int64(step)), RecordsPerSecond: new(0.5)}
		if len(all) != 70 || !proto.Equal(all[step], want) {
			t.Fatalf("%d samples, want 70 with %v", len(all), want)
		}
	}
}

func TestSummarize_LeavesOutOutdatedFigures(t *testing.T) {
	s := &Store{}
	fill(s, 1, 0, 10)
	for step, want := range map[int]int64{10: 9, 20: 0} {
		job := &holdfastv1.JobSummary{Name: jobName(0)}
		s.Summarize(job, at(step))
		if job.GetLag() != want {
			t.Errorf("at step %d: %v, want the lag %d", step, job, want)
		}
	}
}

func TestTimeline_HasEventsOfAllGenerations(t *testing.T) {
	var records []*internalv1.Job
	for _, text := range []string{
		`job_id: "a" release: "v1" created_ms: 1 ended_ms: 4 status: JOB_STATUS_CANCELED replaced_by_job_id: "b" vertices {subtasks {}}
			exceptions {time_ms: 2 operator_uid: "sum" error {metadata {key: "stack" value: "main.go"}}}`,
		`job_id: "b" rescales: true created_ms: 1 ended_ms: 7 status: JOB_STATUS_CANCELED replaced_by_job_id: "d" vertices {subtasks {} subtasks {}}`,
		`job_id: "c" generation: 2 candidate: true ended_ms: 6 status: JOB_STATUS_FAILED`,
		`job_id: "d" generation: 3 began_ms: 7 difference: "a new sink" ended_ms: 9 status: JOB_STATUS_FINISHED`,
	} {
		records = append(records, &internalv1.Job{})
		require.NoError(t, prototext.Unmarshal([]byte(text), records[len(records)-1]))
	}
	var got []string
	for _, e := range Timeline(records, []*holdfastv1.JobSample{{TimeMs: 1}, {TimeMs: 3, Restarts: 1}, {TimeMs: 5, Status: holdfastv1.JobStatus_JOB_STATUS_SUSPENDED}, {TimeMs: 8}}) {
		got = append(got, fmt.Sprint(e.TimeMs, " ", e.Text, e.Exception.GetError().GetMetadata()["stack"]))
	}
	want := []string{
		"1 Generation 1 (release v1) started", "2 Subtask sum/0 failed", "3 The job restarted (restart 1)", "4 Rescaled from 1 to 2 subtasks", "5 The job was suspended",
		"6 Generation 2 did not take over", "7 Generation 3 started: a new sink", "8 The job was resumed", "9 The job ended as FINISHED",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
	if records[0].Exceptions[0].Error.Metadata["stack"] == "" {
		t.Error("the replicated record has lost its stack")
	}
}
