package job

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/through"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// How often a program polls the description of its job. The program polls quickly at first, while a person may be watching, and
// rarely afterwards.
const (
	reportSoon, reportLater = 5 * time.Second, 30 * time.Second
	reportsSoon             = 6
	reportTimeout           = 5 * time.Second
)

// reporter logs the problems of a job that only the cluster knows about: a missing program, a sink whose topic does not exist, or a
// suspension. The program would otherwise wait in silence.
type reporter struct {
	env       *Environment
	addresses *slot.Addresses
	jobID     string
	reported  map[string]bool
	// `busy` counts the slots that have work. `publishes` is set if the nodes publish output of the job, or if the job passes
	// records through a topic.
	busy      *atomic.Int32
	publishes bool
	// boundedFiles is set if this process reads a bounded set of files. `quiet` is set if another reporter logs the job's problems.
	boundedFiles, quiet bool
	// `restarted` is set if the program has just started, and has joined a job that existed.
	restarted bool
	end       endWatch
}

// `beside` runs `work`, and reports the job's problems at the same time. It stops `work` if a bounded job cannot finish until a
// person intervenes.
func (r *reporter) beside(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if r.boundedFiles || r.restarted {
		r.retryInput(ctx)
	}
	go func() { cancel(r.run(ctx)) }()
	err := work(ctx)
	if obstacle, ok := errors.AsType[*obstacleError](context.Cause(ctx)); ok && errors.Is(err, context.Canceled) {
		return obstacle
	}
	return err
}

// `publishes` reports whether a job has a sink whose output the nodes publish.
func publishes(spec *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool {
		return o.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
	})
}

// `run` reports the job's problems until ctx ends. It returns early with an error if a problem keeps a bounded job from ending.
func (r *reporter) run(ctx context.Context) error {
	ends := false // set if one part of the job is about to end and others wait for it
	for i := 0; ; i++ {
		pause := reportSoon
		switch {
		case ends, r.boundedFiles:
			pause = time.Second
		case i >= reportsSoon:
			pause = reportLater
		}
		// Add jitter, so that programs that start together do not poll at the same time.
		select {
		case <-time.After(pause/2 + rand.N(pause)):
		case <-ctx.Done():
			return nil
		}
		if r.busy.Load() > 0 && !r.publishes && !r.boundedFiles {
			continue // a working job has nothing to report, and hundreds of programs may be polling
		}
		job, err := r.describe(ctx, r.addresses.At(i))
		if err != nil {
			continue // the slots' streams already report problems with nodes
		}
		if obstacle := r.end.obstacle(job, time.Now()); obstacle != nil {
			return obstacle
		}
		if p := r.end.newProgress(job, time.Now()); p != "" && r.boundedFiles {
			r.env.Log.Info("read " + p)
		}
		if !r.quiet {
			r.report(job)
		}
		ends = through.NoteEnds(r.env.Graph, job)
	}
}

func (r *reporter) describe(ctx context.Context, address string) (*holdfastv1.JobDescription, error) {
	conn, err := r.env.dial(address)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	answer, err := holdfastv1.NewJobServiceClient(conn).Describe(ctx, &holdfastv1.DescribeRequest{Job: r.jobID})
	return answer.GetJob(), err
}

// `report` logs each problem only once while that problem lasts.
func (r *reporter) report(job *holdfastv1.JobDescription) {
	found := map[string]bool{}
	for _, s := range job.GetSinks() {
		if m := s.GetProblem().GetMessage(); m != "" {
			found[fmt.Sprintf("sink %s: %s", s.GetOperatorUid(), m)] = true
		}
	}
	if what := job.GetWaitsFor(); what != "" {
		found[fmt.Sprintf("the job %s waits: %s", job.GetSummary().GetName(), what)] = true
	}
	if why := job.GetSummary().GetCheckpointsHeld(); why != "" {
		found[why] = true
	}
	for _, g := range job.GetGenerations() {
		if why := g.GetReason().GetMessage(); g.GetJobId() == r.jobID && g.GetStatus() == holdfastv1.GenerationStatus_GENERATION_STATUS_CANDIDATE && why != "" {
			found[fmt.Sprintf("this version of the job %s waits: %s", job.GetSummary().GetName(), why)] = true
		}
	}
	if job.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
		name, why := job.GetSummary().GetName(), job.GetReason()
		text := fmt.Sprintf("the job %s is SUSPENDED: %s: %s", name, slot.ReasonName(why.GetReason()), why.GetMessage())
		if !strings.Contains(text, "holdfast resume") {
			text += fmt.Sprintf("; `holdfast resume %s` continues", name)
		}
		found[text] = true
	}
	for _, problem := range slices.Sorted(maps.Keys(found)) {
		if !r.reported[problem] {
			r.env.Log.Warn(problem)
		}
	}
	r.reported = found
}
