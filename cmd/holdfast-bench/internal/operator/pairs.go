package operator

import (
	"context"
	"log/slog"
	"strconv"
	"sync"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

// pairsBlock is after how many records a subtask adds them to the span that all of them share.
const pairsBlock = 1024

// sharedSpan is a span of several subtasks.
type sharedSpan struct {
	mu   sync.Mutex
	span *span
}

func (s *sharedSpan) add(n int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.span.add(n)
}

// pairs counts by key, and puts each record out with the count of its key.
type pairs struct {
	state *holdfast.ValueState[int64]
	all   *sharedSpan
	// seen counts records; they are added to all in blocks of so many.
	seen, block int64
}

// Open implements holdfast.RichFunction.
func (p *pairs) Open(ctx holdfast.RuntimeContext) (err error) {
	p.state, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

// FlatMap implements holdfast.FlatMapFunction.
func (p *pairs) FlatMap(record string, out holdfast.Collector[string]) error {
	n, err := p.state.Value()
	if err != nil {
		return err
	}
	if err := p.state.Update(n + 1); err != nil {
		return err
	}
	out.Collect("(" + record + "," + strconv.FormatInt(n+1, 10) + ")")
	p.seen++
	if p.seen == p.block {
		p.seen = 0
		return p.all.add(p.block)
	}
	return nil
}

// runPairs goes on until it is ended. Above parallelism 1 records go through an exchange.
func (c *counting) runPairs(ctx context.Context, log *slog.Logger) error {
	env := c.environment(log)
	env.SetParallelism(c.parallelism)
	c.span.to -= int64(c.parallelism * pairsBlock) // no subtask adds its last ones
	block := int64(pairsBlock)
	if c.span.progress > 0 {
		block = 1
	}
	texts := holdfast.FromSource(env, "input", c.source(), holdfast.SimpleStringSchema)
	keyed := holdfast.KeyBy(texts, func(v string) string { return v[:min(keyBytes, len(v))] })
	counted := holdfast.FlatMap(keyed, "counter", &pairs{all: &sharedSpan{span: &c.span}, block: block})
	holdfast.Filter(counted, "discard", holdfast.FilterFunc[string](func(string) (bool, error) { return false, nil })).Print()
	return env.Execute(ctx, c.job)
}
