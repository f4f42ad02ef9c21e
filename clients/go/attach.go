package holdfast

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// Attached is a job of another program, some of whose operators run in this one.
type Attached struct{ job *job.Attached }

// Attach gives functions to a job that another program submits, or will, for the operators that it declares with [Elsewhere]:
//
//	job := env.Attach("fraud")
//	holdfast.AttachMap(job, "scorer", score)
//	err := job.Execute(ctx)
//
// Nothing of env counts for the job but how the cluster is reached: settings and checkpoints are those of its program.
func (e *StreamExecutionEnvironment) Attach(job string) *Attached {
	return &Attached{e.job.AttachTo(job)}
}

// AttachMap gives fn to an operator of a job. See [Map] for what a function may be, and [Elsewhere] for the types.
func AttachMap[IN, OUT any](job *Attached, uid string, fn MapFunction[IN, OUT]) {
	chain.AttachFunction(&job.job.Attachment, uid, "Map", "", fn, chain.WithoutKey(mapping[IN, OUT]))
}

// AttachFlatMap is AttachMap for a function that puts out any number of values.
func AttachFlatMap[IN, OUT any](job *Attached, uid string, fn FlatMapFunction[IN, OUT]) {
	chain.AttachFunction(&job.job.Attachment, uid, "FlatMap", "", fn, chain.WithoutKey(flatMapping[IN, OUT]))
}

// AttachProcess is AttachFlatMap for a function that is told the key, which the job's program has made. With OnTimer ([TimerFunction]) it
// has timers, if the job declares them ([WithTimers]).
func AttachProcess[K Key, IN, OUT any](job *Attached, uid string, fn KeyedProcessFunction[K, IN, OUT]) {
	decode := chain.KeyDecoder[K]()
	chain.AttachFunction(&job.job.Attachment, uid, "KeyedProcess", statecodec.KeyType[K](), fn, func(fn KeyedProcessFunction[K, IN, OUT], out chain.Emitter[OUT], here chain.Place) chain.Handler[chain.Arrived[IN]] {
		c := &chain.Collector[OUT]{Emit: out, Here: here}
		return chain.Handler[chain.Arrived[IN]]{Timer: timerHandler[K](fn, c), Value: func(a chain.Arrived[IN]) error {
			key, err := decode(a.Key)
			if err != nil {
				return fmt.Errorf("decode the key: %w", err)
			}
			c.Begin()
			return c.End(fn.ProcessElement(a.Value, key, c))
		}}
	})
}

// Execute waits until the job has the operators, runs their functions while it lives, and returns nil when it has FINISHED. New
// versions of the job's program change nothing for this one.
//
// SIGINT, SIGTERM and the end of ctx are as for [StreamExecutionEnvironment.Execute], and so are the errors. A *StatusError also
// tells that the job declares an operator with other types.
func (a *Attached) Execute(ctx context.Context) error { return publicError(a.job.Execute(ctx)) }
