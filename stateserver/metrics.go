package stateserver

import (
	"context"
	"errors"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/version"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// metrics holds the counters and histograms of a node's API.
type metrics struct {
	up, down frameCounters
	resent   prometheus.Counter
	calls    *prometheus.CounterVec
	all      []prometheus.Collector
}

// frameCounters counts the frames of one direction. The counters are indexed by field number in the message's oneof, which avoids a
// label lookup for each frame.
type frameCounters struct {
	kind   protoreflect.OneofDescriptor
	frames []prometheus.Counter
	bytes  []prometheus.Counter
}

func newFrameCounters(kind protoreflect.OneofDescriptor, frames, bytes *prometheus.CounterVec) frameCounters {
	c := frameCounters{kind: kind}
	fields := kind.Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		for len(c.frames) <= int(f.Number()) {
			c.frames, c.bytes = append(c.frames, nil), append(c.bytes, nil)
		}
		c.frames[f.Number()] = frames.WithLabelValues(string(f.Name()))
		c.bytes[f.Number()] = bytes.WithLabelValues(string(f.Name()))
	}
	return c
}

// count records a message and its size on the wire. A message of an unknown kind is not counted; such a message ends the stream.
func (c frameCounters) count(m protoreflect.ProtoMessage, bytes int) {
	f := m.ProtoReflect().WhichOneof(c.kind)
	if f == nil {
		return
	}
	c.frames[f.Number()].Inc()
	c.bytes[f.Number()].Add(float64(bytes))
}

func counterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

func newMetrics() *metrics {
	upFrames := counterVec("holdfast_stateserver_received_frames_total", "Frames received from workers, by kind.", "kind")
	upBytes := counterVec("holdfast_stateserver_received_bytes_total", "Bytes received from workers, before compression, by kind of frame.", "kind")
	downFrames := counterVec("holdfast_stateserver_sent_frames_total", "Frames sent to workers, by kind.", "kind")
	downBytes := counterVec("holdfast_stateserver_sent_bytes_total", "Bytes sent to workers, before compression, by kind of frame.", "kind")
	m := &metrics{
		up:   newFrameCounters((*holdfastv1.OperatorMessage)(nil).ProtoReflect().Descriptor().Oneofs().Get(0), upFrames, upBytes),
		down: newFrameCounters((*holdfastv1.HostMessage)(nil).ProtoReflect().Descriptor().Oneofs().Get(0), downFrames, downBytes),
		resent: prometheus.NewCounter(prometheus.CounterOpts{Name: "holdfast_stateserver_forwarder_resent_total",
			Help: "Proposals that this node has sent again, after a leader change or because they overtook another one."}),
		calls: counterVec("holdfast_stateserver_calls_total", "Calls that this node has answered on its client port, including operator streams, by method and gRPC code.", "method", "code"),
	}
	m.all = []prometheus.Collector{upFrames, upBytes, downFrames, downBytes, m.resent, m.calls}
	return m
}

// These metrics are computed at scrape time.
var (
	streamsDesc   = prometheus.NewDesc("holdfast_stateserver_streams", "Operator streams on this node by state: those that run a subtask, and standbys.", []string{"state"}, nil)
	inFlightDesc  = prometheus.NewDesc("holdfast_stateserver_flushes_in_flight", "Flush, CheckpointReady and Finished frames that are not answered yet.", nil, nil)
	inFlightBytes = prometheus.NewDesc("holdfast_stateserver_flushes_in_flight_bytes", "Bytes of Flush, CheckpointReady and Finished frames that are not answered yet.", nil, nil)
	getsOpenDesc  = prometheus.NewDesc("holdfast_stateserver_gets_open", "Get requests (reads of state) that are waiting to be served.", nil, nil)
	spoolsDesc    = prometheus.NewDesc("holdfast_stateserver_spools", "Subtasks on this node that write output for exactly-once sinks.", nil, nil)
	spoolBytes    = prometheus.NewDesc("holdfast_stateserver_spool_bytes", "Bytes of output on this node that no completed checkpoint contains yet.", nil, nil)
	toPublish     = prometheus.NewDesc("holdfast_stateserver_units_to_publish", "Units of completed output that this node has yet to publish.", nil, nil)
	toPublishB    = prometheus.NewDesc("holdfast_stateserver_bytes_to_publish", "Bytes of completed output that this node has yet to publish.", nil, nil)
	sinkProblems  = prometheus.NewDesc("holdfast_stateserver_sinks_standing", "Subtasks of sinks on this node that are stalled until somebody fixes what `holdfast describe` shows.", nil, nil)
	readDesc      = prometheus.NewDesc("holdfast_stateserver_source_records_total", "Records that subtasks on this node have processed, of a source or of other subtasks, as their programs report with each heartbeat. The label operator is the first operator of the chain. Use a rate, summed over the nodes.", []string{"job_name", "operator"}, nil)
	failedDesc    = prometheus.NewDesc("holdfast_stateserver_source_failed_records_total", "Records on which user code failed and that were skipped or sent to a dead-letter topic, as their programs report with each heartbeat. Use an increase, summed over the nodes.", []string{"job_name", "operator"}, nil)
	lagDesc       = prometheus.NewDesc("holdfast_stateserver_source_lag_records", "Records of a source that subtasks on this node have yet to process, as their programs report with each heartbeat, with checkpoints and without. Sum it over the nodes. Absent where the source does not know its end.", []string{"job_name", "operator"}, nil)
	queueDesc     = prometheus.NewDesc("holdfast_stateserver_forwarder_proposals", "Proposals of this node that the leader has not answered yet.", nil, nil)
	readyDesc     = prometheus.NewDesc("holdfast_stateserver_ready", "1 while this node knows its leader and keeps up with it.", nil, nil)
	infoDesc      = prometheus.NewDesc("holdfast_stateserver_node_info", "Always 1; the labels identify this node.", []string{"node", "node_id", "cluster_id", "version"}, nil)
)

// serverCollector collects the metrics of a server at scrape time.
type serverCollector struct{ s *Server }

// Describe implements prometheus.Collector.
func (c serverCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{streamsDesc, inFlightDesc, inFlightBytes, getsOpenDesc, spoolsDesc, spoolBytes, toPublish, toPublishB, sinkProblems, readDesc, failedDesc, lagDesc, queueDesc, readyDesc, infoDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c serverCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	u := c.s.sessions.Usage()
	gauge(streamsDesc, float64(u.Holding), "holding")
	gauge(streamsDesc, float64(u.Standby), "standby")
	gauge(inFlightDesc, float64(u.InFlight))
	gauge(inFlightBytes, float64(u.Bytes))
	gauge(getsOpenDesc, float64(u.Gets))
	spools, bytes := c.s.spools.Usage()
	gauge(spoolsDesc, float64(spools))
	gauge(spoolBytes, float64(bytes))
	units, unitBytes, problems := c.s.publishers.Usage()
	gauge(toPublish, float64(units))
	gauge(toPublishB, float64(unitBytes))
	gauge(sinkProblems, float64(problems))
	c.collectSources(ch)
	gauge(queueDesc, float64(c.s.node.Proposals()))
	ready := 0.0
	if c.s.Ready() == nil {
		ready = 1
	}
	gauge(readyDesc, ready)
	gauge(infoDesc, 1, c.s.node.Name(), c.s.node.ID(), c.s.node.ClusterID(), version.Version)
}

// collectSources reports the progress of the jobs' sources. While a job ends and its successor starts, this node may have streams
// of both jobs.
func (c serverCollector) collectSources(ch chan<- prometheus.Metric) {
	type source struct{ job, operator string }
	records, failed, lags := map[source]uint64{}, map[source]uint64{}, map[source]uint64{}
	all := c.s.sessions.Sources()
	c.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, x := range all {
			of := source{view.JobName(x.JobID), x.Operator}
			records[of] += x.Records
			failed[of] += x.Failed
		}
		for _, x := range c.s.sessions.Lags(c.s.node.ID(), view.Subtask) {
			lags[source{view.JobName(x.JobID), x.Operator}] += x.Records
		}
	})
	for of, n := range records {
		ch <- prometheus.MustNewConstMetric(readDesc, prometheus.CounterValue, float64(n), of.job, of.operator)
	}
	for of, n := range failed {
		ch <- prometheus.MustNewConstMetric(failedDesc, prometheus.CounterValue, float64(n), of.job, of.operator)
	}
	for of, n := range lags {
		ch <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(n), of.job, of.operator)
	}
}

// statsHandler counts gRPC's events on the client port. gRPC reports the size of each message, so nothing is measured twice.
type statsHandler struct {
	m *metrics
	// `methods` holds the names of the known methods. Using arbitrary names from callers would create an unbounded number of
	// labels.
	methods map[string]string
}

// `received` counts a message that a client has sent.
func (m *metrics) received(message proto.Message, size int) {
	if frame, ok := message.(*holdfastv1.OperatorMessage); ok {
		m.up.count(frame, size)
	}
}

type methodKey struct{}

func newStatsHandler(m *metrics) statsHandler {
	h := statsHandler{m: m, methods: map[string]string{}}
	for _, s := range []grpc.ServiceDesc{
		holdfastv1.OperatorService_ServiceDesc, holdfastv1.JobService_ServiceDesc, holdfastv1.StateService_ServiceDesc, holdfastv1.ClusterService_ServiceDesc,
		holdfastv1.AccessService_ServiceDesc, simplev1.QueryService_ServiceDesc,
	} {
		short := s.ServiceName[strings.LastIndexByte(s.ServiceName, '.')+1:]
		for _, x := range s.Methods {
			h.methods["/"+s.ServiceName+"/"+x.MethodName] = short + "/" + x.MethodName
		}
		for _, x := range s.Streams {
			h.methods["/"+s.ServiceName+"/"+x.StreamName] = short + "/" + x.StreamName
		}
	}
	return h
}

// TagRPC implements stats.Handler.
func (h statsHandler) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, methodKey{}, h.methods[info.FullMethodName])
}

// HandleRPC implements stats.Handler.
func (h statsHandler) HandleRPC(ctx context.Context, s stats.RPCStats) {
	switch x := s.(type) {
	case *stats.OutPayload:
		if m, ok := x.Payload.(*holdfastv1.HostMessage); ok {
			h.m.down.count(m, x.Length)
		}
	case *stats.End:
		if method, _ := ctx.Value(methodKey{}).(string); method != "" {
			h.m.calls.WithLabelValues(method, codeOf(x.Error)).Inc()
		}
	}
}

func codeOf(err error) string {
	if errors.Is(err, context.Canceled) {
		return codes.Canceled.String()
	}
	return status.Code(err).String()
}

// TagConn implements stats.Handler.
func (statsHandler) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

// HandleConn implements stats.Handler.
func (statsHandler) HandleConn(context.Context, stats.ConnStats) {}
