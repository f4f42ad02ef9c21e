package flink

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const watermarkMetric = "currentInputWatermark"

// metrics maps Flink's metric names to values. Metrics that were not measured are absent.
type metrics map[string]float64

func set[N uint32 | int64 | float64](m metrics, name string, value *N) {
	if value != nil {
		m[name] = float64(*value)
	}
}

func (v *vertex) metricsOf(s *holdfastv1.SubtaskDescription) metrics {
	m := metrics{}
	if n := v.records[s.Index]; n.known {
		m["numRecordsIn"], m["numRecordsOut"] = float64(n.read), float64(n.written)
	}
	set(m, "pendingRecords", jobview.FlowOf(s).Lag)
	if f := s.Flow; f != nil {
		m["numRecordsInPerSecond"], m["numLateRecordsDropped"] = f.RecordsInPerSecond, float64(f.LateRecords)
		set(m, "numBytesInPerSecond", f.BytesInPerSecond)
		set(m, "numRecordsOutPerSecond", f.RecordsOutPerSecond)
		set(m, "numBytesOutPerSecond", f.BytesOutPerSecond)
		set(m, "busyTimeMsPerSecond", f.BusyMsPerSecond)
		set(m, "idleTimeMsPerSecond", f.IdleMsPerSecond)
		set(m, "backPressuredTimeMsPerSecond", f.BackpressuredMsPerSecond)
		set(m, watermarkMetric, f.WatermarkMs)
	}
	return m
}

// `listed` returns the comma-separated values of the named query parameter.
func listed(r *http.Request, name string) []string {
	return strings.FieldsFunc(strings.Join(r.URL.Query()[name], ","), func(c rune) bool { return c == ',' })
}

// answer returns the values named by the query parameter "get", or the available names if the parameter is missing.
func answer[V any](r *http.Request, all map[string]V, show func(V) object) []object {
	out, asked := []object{}, listed(r, "get")
	if len(asked) == 0 {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			out = append(out, object{"id": name})
		}
	}
	for _, name := range asked {
		if value, ok := all[name]; ok {
			o := show(value)
			o["id"] = name
			out = append(out, o)
		}
	}
	return out
}

// asText formats a value as Flink sends it.
func asText(value float64) object { return object{"value": strconv.FormatFloat(value, 'f', -1, 64)} }

func (a *API) jobMetrics(r *http.Request, j *job) (any, error) {
	list, err := a.list(r, j)
	if err != nil {
		return nil, err
	}
	n := list.Counts
	m := metrics{
		"numRestarts": float64(j.Summary.Restarts), "totalNumberOfCheckpoints": float64(n.GetTriggered()), "numberOfCompletedCheckpoints": float64(n.GetCompleted()),
		"numberOfFailedCheckpoints": float64(n.GetAborted()), "numberOfInProgressCheckpoints": float64(n.GetInProgress()),
	}
	for _, c := range list.Checkpoints {
		if c.Status == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
			m["lastCompletedCheckpointId"], m["lastCheckpointDuration"] = float64(c.Id), float64(endToEndMs(c))
			m["lastCheckpointSize"], m["lastCheckpointFullSize"] = float64(total(c.Acks, checkpointedBytes)), float64(total(c.Acks, (*ack).GetStateBytes))
			break
		}
	}
	return answer(r, m, asText), nil
}

// vertexMetrics returns the metrics of each subtask. Each name is prefixed with the subtask's index and a dot.
func vertexMetrics(r *http.Request, _ *job, v *vertex) (any, error) {
	all := metrics{}
	for _, s := range v.Subtasks {
		for name, value := range v.metricsOf(s) {
			all[fmt.Sprintf("%d.%s", s.Index, name)] = value
		}
	}
	return answer(r, all, asText), nil
}

func subtaskMetrics(r *http.Request, _ *job, v *vertex) (any, error) {
	for _, s := range v.Subtasks {
		if fmt.Sprint(s.Index) == r.PathValue("subtask") {
			return answer(r, v.metricsOf(s), asText), nil
		}
	}
	return nil, notFound("the vertex has the subtasks 0 to %d, not %q", len(v.Subtasks)-1, shown(r.PathValue("subtask")))
}

// `aggregations` holds the functions that the query parameter "agg" selects. Each receives at least one value.
var aggregations = map[string]func([]float64) float64{
	"min": slices.Min[[]float64], "max": slices.Max[[]float64], "sum": sum, "avg": mean, "skew": skew,
}

func sum(values []float64) (s float64) {
	for _, v := range values {
		s += v
	}
	return s
}

func mean(values []float64) float64 { return sum(values) / float64(len(values)) }

// skew returns the mean absolute deviation as a percentage of the mean, at most 100.
func skew(values []float64) float64 {
	m, distances := mean(values), make([]float64, len(values))
	if m == 0 {
		return 0
	}
	for i, v := range values {
		distances[i] = math.Abs(v - m)
	}
	return min(mean(distances)/math.Abs(m)*100, 100)
}

func aggregatedMetrics(r *http.Request, _ *job, v *vertex) (any, error) {
	known := slices.Sorted(maps.Keys(aggregations))
	wanted := listed(r, "agg")
	if len(wanted) == 0 {
		wanted = known
	}
	for i, name := range wanted {
		wanted[i] = strings.ToLower(name)
		if aggregations[wanted[i]] == nil {
			return nil, invalid("agg has %q, but accepts only %s", shown(name), strings.Join(known, ", "))
		}
	}
	chosen, err := v.chosen(listed(r, "subtasks"))
	if err != nil {
		return nil, err
	}
	all := map[string][]float64{}
	for _, s := range chosen {
		for name, value := range v.metricsOf(s) {
			all[name] = append(all[name], value)
		}
	}
	return answer(r, all, func(values []float64) object {
		o := object{}
		for _, name := range wanted {
			o[name] = aggregations[name](values)
		}
		return o
	}), nil
}

// `chosen` returns the subtasks in ranges such as 2 and 4-6, or all subtasks if there are no ranges.
func (v *vertex) chosen(ranges []string) ([]*holdfastv1.SubtaskDescription, error) {
	if len(ranges) == 0 {
		return v.Subtasks, nil
	}
	left := slices.Clone(v.Subtasks)
	var out []*holdfastv1.SubtaskDescription
	for _, text := range ranges {
		first, last, _ := strings.Cut(text, "-")
		from, err := strconv.ParseUint(first, 10, 32)
		to, toErr := strconv.ParseUint(cmp.Or(last, first), 10, 32)
		if err != nil || toErr != nil {
			return nil, invalid("subtasks has %q, but must list indexes and ranges, as in 0,2-4", shown(text))
		}
		left = slices.DeleteFunc(left, func(s *holdfastv1.SubtaskDescription) bool {
			within := from <= uint64(s.Index) && uint64(s.Index) <= to
			if within {
				out = append(out, s)
			}
			return within
		})
	}
	return out, nil
}

func watermarks(_ *http.Request, _ *job, v *vertex) (any, error) {
	out := []object{}
	for _, s := range v.Subtasks {
		if f := s.Flow; f != nil && f.WatermarkMs != nil {
			out = append(out, object{"id": fmt.Sprintf("%d.%s", s.Index, watermarkMetric), "value": strconv.FormatInt(*f.WatermarkMs, 10)})
		}
	}
	return out, nil
}

// withLevel adds Flink's backpressure level for a ratio, under both its old and its new field name.
func withLevel(ratio float64, to object) object {
	level := "high"
	switch {
	case ratio <= 0.1:
		level = "ok"
	case ratio <= 0.5:
		level = "low"
	}
	to["backpressureLevel"], to["backpressure-level"] = level, level
	return to
}

func backPressure(_ *http.Request, _ *job, v *vertex) (any, error) {
	var subtasks []object
	for _, s := range v.Subtasks {
		f := s.Flow
		if f == nil || f.BackpressuredMsPerSecond == nil {
			continue
		}
		ratio := float64(f.GetBackpressuredMsPerSecond()) / 1000
		subtasks = append(subtasks, withLevel(ratio, object{
			"subtask": s.Index, "ratio": ratio, "idleRatio": float64(f.GetIdleMsPerSecond()) / 1000, "busyRatio": float64(f.GetBusyMsPerSecond()) / 1000,
		}))
	}
	if subtasks == nil {
		return object{"status": "deprecated"}, nil // Flink's word for "not measured yet"
	}
	return withLevel(float64(v.MostBackpressuredMs)/1000, object{"status": "ok", "end-timestamp": now(), "subtasks": subtasks}), nil
}
