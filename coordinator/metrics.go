package coordinator

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Reasons why a command changed nothing although it was answered without an error.
const (
	// reasonDuplicate marks a frame whose sequence number was already applied.
	reasonDuplicate = "DUPLICATE"
	// reasonDecided marks an ack of a checkpoint that is no longer pending.
	reasonDecided = "CHECKPOINT_DECIDED"
	// reasonSecondAck marks a subtask's second ack of the same checkpoint.
	reasonSecondAck = "SECOND_ACK"
)

// Metrics count the commands that a node's machine applies. The machine never reads the metrics, so the machine stays
// deterministic. Every node applies the whole log, including the entries that it replays at startup.
type Metrics struct {
	applied  []prometheus.Counter // by field number of Command.command
	names    []string             // the same
	refused  *prometheus.CounterVec
	failures *prometheus.CounterVec
	duration prometheus.Histogram
	all      []prometheus.Collector
}

// commandField is the oneof of internalv1.Command.
var commandField = (*internalv1.Command)(nil).ProtoReflect().Descriptor().Oneofs().ByName("command")

// NewMetrics returns metrics with all counters at zero.
func NewMetrics() *Metrics {
	applied := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_coordinator_commands_applied_total",
		Help: "Log commands that this node has applied since it started, including refused ones. Every node applies every command.",
	}, []string{"command"})
	m := &Metrics{
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_coordinator_commands_refused_total",
			Help: "Log commands that changed nothing when this node applied them, by reason: an ErrorReason (FENCED: a late or foreign token; SEQ_GAP: a frame that overtook another), DUPLICATE (a frame that was applied before), CHECKPOINT_DECIDED or SECOND_ACK (an acknowledgement that came too late or twice). Every node counts every command.",
		}, []string{"command", "reason"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_coordinator_exceptions_total",
			Help: "Failed attempts since this node started, by ErrorReason. Every node counts every failure.",
		}, []string{"reason"}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "holdfast_coordinator_checkpoint_duration_seconds",
			Help:    "Time from the trigger of a checkpoint to its last acknowledgement, for checkpoints completed since this node started.",
			Buckets: prometheus.ExponentialBuckets(0.005, 2, 16),
		}),
	}
	m.all = []prometheus.Collector{applied, m.refused, m.failures, m.duration}
	fields := commandField.Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		for len(m.applied) <= int(f.Number()) {
			m.applied, m.names = append(m.applied, nil), append(m.names, "")
		}
		m.applied[f.Number()], m.names[f.Number()] = applied.WithLabelValues(string(f.Name())), string(f.Name())
	}
	// Create the series for fencing up front, so that dashboards show 0 before the first event.
	for _, command := range []string{"flush", "ready"} {
		for _, reason := range []string{"FENCED", "SEQ_GAP", reasonDuplicate} {
			m.refused.WithLabelValues(command, reason)
		}
	}
	m.refused.WithLabelValues("ready", reasonDecided)
	m.refused.WithLabelValues("ready", reasonSecondAck)
	return m
}

// Collectors returns the collectors to register.
func (m *Metrics) Collectors() []prometheus.Collector { return m.all }

// countApplied counts a command and the error of the command's result, if there is one.
func (m *Metrics) countApplied(cmd *internalv1.Command, r *internalv1.CommandResult) {
	n := fieldNumber(cmd)
	if m.applied[n] == nil {
		return // of another build's tests
	}
	m.applied[n].Inc()
	if e := r.GetError(); e != nil {
		m.refused.WithLabelValues(m.names[n], ReasonName(e.Reason)).Inc()
	}
}

func fieldNumber(cmd *internalv1.Command) protoreflect.FieldNumber {
	if cmd.GetFlush() != nil {
		return 1 // nearly all commands
	}
	if f := cmd.ProtoReflect().WhichOneof(commandField); f != nil {
		return f.Number()
	}
	return 0
}

// CommandName returns a command's name in logs and metrics, such as begin_checkpoint.
func CommandName(cmd *internalv1.Command) string {
	if f := cmd.ProtoReflect().WhichOneof(commandField); f != nil {
		return string(f.Name())
	}
	return "unknown"
}

func (m *Metrics) countUnchanged(command, reason string) {
	m.refused.WithLabelValues(command, reason).Inc()
}

// ReasonName returns a reason's name in logs and metrics, such as FENCED.
func ReasonName(r holdfastv1.ErrorReason) string {
	return strings.TrimPrefix(r.String(), "ERROR_REASON_")
}

// SetMetrics replaces the machine's metrics, usually with metrics that have been registered.
func (m *Machine) SetMetrics(x *Metrics) { m.metrics = x }

// These metrics are read from the state at each scrape. They are equal on all nodes that have applied the same entries.
var (
	jobsDesc = prometheus.NewDesc("holdfast_coordinator_jobs",
		"Jobs by status.", []string{"status"}, nil)
	subtasksDesc = prometheus.NewDesc("holdfast_coordinator_subtasks",
		"Subtasks of jobs that have not ended, by status.", []string{"status"}, nil)
	triggeredDesc = prometheus.NewDesc("holdfast_coordinator_checkpoints_triggered_total",
		"Checkpoints of a job that were triggered.", []string{"job_name"}, nil)
	completedDesc = prometheus.NewDesc("holdfast_coordinator_checkpoints_completed_total",
		"Checkpoints of a job that completed.", []string{"job_name"}, nil)
	abortedDesc = prometheus.NewDesc("holdfast_coordinator_checkpoints_aborted_total",
		"Checkpoints of a job that were aborted.", []string{"job_name"}, nil)
	failedInARowDesc = prometheus.NewDesc("holdfast_coordinator_checkpoints_failed_in_a_row",
		"Checkpoints of a job that have failed since the newest completed one.", []string{"job_name"}, nil)
	runningDesc = prometheus.NewDesc("holdfast_coordinator_job_running",
		"1 while a job is RUNNING, 0 while it waits for programs, restarts or is suspended.", []string{"job_name"}, nil)
	newestDesc = prometheus.NewDesc("holdfast_coordinator_newest_checkpoint_timestamp_seconds",
		"When the newest checkpoint of a job was completed, or when the job was submitted if there is none yet, in seconds since 1970 by the leader's clock. Absent without checkpoints. Alert on its age.", []string{"job_name"}, nil)
	startDelayDesc = prometheus.NewDesc("holdfast_coordinator_newest_checkpoint_start_delay_seconds",
		"Time from the trigger of the newest completed checkpoint of a job to its first barrier at a subtask, of the subtask where it was longest.", []string{"job_name"}, nil)
	alignmentDesc = prometheus.NewDesc("holdfast_coordinator_newest_checkpoint_alignment_seconds",
		"Time from the first barrier of the newest completed checkpoint of a job at a subtask to its cut there, of the subtask where it was longest. 0 where no records move between subtasks.", []string{"job_name"}, nil)
	inFlightDesc = prometheus.NewDesc("holdfast_coordinator_newest_checkpoint_in_flight_bytes",
		"Bytes of records between subtasks that are in the newest completed checkpoint of a job, because its cuts did not wait for them.", []string{"job_name"}, nil)
	newestBytesDesc = prometheus.NewDesc("holdfast_coordinator_newest_checkpoint_bytes",
		"Bytes of keys and values in the newest completed checkpoint of a job.", []string{"job_name"}, nil)
	unpublishedDesc = prometheus.NewDesc("holdfast_coordinator_sink_units",
		"Completed, unpublished units of exactly-once output of a job, also after it has ended. If it rises, Kafka is unreachable or a sink needs a manual decision.", []string{"job_name"}, nil)
	unpublishedBytesDesc = prometheus.NewDesc("holdfast_coordinator_sink_unit_bytes",
		"Bytes of completed, unpublished exactly-once output of a job.", []string{"job_name"}, nil)
	problemsDesc = prometheus.NewDesc("holdfast_coordinator_sinks_with_problem",
		"Subtasks of exactly-once sinks of a job that need a manual decision; `holdfast describe` shows why.", []string{"job_name"}, nil)
	restartsDesc = prometheus.NewDesc("holdfast_coordinator_restarts_total",
		"Times that a subtask of a job was assigned to a process again, after its first assignment.", []string{"job_name"}, nil)
	versionDesc = prometheus.NewDesc("holdfast_coordinator_cluster_version",
		"The committed cluster version, which decides the commands that the log may contain.", nil, nil)
	recordsDesc = prometheus.NewDesc("holdfast_coordinator_records",
		"Records in the coordinator's state by kind, including ended jobs and kept results of requests. Their number is bounded.", []string{"kind"}, nil)
	recordBytesDesc = prometheus.NewDesc("holdfast_coordinator_records_bytes",
		"Size of the coordinator's state in a log snapshot.", nil, nil)
)

// DescribeState sends the descriptions of the metrics that StateMetrics returns.
func DescribeState(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		jobsDesc, subtasksDesc, runningDesc, triggeredDesc, completedDesc, abortedDesc, failedInARowDesc, newestDesc, newestBytesDesc, startDelayDesc, alignmentDesc, inFlightDesc,
		unpublishedDesc, unpublishedBytesDesc, problemsDesc, restartsDesc, recordsDesc, recordBytesDesc, versionDesc,
	} {
		ch <- d
	}
}

// StateMetrics reads metrics from the state. Series labelled with a job's name exist until the job ends.
func (view *View) StateMetrics() []prometheus.Metric {
	var out []prometheus.Metric
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		out = append(out, prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...))
	}
	jobs, subtasks := map[holdfastv1.JobStatus]int{}, map[holdfastv1.SubtaskStatus]int{}
	for _, j := range view.jobs {
		jobs[j.Status]++
		if Ended(j.Status) {
			continue
		}
		ForSubtasks(j, func(_ vertexState, st subtaskState) { subtasks[st.Status]++ })
		out = append(out, jobMetrics(j)...)
	}
	for _, s := range values(holdfastv1.JobStatus(0).Descriptor()) {
		gauge(jobsDesc, float64(jobs[holdfastv1.JobStatus(s.number)]), strings.TrimPrefix(s.name, "JOB_STATUS_"))
	}
	for _, s := range values(holdfastv1.SubtaskStatus(0).Descriptor()) {
		gauge(subtasksDesc, float64(subtasks[holdfastv1.SubtaskStatus(s.number)]), strings.TrimPrefix(s.name, "SUBTASK_STATUS_"))
	}
	out = append(out, view.sinkMetrics()...)
	gauge(recordsDesc, float64(len(view.jobs)), "job")
	gauge(recordsDesc, float64(len(view.nodes)), "node")
	gauge(recordsDesc, float64(len(view.requests)), "request")
	gauge(recordsDesc, float64(len(view.endedNames.oldestFirst)), "ended_name")
	gauge(recordBytesDesc, float64(view.recordBytes()))
	gauge(versionDesc, float64(view.ClusterVersion()))
	return out
}

func jobMetrics(j jobState) []prometheus.Metric {
	counter := func(d *prometheus.Desc, v uint64) prometheus.Metric {
		return prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), j.Spec.Name)
	}
	gauge := func(d *prometheus.Desc, v float64) prometheus.Metric {
		return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, j.Spec.Name)
	}
	running := 0.0
	if j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		running = 1
	}
	out := []prometheus.Metric{
		counter(restartsDesc, uint64(j.Restart.Restarts)),
		counter(triggeredDesc, j.Counts.Triggered), counter(completedDesc, j.Counts.Completed), counter(abortedDesc, j.Counts.Aborted),
		gauge(failedInARowDesc, float64(j.FailedInARow)), gauge(runningDesc, running),
	}
	if !CheckpointsEnabled(j) {
		return out
	}
	c := completedCheckpoint(j)
	if c == nil {
		return append(out, gauge(newestDesc, float64(j.CreatedMs)/1000))
	}
	inFlight, delay, alignment := uint64(0), uint64(0), uint64(0)
	for _, a := range c.Acks {
		inFlight += a.InFlightBytes
		delay, alignment = max(delay, a.Times.GetStartDelayUs()), max(alignment, a.Times.GetAlignmentUs())
	}
	return append(out, gauge(newestDesc, float64(c.EndedMs)/1000), gauge(newestBytesDesc, float64(checkpointedBytes(j))),
		gauge(startDelayDesc, float64(delay)/1e6), gauge(alignmentDesc, float64(alignment)/1e6), gauge(inFlightDesc, float64(inFlight)))
}

type enumValue struct {
	number protoreflect.EnumNumber
	name   string
}

// `values` returns the members of an enum, except the unspecified one.
func values(d protoreflect.EnumDescriptor) []enumValue {
	var out []enumValue
	for i := range d.Values().Len() {
		if v := d.Values().Get(i); v.Number() != 0 {
			out = append(out, enumValue{v.Number(), string(v.Name())})
		}
	}
	return out
}

func (view *View) recordBytes() int {
	n := 0
	for _, j := range view.jobs {
		n += proto.Size(j)
	}
	for _, x := range view.nodes {
		n += proto.Size(x)
	}
	for _, r := range view.requests {
		n += proto.Size(r)
	}
	for _, e := range view.endedNames.oldestFirst {
		n += proto.Size(e)
	}
	return n
}

// StateRef identifies one state of a job that has not ended, and lists the subtasks that hold the state.
type StateRef struct {
	Job, Operator, State string
	StateID              uint32
	// Limit is the maximum size of the state in each subtask, in bytes.
	Limit    uint64
	Subtasks []uint64
}

// JobName returns the name of a job, or "" if the job is unknown.
func (view *View) JobName(id string) string { return view.byID[id].GetSpec().GetName() }

// States lists the named memory-backend states of all jobs that have not ended.
func (view *View) States() []StateRef {
	var out []StateRef
	for _, j := range view.jobs {
		if Ended(j.Status) || OnHost(j) {
			continue
		}
		for _, v := range j.Vertices {
			for _, s := range v.StateIds {
				ref := StateRef{Job: j.Spec.Name, Operator: s.OperatorUid, State: s.StateName, StateID: s.Id, Limit: j.Spec.StateBackend.GetMemoryMaxSize()}
				for _, st := range v.Subtasks {
					ref.Subtasks = append(ref.Subtasks, st.Id)
				}
				out = append(out, ref)
			}
		}
	}
	return out
}

// sinkMetrics returns the metrics of unpublished output, summed by job name, because an ended job and a running job may share a
// name.
func (view *View) sinkMetrics() (out []prometheus.Metric) {
	type waiting struct{ units, bytes, problems uint64 }
	var names []string
	by := map[string]*waiting{}
	for _, j := range view.jobs {
		if len(j.Sinks) == 0 || Ended(j.Status) && !outputWaits(j) {
			continue
		}
		w := by[j.Spec.Name]
		if w == nil {
			w = &waiting{}
			by[j.Spec.Name], names = w, append(names, j.Spec.Name)
		}
		for _, s := range j.Sinks {
			units, _, bytes := Backlog(s.Units)
			w.units, w.bytes = w.units+units, w.bytes+bytes
			if s.Problem != nil {
				w.problems++
			}
		}
	}
	for _, name := range names {
		gauge := func(d *prometheus.Desc, v uint64) {
			out = append(out, prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), name))
		}
		gauge(unpublishedDesc, by[name].units)
		gauge(unpublishedBytesDesc, by[name].bytes)
		gauge(problemsDesc, by[name].problems)
	}
	return out
}
