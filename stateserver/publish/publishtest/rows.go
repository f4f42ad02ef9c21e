package publishtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Rows returns a batch of values. A value that begins with a minus sign is a delete, and the rest of the value is the key to
// delete.
func Rows(values ...string) *holdfastv1.OutputBatch {
	b := &holdfastv1.OutputBatch{KeyLengths: make([]uint32, len(values)), ValueLengths: make([]uint32, len(values)), TimestampsMs: make([]int64, len(values))}
	for i, v := range values {
		if key, deletes := strings.CutPrefix(v, "-"); deletes {
			b.Keys, b.KeyLengths[i] = append(b.Keys, key...), uint32(len(key)+1)
		} else {
			b.Values, b.ValueLengths[i] = append(b.Values, v...), uint32(len(v)+1)
		}
	}
	return b
}

// Connected pairs a sink ID with its connector.
type Connected struct {
	*Log
	Sink connector.Sink
	Spec connector.Spec
	Env  *connector.Env
	// Others lists the other sinks of the same job.
	Others []Connected
}

// Connect returns a new sink id for a table, directory or topic. The properties are given as alternating keys and values.
func Connect(sink connector.Sink, env *connector.Env, target string, properties ...string) Connected {
	spec := connector.Spec{Topics: []string{target}, Properties: map[string]string{}}
	for pair := range slices.Chunk(properties, 2) {
		spec.Properties[pair[0]] = pair[1]
	}
	return Connected{NewLog(fmt.Sprintf("job%d/out/all", logs.Add(1)), target), sink, spec, env, nil}
}

// Publish assigns the sink to a new publisher, and starts that publisher.
func (c Connected) Publish(t testing.TB) *Publisher { return c.Start(t, c.Assign(), Order{}) }

// Start starts a publisher for an assignment.
func (c Connected) Start(t testing.TB, a *Assignment, o Order) *Publisher {
	t.Helper()
	_, err := c.Sink.Check(c.Spec, c.Env)
	require.NoError(t, err)
	p := newPublisher(t, a, o)
	target, err := c.Sink.Open(t.Context(), connector.Assignment{
		SinkID: c.ID, JobName: "job", OperatorUID: "out", Log: logger(t), Fenced: func() { p.fenced.Add(1) },
		Backlogs: c.backlogs,
		Current: func(ctx context.Context) bool {
			_, ok, err := a.Confirmed(ctx)
			return ok && err == nil
		},
	}, c.Spec, c.Env)
	require.NoError(t, err)
	return p.start(target)
}

func (c Connected) backlogs() (all []connector.Backlog) {
	for _, other := range c.Others {
		if waiting := other.State().Units; len(waiting) > 0 {
			all = append(all, connector.Backlog{Spec: other.Spec, Oldest: waiting[0].ID})
		}
	}
	return all
}

// Write completes a unit of rows, and waits until the unit is published.
func (c Connected) Write(t testing.TB, values ...string) {
	t.Helper()
	c.AwaitPublished(t, c.Complete(t, Rows(values...)).ID)
}
