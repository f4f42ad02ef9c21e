package probe

import (
	"math"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The limits of rule 18.2. Clients stay within these limits, and hosts enforce them.
const (
	// MaxMetrics and MaxFunctions apply to each subtask.
	MaxMetrics   = 200
	MaxFunctions = 100
	// MaxNameBytes limits the name of a metric, of a metric group, and of a function.
	MaxNameBytes = 128
	// MaxBounds limits the number of bucket bounds in a histogram.
	MaxBounds = 64
	// MaxTextBytes limits each text in a sample, and MaxLineBytes limits a log line.
	MaxTextBytes = 1 << 10
	MaxLineBytes = 4 << 10
)

// TooManyMetrics is the message that tells the user why some metrics are not reported.
const TooManyMetrics = "some metrics are not reported: a subtask may have 200, with names and groups of up to 128 bytes. Do not make names from keys or values"

// WithinLimits reports whether a metric has a value and stays within the limits.
func WithinLimits(m *holdfastv1.Metric) bool {
	if h := m.GetHistogram(); h != nil && (!validBounds(h.Bounds) || len(h.Counts) != len(h.Bounds)+1) {
		return false
	}
	return m.GetValue() != nil && max(len(m.Function), len(m.Group), len(m.Name)) <= MaxNameBytes
}

func validBounds(bounds []float64) bool {
	for i, b := range bounds {
		if !Finite(b) || i > 0 && b <= bounds[i-1] {
			return false
		}
	}
	return len(bounds) <= MaxBounds
}

// Finite reports whether v is neither infinite nor NaN.
func Finite(v float64) bool { return math.Abs(v) <= math.MaxFloat64 }

// Cut returns text as valid UTF-8 that is no longer than the given limit in bytes. A text that was too long ends in "...".
func Cut(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit-len("...")] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}
