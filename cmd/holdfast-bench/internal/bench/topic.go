package bench

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TopicConfig says which topics to count by key, and how.
type TopicConfig struct {
	// Servers are brokers of Kafka. Topics are made there, and removed again.
	Servers []string
	// Operator is the command line of the processes that count, a turn each.
	Operator []string
	// Keys are of one topic each.
	Keys []KeySpread
	// Records of a topic, of which the first half is the warm-up, and how many turns each
	// peer has with it.
	Records, Rounds, Partitions int
	// Codec is the compression by Kafka's name.
	Codec string
	// KeepTopics leaves the topics there, and takes those of an earlier measurement.
	KeepTopics bool
	// Peers take turns: see TopicPeers and OptionalPeers. Backends are those of the peer job;
	// the others have the first of them.
	Peers, Backends []string
	// Others are commands of other systems by their names, which take turns, too. They get the flags of
	// an operator and say what the peer loop says; one with a name like flink-minutes what that peer of windows says.
	Others map[string]string
	// Clients are the commands of test operators of clients by their names (clients/conformance/DESIGN.md). They take turns with the first
	// backend and the first interval, and count as the peer job does.
	Clients map[string]string
	// Intervals are those of the checkpoints, each with turns of its own of the peer job; batches
	// has the first of them.
	Intervals []time.Duration
	// WorkingCopy is how many bytes of state the client keeps; 0 is its default.
	WorkingCopy int
	Profiles    TopicProfiles
}

// The peers of a topic.
const (
	jobPeer           = "job"
	batchesPeer       = "batches"
	loopPeer          = "loop"
	noCheckpointsPeer = "no-checkpoints"
	minutesPeer       = "minutes"
	hoursPeer         = "hours"
	chainedPeer       = "chained"
	exchangePeer      = "exchange"
	simplePeer        = "simple"
)

// exchangeParallelism is that of the peer exchange.
const exchangeParallelism = 2

// TopicPeers are who can count a topic: the job with its checkpoints, the same with a function
// that takes batches, the loop of the job on a map of Go without a node, and the job without
// checkpoints.
func TopicPeers() []string { return []string{jobPeer, batchesPeer, loopPeer, noCheckpointsPeer} }

// ExchangePeers put each record out with its count: in one chain, and behind an exchange with two
// subtasks.
func ExchangePeers() []string { return []string{chainedPeer, exchangePeer} }

// WindowPeers count in windows of event time, of which the topic has minuteRecords records a minute: of each minute, and of the hour
// before each full minute.
func WindowPeers() []string { return []string{minutesPeer, hoursPeer} }

// OptionalPeers take turns only where they are named: those of exchanges and of windows, and the job in the simple mode.
func OptionalPeers() []string {
	return slices.Concat(ExchangePeers(), WindowPeers(), []string{simplePeer})
}

// windowsOf returns the peer of windows that another system does the work of, by the end of its name; "" for none.
func windowsOf(other string) string {
	for _, peer := range WindowPeers() {
		if strings.HasSuffix(other, "-"+peer) {
			return peer
		}
	}
	return ""
}

// TopicReport is what counting topics by key takes.
type TopicReport struct {
	Versions    Versions            `json:"versions"`
	Machine     machine.Description `json:"machine"`
	Began       time.Time           `json:"began"`
	RecordBytes int                 `json:"record_bytes"`
	Records     int                 `json:"records"`
	Partitions  int                 `json:"partitions"`
	Codec       string              `json:"codec"`
	BatchBytes  int                 `json:"batch_bytes"`
	Nodes       int                 `json:"nodes"`
	// WorkingCopyBytes is 0 for the client's default.
	WorkingCopyBytes int        `json:"working_copy_bytes"`
	Rows             []TopicRow `json:"rows"`
	// Peers are the ratios of peers that put each record out.
	Peers []PeerRatio `json:"peer_ratios,omitempty"`
}

// PeerRatio is what a peer has a core-second by what another one has, of turns of the same round.
type PeerRatio struct {
	Keys  string `json:"keys"`
	Peer  string `json:"peer"`
	To    string `json:"to"`
	Ratio Spread `json:"ratio"`
}

// TopicRow is one peer with one topic.
type TopicRow struct {
	Keys string `json:"keys"`
	Peer string `json:"peer"`
	// Backend is empty for the loop.
	Backend string `json:"backend,omitempty"`
	// IntervalMs is 0 without checkpoints.
	IntervalMs float64 `json:"interval_ms"`
	// PerCoreSecond is by the processor time of operator and nodes together, PerOperatorSecond
	// by that of the operator alone, PerSecond by the clock.
	PerCoreSecond     Spread `json:"per_core_second"`
	PerOperatorSecond Spread `json:"per_operator_core_second"`
	PerSecond         Spread `json:"per_second"`
	// Ratio is of PerCoreSecond to that of the loop, of turns of the same round. It has no
	// rounds where the loop took no turns.
	Ratio Spread `json:"loop_ratio"`
	// IntervalRatio is of PerSecond to that of the same job with the longest interval, and
	// IntervalCoreRatio that of PerCoreSecond.
	IntervalRatio     Spread      `json:"interval_ratio"`
	IntervalCoreRatio Spread      `json:"interval_core_ratio"`
	EntriesPerSecond  Spread      `json:"log_entries_per_second"`
	Turns             []TopicTurn `json:"turns"`
}

// TopicTurn is what the measured part of one turn took.
type TopicTurn struct {
	Began time.Time `json:"began"`
	// Load is the load average of the last minute before the turn.
	Load        float64 `json:"load"`
	Records     float64 `json:"records"`
	Seconds     float64 `json:"seconds"`
	OperatorCPU float64 `json:"operator_cpu_seconds"`
	NodeCPU     float64 `json:"node_cpu_seconds"`
	// IdleCPU is what the nodes took beside the loop, without a job.
	IdleCPU     float64 `json:"idle_node_cpu_seconds"`
	LogEntries  uint64  `json:"log_entries"`
	Checkpoints uint64  `json:"checkpoints"`
	// Elections are those of leaders meanwhile.
	Elections uint64 `json:"elections"`
	// CheckpointBytes is what one of them wrote to its directory, on the average.
	CheckpointBytes float64 `json:"checkpoint_bytes"`
}

func (t TopicTurn) perCoreSecond() float64     { return t.Records / (t.OperatorCPU + t.NodeCPU) }
func (t TopicTurn) perOperatorSecond() float64 { return t.Records / t.OperatorCPU }
func (t TopicTurn) perSecond() float64         { return t.Records / t.Seconds }
func (t TopicTurn) entriesPerSecond() float64  { return float64(t.LogEntries) / t.Seconds }

func (r *TopicRow) of(f func(TopicTurn) float64) (out []float64) {
	for _, t := range r.Turns {
		out = append(out, f(t))
	}
	return out
}

// IdleNodes returns how many cores the nodes take without a job; 0 where the loop took no turns.
func (r *TopicReport) IdleNodes() float64 {
	cpu, seconds := 0.0, 0.0
	for _, row := range r.Rows {
		if row.Peer != loopPeer {
			continue
		}
		for _, t := range row.Turns {
			cpu, seconds = cpu+t.IdleCPU, seconds+t.Seconds
		}
	}
	if seconds == 0 {
		return 0
	}
	return cpu / seconds
}

// CountTopics measures how fast records of Kafka are counted by key.
func CountTopics(ctx context.Context, cfg Config, f TopicConfig) (r *TopicReport, err error) {
	r = &TopicReport{
		Versions: TheseVersions(), Machine: machine.Describe(), Began: time.Now(), RecordBytes: intakeBytes, Records: f.Records, Partitions: f.Partitions,
		Codec: f.Codec, BatchBytes: intakeBatch, Nodes: size, WorkingCopyBytes: f.WorkingCopy,
	}
	b, err := openBroker(f.Servers, int32(f.Partitions), kgo.ProducerBatchCompression(intakeCodecs[f.Codec]()), kgo.ProducerBatchMaxBytes(intakeBatch),
		kgo.RecordDeliveryTimeout(recordAge+brokerPatience)) // the client counts it from the timestamp on
	if err != nil {
		return nil, err
	}
	defer b.close()
	c, err := openPatient(ctx, cfg, f.Profiles.nodeFlags()...)
	if err != nil {
		return nil, err
	}
	defer closing(c, &err)
	for _, keys := range f.Keys {
		m := &topicMeasure{c: c, f: f, broker: b, keys: keys}
		rows, err := m.run(ctx)
		if err != nil {
			return nil, fmt.Errorf("keys %s: %w", keys, err)
		}
		r.Rows = append(r.Rows, rows...)
		r.Peers = append(r.Peers, m.ratios(rows)...)
	}
	return r, nil
}

// topicMeasure is the measurement of one topic.
type topicMeasure struct {
	c      *cluster
	f      TopicConfig
	broker *broker
	keys   KeySpread
	topic  string
	want   []int64 // by key: its records
	// minutes has how many of them are in each minute, by key.
	minutes [][]int32
}

// run lets the peers take turns, in the other order each round.
func (m *topicMeasure) run(ctx context.Context) ([]TopicRow, error) {
	defer m.removeInput()
	if err := m.makeInput(ctx); err != nil {
		return nil, err
	}
	rows := m.rows()
	for round := range m.f.Rounds {
		for i := range rows {
			if round%2 == 1 {
				i = len(rows) - 1 - i
			}
			row := &rows[i]
			m.c.cfg.Note(fmt.Sprintf("keys %s, round %d of %d, %s %s", m.keys, round+1, m.f.Rounds, row.Peer, row.Backend))
			t, err := m.turn(ctx, row, m.f.Profiles.of(i, round))
			if err != nil {
				return nil, fmt.Errorf("%s %s: %w", row.Peer, row.Backend, err)
			}
			row.Turns = append(row.Turns, t)
		}
	}
	loop := slices.IndexFunc(rows, func(r TopicRow) bool { return r.Peer == loopPeer })
	for i := range rows {
		r := &rows[i]
		r.PerCoreSecond, r.PerOperatorSecond = spreadOf(r.of(TopicTurn.perCoreSecond)), spreadOf(r.of(TopicTurn.perOperatorSecond))
		r.PerSecond, r.EntriesPerSecond = spreadOf(r.of(TopicTurn.perSecond)), spreadOf(r.of(TopicTurn.entriesPerSecond))
		if loop >= 0 {
			r.Ratio = spreadOf(each(r.of(TopicTurn.perCoreSecond), rows[loop].of(TopicTurn.perCoreSecond), ratio))
		}
		if longest := longestInterval(rows, r); longest != r {
			r.IntervalRatio = spreadOf(each(r.of(TopicTurn.perSecond), longest.of(TopicTurn.perSecond), ratio))
			r.IntervalCoreRatio = spreadOf(each(r.of(TopicTurn.perCoreSecond), longest.of(TopicTurn.perCoreSecond), ratio))
		}
	}
	return rows, nil
}

// longestInterval returns the row of the same job that has the fewest checkpoints.
func longestInterval(rows []TopicRow, r *TopicRow) *TopicRow {
	for i := range rows {
		if x := &rows[i]; x.Peer == r.Peer && x.Backend == r.Backend && x.IntervalMs > r.IntervalMs {
			r = x
		}
	}
	return r
}

// compared are the peers that emit each record with each other, those of windows and the simple mode with the plain job, and the first two
// with other systems.
func (m *topicMeasure) compared(peer, to string) bool {
	if m.f.Clients[peer] != "" {
		return m.comparedClients(peer, to)
	}
	if slices.Contains(WindowPeers(), peer) || peer == simplePeer {
		return to == jobPeer || windowsOf(to) == peer
	}
	return slices.Contains(ExchangePeers(), peer) && peer != to && (to == chainedPeer || m.f.Others[to] != "" && windowsOf(to) == "")
}

// ratios are those of the peers that are compared.
func (m *topicMeasure) ratios(rows []TopicRow) (out []PeerRatio) {
	for i := range rows {
		for j := range rows {
			a, b := &rows[i], &rows[j]
			if !m.compared(a.Peer, b.Peer) {
				continue
			}
			of := each(a.of(TopicTurn.perCoreSecond), b.of(TopicTurn.perCoreSecond), ratio)
			out = append(out, PeerRatio{Keys: a.Keys, Peer: a.Peer, To: b.Peer, Ratio: spreadOf(of)})
		}
	}
	return out
}

// rows returns the peers in the order of the configuration.
func (m *topicMeasure) rows() (rows []TopicRow) {
	for _, p := range m.f.Peers {
		backends, intervals := m.f.Backends, m.f.Intervals
		switch p {
		case loopPeer:
			backends, intervals = []string{""}, []time.Duration{0}
		case batchesPeer, chainedPeer, exchangePeer, minutesPeer, hoursPeer, simplePeer:
			backends, intervals = backends[:1], intervals[:1]
		case noCheckpointsPeer:
			backends, intervals = backends[:1], []time.Duration{0}
		}
		for _, b := range backends {
			for _, d := range intervals {
				rows = append(rows, TopicRow{Keys: m.keys.String(), Peer: p, Backend: b, IntervalMs: milliseconds(d)})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.f.Clients)) {
		rows = append(rows, TopicRow{Keys: m.keys.String(), Peer: name, Backend: m.f.Backends[0], IntervalMs: milliseconds(m.f.Intervals[0])})
	}
	for _, name := range slices.Sorted(maps.Keys(m.f.Others)) {
		rows = append(rows, TopicRow{Keys: m.keys.String(), Peer: name, IntervalMs: milliseconds(m.f.Intervals[0])})
	}
	return rows
}
