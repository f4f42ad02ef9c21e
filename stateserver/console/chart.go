package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// The plot area of a chart, in the units of its view box. templates/drawings.html repeats these values.
const (
	plotLeft, plotRight = 62, 412
	plotTop, plotBottom = 14, 140
)

type chart struct {
	Title string
	// Summary says in words what is drawn.
	Summary string
	// Peak is a label for the highest point of a line.
	Peak string
	// Levels are the grid lines of the vertical axis. Marks are the labels below the horizontal axis.
	Levels []label
	Marks  []mark
	// Line and Area are SVG paths.
	Line, Area string
	Bars       []bar
	Events     []event
	// Troubles are the periods of failures and restarts. They are drawn above the plot area, so that a crash loop hides nothing.
	Troubles []bar
}

// `event` is a vertical line that marks an event on a chart.
type event struct {
	X     int
	Title string
	Tone  tone
}

type mark struct {
	X            int
	Text, Anchor string
}

type bar struct {
	X, Y, Width, Height int
	Title               string
	Tone                tone
}

// `point` is a value at a given time, or for a given checkpoint.
type point struct {
	at    int64
	value float64
	tone  tone
}

// scale gives the chart an axis from 0 to a round number above all points, and returns a function that maps a value onto that axis.
// Byte values are rounded to powers of two.
func (c *chart) scale(points []point, bytes bool, format func(float64) string) (y func(float64) int) {
	most := 2.0
	for _, p := range points {
		most = max(most, p.value)
	}
	top := math.Exp2(math.Ceil(math.Log2(most)))
	if !bytes {
		unit := math.Pow10(int(math.Ceil(math.Log10(most))) - 1)
		top = math.Ceil(most/unit/2) * unit * 2
	}
	y = func(value float64) int { return plotBottom - int(math.Round(value/top*(plotBottom-plotTop))) }
	for _, level := range []float64{0, top / 2, top} {
		c.Levels = append(c.Levels, label{Y: y(level), Text: format(level)})
	}
	return y
}

// timeAxis is the time range that a chart covers, in ms since 1970.
type timeAxis struct{ from, to int64 }

func (a timeAxis) has(at int64) bool { return at >= a.from && at <= a.to }

func (a timeAxis) x(at int64) int {
	return plotLeft + int((at-a.from)*(plotRight-plotLeft)/max(a.to-a.from, 1))
}

// lineChart draws points over time. The line is broken where two points are further apart than the given gap, in ms.
func lineChart(title string, points []point, axis timeAxis, gap int64, format func(float64) string) *chart {
	peak := slices.MaxFunc(points, func(a, b point) int { return cmp.Compare(a.value, b.value) })
	c := &chart{Title: title, Summary: fmt.Sprintf("%s: %s at the end", title, format(points[len(points)-1].value))}
	if peak.value > 0 {
		c.Peak = fmt.Sprintf("peak %s at %s", format(peak.value), clock(peak.at))
	}
	x, y := axis.x, c.scale(points, false, format)
	var line, area strings.Builder
	for i, p := range points {
		if i == 0 || p.at-points[i-1].at > gap {
			fmt.Fprintf(&line, "M%d %d", x(p.at), y(p.value))
			fmt.Fprintf(&area, "M%d %d", x(p.at), plotBottom)
		}
		step := fmt.Sprintf("L%d %d", x(p.at), y(p.value))
		line.WriteString(step)
		area.WriteString(step)
		if i == len(points)-1 || points[i+1].at-p.at > gap {
			fmt.Fprintf(&area, "V%dZ", plotBottom)
		}
	}
	c.Line, c.Area = line.String(), area.String()
	c.Marks = []mark{{plotLeft, clock(axis.from), "start"}, {(plotLeft + plotRight) / 2, clock((axis.from + axis.to) / 2), "middle"}, {plotRight, clock(axis.to), "end"}}
	return c
}

// barChart draws a bar for each checkpoint.
func barChart(title string, points []point, bytes bool, format func(float64) string) *chart {
	last := points[len(points)-1]
	c := &chart{Title: title, Summary: fmt.Sprintf("%s: %s at checkpoint %d", title, format(last.value), last.at)}
	y := c.scale(points, bytes, format)
	step := (plotRight - plotLeft) / max(len(points), 10)
	every := 1 + (len(fmt.Sprint(last.at))+1)*9/max(step, 1)
	for i, p := range points {
		x, top := plotLeft+i*step, min(y(p.value), plotBottom-1)
		c.Bars = append(c.Bars, bar{x + step/6, top, step - step/3, plotBottom - top, fmt.Sprintf("checkpoint %d: %s", p.at, format(p.value)), p.tone})
		if i%every == 0 {
			c.Marks = append(c.Marks, mark{x + step/2, fmt.Sprint(p.at), "middle"})
		}
	}
	return c
}
