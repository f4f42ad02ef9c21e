package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
)

// PublishConfig says what to put out, and where to.
type PublishConfig struct {
	// Servers are brokers of Kafka. Topics are made there, and removed again.
	Servers []string
	// Operator is the command line of the process that hands on each record of a topic.
	Operator []string
	// Interval is that of the checkpoints.
	Interval time.Duration
	// Records of a turn, and how many turns each guarantee has.
	Records, Rounds int
	Partitions      int
	// Of the measurement of the time until output is seen: records a second, and for how
	// long; 0 leaves it out.
	Rate     int
	Duration time.Duration
	// Exchanges are how often records move to other subtasks on their way, in a measurement of its own; 0 leaves it out.
	Exchanges int
}

// PublishReport is what output with the guarantee exactly-once takes beside the guarantee
// none, which a producer in the operator writes.
type PublishReport struct {
	Machine     machine.Description `json:"machine"`
	RecordBytes int                 `json:"record_bytes"`
	Records     int                 `json:"records"`
	Partitions  int                 `json:"partitions"`
	IntervalMs  float64             `json:"interval_ms"`
	Rows        []PublishRow        `json:"rows"`
	// Ratio is of exactly-once to none, of pairs of turns that followed each other, and
	// CoreRatio that of the records a core-second.
	Ratio     Spread           `json:"ratio"`
	CoreRatio Spread           `json:"core_ratio"`
	Latency   []PublishLatency `json:"latency,omitempty"`
}

// PublishRow is one guarantee.
type PublishRow struct {
	Guarantee string `json:"guarantee"`
	// PerSecond is from the first record in the operator to the last one that a reader of
	// committed records sees: the wait for the last checkpoint is in it.
	PerSecond Spread `json:"per_second"`
	// PerCoreSecond is by the processor time of operator and nodes together.
	PerCoreSecond Spread `json:"per_core_second"`
	OperatorCPU   Spread `json:"operator_cpu_seconds_per_million"`
	NodeCPU       Spread `json:"node_cpu_seconds_per_million"`

	turns []publishTurn
}

// PublishLatency is the time from the timestamp of a record in the input to when a reader
// of committed records has it.
type PublishLatency struct {
	Guarantee string       `json:"guarantee"`
	Exchanges int          `json:"exchanges,omitempty"`
	Rate      int          `json:"records_per_second"`
	Seen      Distribution `json:"seen"`
}

// The guarantees: the first two take turns, and the times of all are measured.
const exactlyOnce, none, atLeastOnce = "exactly-once", "none", "at-least-once"

// Publish measures output into Kafka.
func Publish(ctx context.Context, cfg Config, f PublishConfig) (r *PublishReport, err error) {
	r = &PublishReport{
		Machine: machine.Describe(), RecordBytes: outputBytes, Records: f.Records, Partitions: f.Partitions,
		IntervalMs: float64(f.Interval) / float64(time.Millisecond),
	}
	broker, err := openBroker(f.Servers, int32(f.Partitions))
	if err != nil {
		return nil, err
	}
	defer broker.close()
	c, err := openPatient(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer closing(c, &err)
	m := &publishMeasure{c: c, f: f, broker: broker}
	cfg.Note("writing the input")
	if m.input, err = broker.topic(ctx, "input"); err != nil {
		return nil, err
	}
	defer broker.remove(m.input)
	if err := broker.fill(ctx, m.input, f.Records); err != nil {
		return nil, err
	}
	if err := m.takeTurns(ctx, r); err != nil {
		return nil, err
	}
	jobs := []PublishLatency{{Guarantee: exactlyOnce}, {Guarantee: none}, {Guarantee: atLeastOnce}}
	if f.Exchanges > 0 {
		jobs = append(jobs, PublishLatency{Guarantee: atLeastOnce, Exchanges: f.Exchanges})
	}
	for _, l := range jobs {
		if f.Duration == 0 {
			break
		}
		cfg.Note("the time until output is seen, " + l.Guarantee)
		seen, err := m.latency(ctx, l.Guarantee, l.Exchanges)
		if err != nil {
			return nil, fmt.Errorf("the time until output is seen, %s, %d exchanges: %w", l.Guarantee, l.Exchanges, err)
		}
		l.Rate, l.Seen = f.Rate, distribution(seen)
		r.Latency = append(r.Latency, l)
	}
	return r, nil
}

// publishMeasure is one measurement that is under way.
type publishMeasure struct {
	c      *cluster
	f      PublishConfig
	broker *broker
	input  string
}

// takeTurns lets both guarantees have their turns, now the one and now the other first.
// Those of the first round are not counted.
func (m *publishMeasure) takeTurns(ctx context.Context, r *PublishReport) error {
	rows := map[string]*PublishRow{exactlyOnce: {Guarantee: exactlyOnce}, none: {Guarantee: none}}
	order := []string{exactlyOnce, none}
	for i := range m.f.Rounds + 1 {
		for _, g := range order {
			m.c.cfg.Note(fmt.Sprintf("round %d of %d, %s", i, m.f.Rounds, g))
			t, err := m.turn(ctx, g)
			if err != nil {
				return fmt.Errorf("%s: %w", g, err)
			}
			if i > 0 {
				rows[g].turns = append(rows[g].turns, t)
			}
		}
		slices.Reverse(order)
	}
	once, plain := rows[exactlyOnce], rows[none]
	for _, row := range []*PublishRow{once, plain} {
		row.PerSecond, row.PerCoreSecond = spreadOf(row.of(publishTurn.perSecond)), spreadOf(row.of(publishTurn.perCoreSecond))
		row.OperatorCPU = spreadOf(row.of(func(t publishTurn) float64 { return t.operator / t.records * 1e6 }))
		row.NodeCPU = spreadOf(row.of(func(t publishTurn) float64 { return t.nodes / t.records * 1e6 }))
		r.Rows = append(r.Rows, *row)
	}
	r.Ratio = spreadOf(each(once.of(publishTurn.perSecond), plain.of(publishTurn.perSecond), ratio))
	r.CoreRatio = spreadOf(each(once.of(publishTurn.perCoreSecond), plain.of(publishTurn.perCoreSecond), ratio))
	return nil
}

func (r *PublishRow) of(f func(publishTurn) float64) (out []float64) {
	for _, t := range r.turns {
		out = append(out, f(t))
	}
	return out
}

// publishTurn is what one turn took: seconds by the clock, and of processors.
type publishTurn struct{ records, seconds, operator, nodes float64 }

func (t publishTurn) perSecond() float64     { return t.records / t.seconds }
func (t publishTurn) perCoreSecond() float64 { return t.records / (t.operator + t.nodes) }

// turn lets a new job hand on the whole input, and compares what readers see.
func (m *publishMeasure) turn(ctx context.Context, guarantee string) (t publishTurn, err error) {
	p, err := m.start(ctx, m.input, guarantee, 0)
	if err != nil {
		return t, err
	}
	defer p.close()
	seen := newTally(m.f.Records)
	if err := p.op.awaitFirst(); err != nil {
		return t, err
	}
	began := time.Now()
	operator, nodes, err := p.cpu(ctx)
	if err != nil {
		return t, err
	}
	if err := p.reader.until(ctx, m.f.Records, seen.add); err != nil {
		return t, err
	}
	t.records, t.seconds = float64(m.f.Records), time.Since(began).Seconds()
	operatorNow, nodesNow, err := p.cpu(ctx)
	if err != nil {
		return t, err
	}
	t.operator, t.nodes = (operatorNow - operator).Seconds(), (nodesNow - nodes).Seconds()
	p.end()
	return t, p.reader.rest(ctx, seen.add)
}

// tally knows which records were seen.
type tally struct{ seen []bool }

func newTally(n int) *tally { return &tally{make([]bool, n)} }

func (t *tally) add(n int, _ time.Time) error {
	switch {
	case n >= len(t.seen):
		return fmt.Errorf("the output is wrong: record %d was never written", n)
	case t.seen[n]:
		return fmt.Errorf("the output is wrong: record %d appears twice", n)
	}
	t.seen[n] = true
	return nil
}

// publishing is a job that hands on records, and who reads them.
type publishing struct {
	m      *publishMeasure
	op     *counter
	output string
	reader *outputReader
}

func (m *publishMeasure) start(ctx context.Context, input, guarantee string, exchanges int) (p *publishing, err error) {
	p = &publishing{m: m}
	if p.output, err = m.broker.topic(ctx, "output"); err != nil {
		return nil, err
	}
	if p.reader, err = m.broker.read(p.output); err == nil {
		p.op, err = m.c.startOperator(ctx, jobName(), m.f.Operator, "--bootstrap-servers", m.broker.servers(), "--input", input,
			"--output", p.output, "--guarantee", guarantee, "--exchanges", strconv.Itoa(exchanges), "--interval", m.f.Interval.String(), "--directory", "file://"+m.c.room())
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// awaitFirst waits until the operator has said something.
func (op *counter) awaitFirst() error {
	if !op.lines.Scan() {
		return errors.Join(errors.New("the operator of the measurement ended early"), op.lines.Err())
	}
	return nil
}

// cpu returns the processor time of the operator and of the nodes.
func (p *publishing) cpu(ctx context.Context) (operator, nodes time.Duration, err error) {
	if operator, err = cpuOf(p.op.cmd.Process.Pid); err != nil {
		return 0, 0, err
	}
	leader, others, err := p.m.c.nodes(ctx)
	for _, n := range append(others, leader) {
		if err != nil || n.pid == 0 {
			continue
		}
		var d time.Duration
		d, err = cpuOf(n.pid)
		nodes += d
	}
	return operator, nodes, err
}

// end ends the operator and its job.
func (p *publishing) end() {
	if p.op != nil {
		p.op.end()
		p.m.c.cancelJob(p.op.job)
		p.op = nil
	}
}

func (p *publishing) close() {
	p.end()
	if p.reader != nil {
		p.reader.client.Close()
	}
	p.m.broker.remove(p.output)
}
