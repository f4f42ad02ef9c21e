package stream

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/status"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// metrics holds the counters and histograms of a node's streams.
type metrics struct {
	late         map[string]prometheus.Counter // by the name of the frame's message
	ended        *prometheus.CounterVec
	getSeconds   prometheus.Histogram
	flushSeconds prometheus.Histogram
	all          []prometheus.Collector
}

func newMetrics() *metrics {
	counterVec := func(name, help, label string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	}
	buckets := prometheus.ExponentialBuckets(0.0001, 2, 17)
	m := &metrics{
		late: map[string]prometheus.Counter{},
		ended: counterVec("holdfast_stateserver_streams_ended_total",
			"Operator streams that have ended, by reason: CLIENT (closed by the client, or disconnected), JOB_ENDED, SHUTDOWN, or the ErrorReason sent to the client.", "reason"),
		getSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "holdfast_stateserver_get_seconds", Buckets: buckets,
			Help: "Time from receiving a Get (a read of state) to sending the last of its values."}),
		flushSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "holdfast_stateserver_flush_seconds", Buckets: buckets,
			Help: "Time from receiving a Flush, CheckpointReady or Finished to answering it, including the time to commit it (memory backend) or to apply it to the state on this node (other backends)."}),
	}
	late := counterVec("holdfast_stateserver_late_frames_total",
		"Frames with an outdated fencing token of their own stream, dropped before they reach the log, by kind.", "kind")
	for name, kind := range map[string]string{
		"Flush": "flush", "Get": "get", "SinkOutput": "sink_output", "InputProcessed": "input_processed", "BarrierPassed": "barrier_passed", "CheckpointReady": "checkpoint_ready", "EndOfInput": "end_of_input", "Finished": "finished", "Failed": "failed",
	} {
		m.late[name] = late.WithLabelValues(kind)
	}
	m.all = []prometheus.Collector{late, m.ended, m.getSeconds, m.flushSeconds}
	return m
}

// streamEnded counts the end of a stream, labelled with the cause.
func (m *metrics) streamEnded(cause error, down bool) {
	m.ended.WithLabelValues(endReason(cause, down)).Inc()
}

func endReason(cause error, down bool) string {
	switch {
	case errors.Is(cause, errJobEnded):
		return "JOB_ENDED"
	case down:
		return "SHUTDOWN"
	case cause == nil, errors.Is(cause, context.Canceled):
		return "CLIENT"
	}
	for _, d := range status.Convert(cause).Details() {
		if info, ok := d.(interface{ GetReason() string }); ok && holdfastv1.ErrorReason_value["ERROR_REASON_"+info.GetReason()] != 0 {
			return info.GetReason()
		}
	}
	return "CLIENT" // the transport's error for a lost connection
}

// lateFrame counts a late frame, labelled with the name of the frame's message.
func (m *metrics) lateFrame(frame string) {
	if c := m.late[frame]; c != nil {
		c.Inc()
	}
}

// flushAnswered records the latency of a frame with a seq, given the frame's arrival time.
func (m *metrics) flushAnswered(start time.Time) {
	m.flushSeconds.Observe(time.Since(start).Seconds())
}

// getAnswered records the latency of a Get, given its arrival time.
func (m *metrics) getAnswered(start time.Time) {
	m.getSeconds.Observe(time.Since(start).Seconds())
}
