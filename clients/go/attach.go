package holdfast

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/garbage"
)

// Attached is another program's job, for which this program runs some operators.
type Attached struct{ job *job.Attached }

// Attach lets this program provide functions for the operators that another program's job declares with [Elsewhere]. The job may
// be submitted later.
//
//	job := env.Attach("fraud")
//	holdfast.AttachMap(job, "scorer", score)
//	err := job.Execute(ctx)
//
// This program's environment is used only to connect to the cluster. The job's settings and checkpoints come from the program that
// submits the job.
func (e *StreamExecutionEnvironment) Attach(job string) *Attached {
	return &Attached{e.job.AttachTo(job)}
}

// AttachMap provides fn for the job's operator with the given uid. See [Map] for how functions are run, and [Elsewhere] for the
// types that they may use.
func AttachMap[IN, OUT any](job *Attached, uid string, fn MapFunction[IN, OUT]) {
	chain.AttachFunction(&job.job.Attachment, uid, "Map", "", fn, chain.WithoutKey(mapping[IN, OUT]))
}

// AttachFlatMap is like [AttachMap], for a function that emits any number of values.
func AttachFlatMap[IN, OUT any](job *Attached, uid string, fn FlatMapFunction[IN, OUT]) {
	chain.AttachFunction(&job.job.Attachment, uid, "FlatMap", "", fn, chain.WithoutKey(flatMapping[IN, OUT]))
}

// AttachProcess is like [AttachFlatMap], for a function that also receives the key. The job's program computes the keys. The
// function can set timers if it implements [TimerFunction] and the job declares [WithTimers].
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

// Execute waits until the job exists and declares the attached operators, then runs their functions. Execute returns nil when the
// job has FINISHED, and keeps running when a new release of the job's program takes over.
//
// Signals, the end of ctx and errors are handled as in [StreamExecutionEnvironment.Execute]. Execute also returns a [*StatusError]
// if the job declares an operator with different types.
func (a *Attached) Execute(ctx context.Context) error {
	garbage.PaceProgram()
	return publicError(a.job.Execute(ctx))
}
