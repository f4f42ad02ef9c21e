package soak

import (
	"math"
	"slices"
)

// leastPeriods is the fewest periods that a run needs for a verdict on growth.
const leastPeriods = 8

// slack is a rise that may be chance: an amount, plus a share of the series' level.
type slack struct{ amount, share float64 }

// floors leaves out the first quarter of a series, and returns the lowest value in each third of the rest. Compaction, vacuum and
// garbage collection all return to a floor, and only a leak lifts it.
func floors(periods []float64) (lowest [3]float64) {
	rest := periods[len(periods)/4:]
	for i := range lowest {
		lowest[i] = slices.Min(rest[i*len(rest)/3 : (i+1)*len(rest)/3])
	}
	return lowest
}

// jitter returns how unsteady the low values of a series are, after the first quarter. It follows the lower of each two periods, and
// measures how much its steps differ from their mean. A steady leak adds nothing to that.
func jitter(periods []float64) float64 {
	var lows []float64
	for i := len(periods)/4 + 1; i < len(periods); i++ {
		lows = append(lows, min(periods[i-1], periods[i]))
	}
	steps := float64(len(lows) - 1)
	mean, sum := (lows[len(lows)-1]-lows[0])/steps, 0.0
	for i := 1; i < len(lows); i++ {
		sum += math.Abs(lows[i] - lows[i-1] - mean)
	}
	return sum / steps
}

// grows reports whether the floor of a series rises twice by more than its slack and its jitter. A single step, as when a pool gets larger, is no growth.
func grows(periods []float64, s slack) bool {
	f := floors(periods)
	chance := s.amount + s.share*max(f[0], 0) + jitter(periods)
	return f[1]-f[0] > chance && f[2]-f[1] > chance
}
