package holdfasttest_test

import (
	"maps"
	"math"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

type measuring struct {
	metrics holdfast.MetricGroup
	newest  float64
}

func (m *measuring) Open(ctx holdfast.RuntimeContext) error {
	m.metrics = ctx.MetricGroup()
	m.metrics.Gauge("newest", func() float64 { return m.newest })
	return nil
}

func (m *measuring) Map(v float64) (float64, error) {
	m.newest = v
	m.metrics.AddGroup("a").AddGroup("b", "c").Counter("seen").Inc()
	m.metrics.Histogram("size").Update(v)
	return v, nil
}

func TestMetrics_SinceTheLastRestart(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[float64](test)
	holdfasttest.NewOutput(test, holdfast.Map(in.Stream, "measure", &measuring{}))
	in.Send(1, math.NaN(), 40)
	if got, want := test.Metrics(), (map[string]float64{"newest": 40, "a.b.c.seen": 3, "size.count": 2, "size.sum": 41}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	test.Restart()
	if got := test.Metrics(); !maps.Equal(got, map[string]float64{"newest": 0}) {
		t.Errorf("after a restart: %v", got)
	}
}
