package stream

import (
	"cmp"
	"maps"
	"slices"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/exchange"
)

// flowEvery is the shortest time over which rates are taken. Clients tell how far they are with each heartbeat, every 3 seconds.
const flowEvery = time.Second

// flow is what goes through the attempt that a stream holds. session.mu guards it.
type flow struct {
	// last is where the rates end, and the next ones begin.
	last flowTotals
	// fresh are rates that the leader was not told.
	fresh *holdfastv1.SubtaskFlow
	// hottest is the share in percent that the most frequent key had lately.
	hottest uint32
}

// flowTotals are what an attempt has done until a moment.
type flowTotals struct {
	at      time.Time // zero: nothing is known yet
	records uint64    // processed
	edges   exchange.Counters
	times   *holdfastv1.TaskTimes // nil: the client does not measure them
}

// measure takes the rates since the last time. The caller holds mu.
func (x *session) measure(p *holdfastv1.SourceProgress) {
	h, t := &x.hold.flow, flowTotals{at: time.Now(), records: p.Records, times: p.Times}
	if t.at.Sub(h.last.at) < flowEvery {
		return
	}
	x.onProbed(p)
	if x.hold.edges != nil {
		t.edges = x.hold.edges.port.Counters()
	}
	if !h.last.at.IsZero() {
		h.fresh, h.hottest = x.hold.edges.with(h.last.rates(t)), 0
		x.hold.time.describe(h.fresh)
		h.fresh.Totals, h.fresh.Functions = x.totals(slices.Concat(p.Totals, x.metricsNotice())), x.hold.probed.functions
		if hot := h.fresh.HotKeys; len(hot) > 0 {
			h.hottest = hot[0].Percent
		}
	}
	h.last = t
}

// rates returns what was done from t to a later moment. What a client takes back counts as nothing.
func (t flowTotals) rates(to flowTotals) *holdfastv1.SubtaskFlow {
	seconds := to.at.Sub(t.at).Seconds()
	rate := func(from, to uint64) *float64 { return new(float64(max(from, to)-from) / seconds) }
	f := &holdfastv1.SubtaskFlow{
		RecordsInPerSecond: *rate(t.records, to.records), BytesInPerSecond: rate(t.edges.BytesIn, to.edges.BytesIn),
		RecordsOutPerSecond: rate(t.edges.RecordsOut, to.edges.RecordsOut), BytesOutPerSecond: rate(t.edges.BytesOut, to.edges.BytesOut),
	}
	if t.times == nil || to.times == nil {
		return f
	}
	spent := func(of func(*holdfastv1.TaskTimes) uint64) uint64 {
		return max(of(t.times), of(to.times)) - of(t.times)
	}
	idle, waited := spent((*holdfastv1.TaskTimes).GetIdleMs), spent((*holdfastv1.TaskTimes).GetBackpressuredMs)
	all := spent((*holdfastv1.TaskTimes).GetBusyMs) + idle + waited
	if all == 0 {
		return f
	}
	idle, waited = idle*1000/all, waited*1000/all
	f.IdleMsPerSecond, f.BackpressuredMsPerSecond, f.BusyMsPerSecond = new(uint32(idle)), new(uint32(waited)), new(uint32(1000-idle-waited))
	return f
}

// with leaves out what the chain does not have, and adds how full its queue is.
func (e *heldEdges) with(f *holdfastv1.SubtaskFlow) *holdfastv1.SubtaskFlow {
	if e == nil || !e.outputs {
		f.RecordsOutPerSecond, f.BytesOutPerSecond = nil, nil
	}
	if e == nil || !e.inputs {
		f.BytesInPerSecond = nil
		return f
	}
	f.QueuePercent, f.HotKeys = new(uint32(100*e.port.QueueFill())), e.port.HotKeys()
	return f
}

// takeFlow returns what the leader is to be told of it, once; nil for nothing. The caller holds mu.
func (x *session) takeFlow() *internalv1.StreamFlow {
	f := x.hold.flow.fresh
	if f == nil {
		return nil
	}
	x.hold.flow.fresh = nil
	return &internalv1.StreamFlow{SubtaskId: x.hold.subtask, FencingToken: x.hold.token, Flow: f}
}

// SubtaskFlow holds the counters of the newest attempt of a subtask on this host.
type SubtaskFlow struct {
	JobID, Operator string
	Index           uint32
	// Records were processed.
	Records uint64
	Times   *holdfastv1.TaskTimes // nil: unknown
	// Inputs and Outputs tell that records come from other subtasks, and go there.
	Inputs, Outputs bool
	Edges           exchange.Counters
	QueueFill       float64
	// HottestKey is the share of records that the most frequent key had lately, from 0 to 1.
	HottestKey float64
	// WatermarkMs is how far event time has come; nil: not yet anywhere, or the job has none. LateRecords came too late.
	WatermarkMs *int64
	LateRecords uint64
	// Functions and Metrics are those of user code, and must not be changed.
	Functions        []*holdfastv1.FunctionTime
	Metrics          []*holdfastv1.Metric
	MetricsTruncated bool

	token uint64
}

// Flows lists, once each, the subtasks on this host whose clients have reported progress.
func (h *Sessions) Flows() []SubtaskFlow {
	h.mu.Lock()
	all := slices.Collect(maps.Values(h.byID))
	h.mu.Unlock()
	found := map[uint64]SubtaskFlow{}
	for _, s := range all {
		s.mu.Lock()
		hold := &s.hold
		if last := hold.flow.last; !last.at.IsZero() && hold.token >= found[hold.subtask].token {
			f := SubtaskFlow{JobID: s.jobID, Operator: hold.source.operator, Index: hold.index, Records: hold.source.records, Times: last.times, token: hold.token}
			f.WatermarkMs, f.LateRecords = hold.time.watermarkMs(), hold.source.late
			f.Functions, f.Metrics, f.MetricsTruncated = hold.probed.functions, hold.probed.metrics, hold.probed.truncated
			if e := hold.edges; e != nil {
				f.Inputs, f.Outputs, f.Edges, f.QueueFill = e.inputs, e.outputs, e.port.Counters(), e.port.QueueFill()
				f.HottestKey = float64(hold.flow.hottest) / 100
			}
			found[hold.subtask] = f
		}
		s.mu.Unlock()
	}
	return slices.SortedFunc(maps.Values(found), func(a, b SubtaskFlow) int {
		return cmp.Or(cmp.Compare(a.JobID, b.JobID), cmp.Compare(a.Operator, b.Operator), cmp.Compare(a.Index, b.Index))
	})
}
