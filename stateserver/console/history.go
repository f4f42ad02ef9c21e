package console

import (
	"fmt"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// leastChartMs is the shortest time that a chart covers.
	leastChartMs = 60_000
	// missedSteps is how many samples in a row may be missing before the line of a chart is broken.
	missedSteps = 2
	// markSpacing is the least distance between two marks of events, in the units of a chart. Closer marks are merged.
	markSpacing = 12
)

type sample = holdfastv1.JobSample

// `figures` lists the charts of a job. Each chart's `value` function computes a point from a sample and the previous sample, and
// returns nil if the figure is unknown. The first sample is passed as both.
var figures = []struct {
	title  string
	format func(float64) string
	value  func(before, s *sample) *float64
}{
	{"Records read a second", short, readRate},
	{"Lag in records", short, func(_, s *sample) *float64 { return scaled(s.Lag, 1) }},
	{"Records dropped", short, func(before, s *sample) *float64 { return new(float64(s.Dropped - min(before.Dropped, s.Dropped))) }},
	{"Event time lag in seconds", short, func(_, s *sample) *float64 { return scaled(s.EventTimeLagMs, 1000) }},
	{"Busiest subtask", share, func(_, s *sample) *float64 { return scaled(s.BusyMsPerSecond, 10) }},
	{"Highest back-pressure", share, func(_, s *sample) *float64 { return scaled(s.BackpressuredMsPerSecond, 10) }},
}

// readRate returns the records read a second. While no subtask reports a rate, as in a crash loop, a known count means that none
// were read.
func readRate(_, s *sample) *float64 {
	if s.RecordsPerSecond == nil && s.RecordsRead != nil {
		return new(0.0)
	}
	return s.RecordsPerSecond
}

func scaled[T integer](n *T, unit float64) *float64 {
	if n == nil {
		return nil
	}
	return new(float64(*n) / unit)
}

func share(percentage float64) string { return short(percentage) + " %" }

// `history` returns the job's charts and timeline. It returns no error, because the rest of the page is useful without the history.
func (j *job) history() (charts, timeline block) {
	h, err := ask(j.visit, j.jobs.ReadHistory, &holdfastv1.ReadHistoryRequest{Job: j.id()})
	charts = block{Title: "The last hour", Charts: historyCharts(h), Note: "Red marks above a chart are failures and restarts. Vertical lines are the other events of the timeline."}
	if err != nil {
		charts.Note = explain(err).sentence
	} else if len(charts.Charts) == 0 {
		charts.Note = "The nodes have no figures of this job from the last hour."
	}
	return charts, j.timeline(h.GetEvents())
}

func historyCharts(h *holdfastv1.ReadHistoryResponse) (charts []*chart) {
	samples := h.GetSamples()
	if len(samples) == 0 {
		return nil
	}
	to := samples[len(samples)-1].TimeMs
	axis := timeAxis{min(samples[0].TimeMs, to-leastChartMs), to}
	events, troubles := eventLines(h, axis), troubleBars(h, axis)
	for _, f := range figures {
		var points []point
		for i, s := range samples {
			if v := f.value(samples[max(i-1, 0)], s); v != nil {
				points = append(points, point{at: s.TimeMs, value: *v})
			}
		}
		if len(points) > 0 {
			c := lineChart(f.title, points, axis, (missedSteps+1)*int64(h.StepMs), f.format)
			c.Events, c.Troubles = events, troubles
			charts = append(charts, c)
		}
	}
	return charts
}

// isTrouble reports whether an event is of a kind that a crash loop repeats.
func isTrouble(e *holdfastv1.JobEvent) bool {
	return e.Kind == holdfastv1.JobEventKind_JOB_EVENT_KIND_FAILURE || e.Kind == holdfastv1.JobEventKind_JOB_EVENT_KIND_RESTART
}

// eventLines returns the lines for all events other than failures and restarts.
func eventLines(h *holdfastv1.ReadHistoryResponse, axis timeAxis) (marks []event) {
	for _, e := range h.Events {
		if isTrouble(e) || !axis.has(e.TimeMs) {
			continue
		}
		line := event{axis.x(e.TimeMs), clock(e.TimeMs) + " " + plain(cut(e.Text, 100)), eventBadge(e).Tone}
		if last := len(marks) - 1; last >= 0 && line.X-marks[last].X < markSpacing {
			marks[last].Title += "\n" + line.Title
		} else {
			marks = append(marks, line)
		}
	}
	return marks
}

// troubleBars returns a bar for each period of failures and restarts. The timeline has only the newest of those, so older restarts
// come from the samples.
func troubleBars(h *holdfastv1.ReadHistoryResponse, axis timeAxis) (bars []bar) {
	const thickness = 5
	var times []int64
	for _, e := range h.Events {
		if isTrouble(e) && axis.has(e.TimeMs) {
			times = append(times, e.TimeMs)
		}
	}
	for i, s := range h.Samples[1:] {
		if s.Restarts > h.Samples[i].Restarts {
			times = append(times, s.TimeMs)
		}
	}
	slices.Sort(times)
	first := 0
	for i, at := range times {
		if i+1 < len(times) && axis.x(times[i+1])-axis.x(at) < markSpacing {
			continue
		}
		title := "Failure or restart at " + clock(at)
		if i > first {
			title = fmt.Sprintf("Failures and restarts from %s to %s", clock(times[first]), clock(at))
		}
		left := axis.x(times[first])
		bars = append(bars, bar{X: left - thickness/2, Y: 1, Width: axis.x(at) - left + thickness, Height: thickness, Title: title})
		first = i + 1
	}
	return bars
}

func eventBadge(e *holdfastv1.JobEvent) cell { return badge(word(e.GetKind(), "JOB_EVENT_KIND_")) }

// `timeline` lists the newest events, or all events if the URL asks for that.
func (j *job) timeline(events []*holdfastv1.JobEvent) block {
	const newest = 10
	b := newTable("Timeline", "No event is known.", "Time", "Event", "*What happened").card()
	if len(events) > newest && j.query("events") != "all" {
		b.Links = []link{{Text: fmt.Sprintf("Show all %d events", len(events)), Path: j.path + "?events=all"}}
		events = events[len(events)-newest:]
	}
	for _, e := range slices.Backward(events) {
		cause, _, _ := strings.Cut(strings.TrimSpace(e.GetException().GetError().GetMessage()), "\n")
		b.Table.add(text(moment(e.TimeMs)), eventBadge(e), text(lines(e.Text)).noted(lines(cut(cause, 300))))
	}
	return b
}
