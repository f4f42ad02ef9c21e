package soak

import (
	"math/rand/v2"
	"testing"
)

func TestGrows_OnlyIfTheFloorKeepsRising(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, c := range []struct {
		name  string
		value func(period int) int
		want  bool
	}{
		{"level", func(int) int { return 100 }, false},
		{"noise", func(int) int { return 100 + random.IntN(30) }, false},
		{"a warm-up", func(p int) int { return min(20*p, 300) }, false},
		{"a retention that is full at half time", func(p int) int { return min(20*p, 400) }, false},
		{"one step", func(p int) int { return 100 + p/25*80 }, false},
		{"a saw-tooth", func(p int) int { return 100 + p%7*50 }, false},
		{"a saw-tooth as long as a third", func(p int) int { return 100 + p%10*50 }, false},
		{"a saw-tooth that drifts against the periods", func(p int) int { return 100 + p*101%400 }, false},
		{"ever higher spikes", func(p int) int { return 100 + p%2*p*10 }, false},
		{"a drift within the share", func(p int) int { return 10_000 + 5*p }, false},
		{"a leak", func(p int) int { return 100 + p }, true},
		{"a leak below a saw-tooth", func(p int) int { return 100 + 15*p + p%7*50 }, true},
		{"a leak below noise", func(p int) int { return 100 + 3*p + random.IntN(20) }, true},
		{"a leak in stairs", func(p int) int { return 100 + p/8*64 }, true},
	} {
		var periods []float64
		for p := range 40 {
			periods = append(periods, float64(c.value(p)))
		}
		if got := grows(periods, slack{amount: 3, share: 0.01}); got != c.want {
			t.Errorf("%s: grows returns %t for the floors %v", c.name, got, floors(periods))
		}
	}
}

func TestGrows_TellsTheShortestSeries(t *testing.T) {
	leak := make([]float64, leastPeriods)
	for p := range leak {
		leak[p] = float64(p)
	}
	if !grows(leak, slack{amount: 1}) {
		t.Errorf("the floors %v count as level", floors(leak))
	}
}
