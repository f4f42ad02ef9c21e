package flink

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"html"
	"net/http"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// job is a job description with its vertices.
type job struct {
	*holdfastv1.JobDescription
	// `vertices` is in topological order.
	vertices []*vertex
	// vertexOf maps each operator's uid to its vertex.
	vertexOf map[string]*vertex
}

// vertex is a chain of operators.
type vertex struct {
	id string
	*jobview.Chain
	// `records` holds the counters of each subtask, by index. ofSubtasks sets them.
	records map[uint32]records
}

func newJob(d *holdfastv1.JobDescription) *job {
	j := &job{JobDescription: d, vertexOf: map[string]*vertex{}}
	for _, c := range jobview.Of(d) {
		v := &vertex{id: hexID(c.UID()), Chain: c}
		j.vertices = append(j.vertices, v)
		for _, o := range c.Operators {
			j.vertexOf[o.Uid] = v
		}
	}
	return j
}

// hexID derives a deterministic ID in Flink's 16-byte format from `text`.
func hexID(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

func (j *job) id() string { return j.GetSummary().GetJobId() }

func (v *vertex) head() *holdfastv1.Operator { return v.Operators[0] }

// name returns the name that Flink would give the chain.
func (v *vertex) name() string {
	names := make([]string, len(v.Operators))
	for i, o := range v.Operators {
		names[i] = o.Name
		if o.Name == "" {
			names[i] = o.Uid
		}
	}
	if v.head().Source != nil {
		names[0] = "Source: " + names[0]
	}
	return strings.Join(names, " -> ")
}

func (v *vertex) maxParallelism() uint32 {
	most := v.head().MaxParallelism
	for _, o := range v.Operators {
		most = min(most, o.MaxParallelism)
	}
	return most
}

func (a *API) describe(ctx context.Context, id string) (*job, error) {
	r, err := a.jobs.Describe(ctx, &holdfastv1.DescribeRequest{Job: id})
	if err != nil {
		return nil, err
	}
	return newJob(r.Job), nil
}

// `current` describes the job that the given ID refers to. A rescale gives a job a new ID in Holdfast but not in Flink.
func (a *API) current(ctx context.Context, id string) (*job, error) {
	j, err := a.describe(ctx, id)
	if err != nil {
		return nil, err
	}
	if g := j.generation(); g != nil && g.JobId != j.id() {
		return a.describe(ctx, g.JobId)
	}
	return j, nil
}

// generation returns the job's generation, which stays the same across rescales. It returns nil if the generation has not started
// or is no longer recorded.
func (j *job) generation() *holdfastv1.Generation {
	for _, g := range j.Generations {
		if g.Number == j.Summary.GetGeneration() && g.SubmittedMs == j.Summary.GetCreatedMs() && g.BeganMs != 0 {
			return g
		}
	}
	return nil
}

// ofJob returns the handler for a path with {job}.
func (a *API) ofJob(h func(*http.Request, *job) (any, error)) handler {
	return func(r *http.Request) (any, error) {
		j, err := a.current(r.Context(), r.PathValue("job"))
		if err != nil {
			return nil, err
		}
		return h(r, j)
	}
}

// ofVertex returns the handler for a path with {job} and {vertex}.
func (a *API) ofVertex(h func(*http.Request, *job, *vertex) (any, error)) handler {
	return a.ofJob(func(r *http.Request, j *job) (any, error) {
		for _, v := range j.vertices {
			if strings.EqualFold(v.id, r.PathValue("vertex")) {
				return h(r, j, v)
			}
		}
		return nil, j.noVertex(r.PathValue("vertex"))
	})
}

func (j *job) noVertex(id string) error {
	return notFound("job %q has no vertex %q; /jobs/%s lists those that it has", j.Summary.GetName(), shown(id), j.id())
}

// plan returns the graph of a job.
func (j *job) plan() object {
	nodes := []object{}
	for _, v := range j.vertices {
		node := object{
			// Flink's descriptions are HTML.
			"id": v.id, "parallelism": v.head().Parallelism, "operator": "", "operator_strategy": "", "description": html.EscapeString(v.name()), "optimizer_properties": object{},
		}
		var inputs []object
		for i, in := range v.head().Inputs {
			inputs = append(inputs, object{"num": i, "id": j.vertexOf[in.OperatorUid].id, "ship_strategy": shipStrategy(in.Partitioning), "exchange": "pipelined_bounded"})
		}
		if inputs != nil {
			node["inputs"] = inputs
		}
		nodes = append(nodes, node)
	}
	return object{"jid": j.id(), "name": j.Summary.GetName(), "type": "STREAMING", "nodes": nodes}
}

func shipStrategy(p holdfastv1.Partitioning) string {
	if p == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED {
		return "FORWARD"
	}
	return strings.TrimPrefix(p.String(), "PARTITIONING_")
}
