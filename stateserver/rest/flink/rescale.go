package flink

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// stepWait is how long a request waits for one rescale.
const stepWait = time.Minute

// requirement is a vertex's resource requirement for Flink's adaptive scheduler.
type requirement struct {
	Parallelism struct {
		// Lower and Upper may be `unknown`. Lower then means 1, and Upper means the max parallelism.
		Lower int64 `json:"lowerBound"`
		Upper int64 `json:"upperBound"`
	} `json:"parallelism"`
}

func requirements(_ *http.Request, j *job) (any, error) {
	out := map[string]requirement{}
	for _, v := range j.vertices {
		var r requirement
		r.Parallelism.Lower, r.Parallelism.Upper = 1, int64(v.head().Parallelism)
		out[v.id] = r
	}
	return out, nil
}

// parallelism returns the parallelism that an operator gets, which is the upper bound.
func (r requirement) parallelism(o *holdfastv1.Operator) (uint32, error) {
	lower, upper := r.Parallelism.Lower, r.Parallelism.Upper
	if lower == unknown {
		lower = 1
	}
	if upper == unknown {
		upper = int64(o.MaxParallelism)
	}
	if lower < 1 || lower > upper || upper > int64(o.MaxParallelism) {
		return 0, invalid("operator %q cannot have lowerBound %d and upperBound %d: both must be between 1 and its max parallelism of %d, and lowerBound must not exceed upperBound", o.Uid, lower, upper, o.MaxParallelism)
	}
	return uint32(upper), nil
}

// `wanted` returns the parallelism that a request gives each operator, by uid. The request may also name an operator inside a
// chain, because that operator may have been a separate vertex before a rescale.
func (j *job) wanted(body map[string]requirement) (map[string]uint32, error) {
	operators := j.Spec.GetOperators()
	for _, id := range slices.Sorted(maps.Keys(body)) {
		if !slices.ContainsFunc(operators, func(o *holdfastv1.Operator) bool { return hexID(o.Uid) == id }) {
			return nil, invalid("%s", status.Convert(j.noVertex(id)).Message())
		}
	}
	to, groups := map[string]uint32{}, coordinator.ScaleGroups(operators)
	for _, o := range operators {
		v := j.vertexOf[o.Uid]
		r, named := body[hexID(o.Uid)]
		switch {
		case named:
			var err error
			if to[o.Uid], err = r.parallelism(o); err != nil {
				return nil, err
			}
		case o == v.head():
			return nil, invalid("the request must have every vertex, but lacks %s (%s)", v.id, v.name())
		default:
			to[o.Uid] = to[o.Inputs[0].OperatorUid]
		}
	}
	for _, o := range operators {
		if first := groups[o.Uid]; to[first] != to[o.Uid] {
			return nil, invalid("records stay in their subtask between the operators %q and %q, so both need the same upperBound", first, o.Uid)
		}
		if to[o.Uid] > o.MaxParallelism {
			return nil, invalid("operator %q cannot have %d subtasks: its max parallelism is %d", o.Uid, to[o.Uid], o.MaxParallelism)
		}
	}
	return to, nil
}

// nextStep returns a rescale that brings a job closer to the wanted parallelism, or nil if the job already has that parallelism.
// Operators that release slots are rescaled first.
func (j *job) nextStep(to map[string]uint32) (step *holdfastv1.RescaleRequest) {
	for _, o := range j.Spec.GetOperators() {
		p, ok := to[o.Uid]
		if ok && p != o.Parallelism && (step == nil || p < o.Parallelism) {
			step = &holdfastv1.RescaleRequest{Job: j.id(), OperatorUid: o.Uid, Parallelism: p}
		}
	}
	return step
}

// setRequirements rescales a job. The Rescale RPC sets only one parallelism, either of the job or of one operator, so several calls
// may be needed.
func (a *API) setRequirements(r *http.Request, j *job) (any, error) {
	var body map[string]requirement
	if err := readBody(r, &body); err != nil {
		return nil, err
	}
	to, err := j.wanted(body)
	if err != nil {
		return nil, err
	}
	ctx := context.WithoutCancel(r.Context()) // a caller that stops waiting must not leave the job half rescaled
	step := j.nextStep(to)
	if numbers := slices.Collect(maps.Values(to)); step != nil && slices.Min(numbers) == slices.Max(numbers) {
		j, err = a.rescale(ctx, j, &holdfastv1.RescaleRequest{Job: j.id(), Parallelism: step.Parallelism})
		if err != nil && status.Code(err) != codes.InvalidArgument { // InvalidArgument is expected if each operator has its own parallelism
			return nil, err
		}
	}
	for range to {
		if step = j.nextStep(to); step == nil {
			break
		}
		if j, err = a.rescale(ctx, j, step); err != nil {
			return nil, status.Errorf(status.Code(err), "%s; the parallelism is %s", status.Convert(err).Message(), j.parallelisms())
		}
	}
	return object{}, nil
}

func (j *job) parallelisms() string {
	var all []string
	for _, v := range j.vertices {
		all = append(all, fmt.Sprintf("%d for %s", v.head().Parallelism, v.head().Uid))
	}
	return strings.Join(all, ", ")
}

// rescale performs one rescale, and returns the job once the job has the new parallelism. On an error rescale returns the job
// unchanged.
func (a *API) rescale(ctx context.Context, j *job, step *holdfastv1.RescaleRequest) (*job, error) {
	answer, err := a.jobs.Rescale(ctx, step)
	if err != nil {
		return j, err
	}
	for end := time.Now().Add(stepWait); time.Now().Before(end); time.Sleep(pollPause) {
		next, err := a.current(ctx, answer.JobId)
		switch {
		case err != nil:
			return j, err
		case coordinator.Ended(next.Summary.Status):
			return j, status.Errorf(codes.Aborted, "job %q was not rescaled: %s", j.Summary.Name, cmp.Or(next.Reason.GetMessage(), "it has ended"))
		case next.generation() != nil:
			return next, nil
		}
	}
	return j, status.Errorf(codes.FailedPrecondition, "job %q still waits to be rescaled; `holdfast describe` shows why", j.Summary.Name)
}
