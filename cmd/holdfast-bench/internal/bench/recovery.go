package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"sort"
	"strconv"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/machine"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// RecoveryConfig says what to count while processes are killed.
type RecoveryConfig struct {
	// Servers are brokers of Kafka. A topic is made there, and removed again.
	Servers []string
	// Operator is the command line of the processes that count.
	Operator []string
	// Keys are in the state before the first kill.
	Keys int
	// Rate is how many records are written a second meanwhile.
	Rate int
	// Kills of the operator, and as many of a leader.
	Kills int
	// Parallelism above 1 lets records move between so many subtasks that read and as many that count.
	Parallelism int
	// Interval is that of the checkpoints.
	Interval time.Duration
}

// RecoveryReport is what a job sees of the death of its operator and of leaders.
type RecoveryReport struct {
	Versions   Versions            `json:"versions"`
	Machine    machine.Description `json:"machine"`
	Keys       int                 `json:"keys"`
	Rate       int                 `json:"records_per_second"`
	Nodes      int                 `json:"nodes"`
	IntervalMs float64             `json:"interval_ms"`
	// Parallelism is that of RecoveryConfig.
	Parallelism int `json:"parallelism"`
	// FirstRecord is the time from SIGKILL to the operator to the first record that the next
	// process has processed, in milliseconds.
	FirstRecord Spread `json:"operator_killed_first_record_ms"`
	// Ratio is of the records in the second after SIGKILL to a leader to those of the seconds
	// before. Pause is the longest time without a record in that second, in milliseconds, for
	// what is made up for within it does not show in the ratio.
	Ratio Spread `json:"leader_killed_ratio"`
	Pause Spread `json:"leader_killed_pause_ms"`
	// Counted are the records whose counts were compared.
	Counted int `json:"counted_records"`
}

// recoveryPartitions are those of the topic, and progressEvery is how often the operator tells
// how far it is.
const recoveryPartitions, progressEvery = 4, 10 * time.Millisecond

// steadyTime is how long nobody is killed before a leader is: the seconds that its second is
// compared with.
const steadyTime = 3 * time.Second

// Recovery kills the operator of a job, and then leaders, under an even load.
func Recovery(ctx context.Context, cfg Config, f RecoveryConfig) (r *RecoveryReport, err error) {
	r = &RecoveryReport{Versions: TheseVersions(), Machine: machine.Describe(), Keys: f.Keys, Rate: f.Rate, Nodes: size, Parallelism: f.Parallelism,
		IntervalMs: float64(f.Interval) / float64(time.Millisecond)}
	b, err := openBroker(f.Servers, recoveryPartitions)
	if err != nil {
		return nil, err
	}
	defer b.close()
	c, err := openPatient(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer closing(c, &err)
	m := &recovery{c: c, f: f, job: jobName(), input: &topicMeasure{c: c, broker: b, want: make([]int64, f.Keys)}}
	if m.input.topic, err = b.topic(ctx, "recovery"); err != nil {
		return nil, err
	}
	defer m.input.removeInput()
	return r, m.run(ctx, r)
}

// recovery is a job that is fed, and whose processes are killed.
type recovery struct {
	c     *cluster
	f     RecoveryConfig
	job   string
	input *topicMeasure // knows what was written, and compares the counts with it
	// host is the node that the operator is connected to, which has the state.
	host    node
	op      *counter
	process string
}

func (m *recovery) run(ctx context.Context, r *RecoveryReport) error {
	in := m.input
	m.c.cfg.Note("writing every key once")
	if err := in.broker.fillWith(ctx, in.topic, m.f.Keys, m.value(func() int { return in.f.Records })); err != nil {
		return err
	}
	feeding, stop := context.WithCancel(ctx)
	defer stop()
	fed := make(chan error, 1)
	bug.Go(func() {
		fed <- in.broker.feed(feeding, in.topic, math.MaxInt, m.f.Rate, m.value(KeySpread{Keys: m.f.Keys}.draw()))
	})
	_, others, err := m.c.nodes(ctx)
	if err != nil {
		return err
	}
	m.host = others[0]
	if err := m.start(ctx); err != nil {
		return err
	}
	defer m.c.cancelJob(m.job)
	defer func() { m.op.end() }() // first, or it would say that its job has ended
	for counted := 0.0; counted < float64(m.f.Keys); {
		line, err := m.op.line()
		if err != nil {
			return err
		}
		counted = line.Records
	}
	if err := m.killAll(ctx, r); err != nil {
		return err
	}
	stop()
	if err := <-fed; err != nil {
		return err
	}
	r.Counted = in.f.Records
	return in.check(ctx, m.job, true)
}

// value makes the values of records, and counts them.
func (m *recovery) value(next func() int) func([]byte, int, time.Time) []byte {
	return func(to []byte, n int, _ time.Time) []byte {
		k := next()
		m.input.want[k]++
		m.input.f.Records++
		return fmt.Appendf(to, "%s-%07d", topicKey(k), n%10_000_000)
	}
}

// start starts an operator process as `holdfast run` does.
func (m *recovery) start(ctx context.Context) (err error) {
	m.process = rand.Text()
	m.c.operatorEnv = []string{"HOLDFAST_ADDRESS=" + m.host.address, "HOLDFAST_PROCESS_ID=" + m.process}
	count := jobPeer
	if m.f.Parallelism > 1 {
		count = pairsCount
	}
	m.op, err = m.c.startOperator(ctx, m.job, m.f.Operator, "--count", count, "--parallelism", strconv.Itoa(m.f.Parallelism), "--bootstrap-servers", m.input.broker.servers(), "--input", m.input.topic,
		"--interval", m.f.Interval.String(), "--directory", "file://"+m.c.room(), "--progress", progressEvery.String())
	return err
}

func (m *recovery) killAll(ctx context.Context, r *RecoveryReport) error {
	var first, ratios, pauses []float64
	for n := range m.f.Kills {
		m.c.cfg.Note(fmt.Sprintf("killing the operator, %d of %d", n+1, m.f.Kills))
		// At another time after a checkpoint each time.
		if _, err := m.follow(time.Now().Add(2*m.f.Interval + m.f.Interval*time.Duration(n)/time.Duration(m.f.Kills))); err != nil {
			return err
		}
		ms, err := m.killOperator(ctx)
		if err != nil {
			return fmt.Errorf("kill operator %d: %w", n+1, err)
		}
		first = append(first, ms)
	}
	for n := range m.f.Kills {
		m.c.cfg.Note(fmt.Sprintf("killing leader %d of %d", n+1, m.f.Kills))
		ratio, pause, err := m.killLeader(ctx)
		if err != nil {
			return fmt.Errorf("kill leader %d: %w", n+1, err)
		}
		ratios, pauses = append(ratios, ratio), append(pauses, pause)
	}
	r.FirstRecord, r.Ratio, r.Pause = spreadOf(first), spreadOf(ratios), spreadOf(pauses)
	return nil
}

// killOperator returns the milliseconds until the next process has processed a record.
func (m *recovery) killOperator(ctx context.Context) (float64, error) {
	killed, process := time.Now(), m.process
	m.op.end()
	if err := m.start(ctx); err != nil {
		return 0, err
	}
	if err := jobs.ReportExit(ctx, m.c.calls, process); err != nil {
		return 0, err
	}
	line, err := m.op.line()
	return milliseconds(line.at().Sub(killed)), err
}

// killLeader kills a leader that does not have the state, and starts it again.
func (m *recovery) killLeader(ctx context.Context) (ratio, pause float64, err error) {
	leader, err := m.leaderElsewhere(ctx)
	if err != nil {
		return 0, 0, err
	}
	before, err := m.follow(time.Now().Add(m.f.Interval + steadyTime))
	if err != nil {
		return 0, 0, err
	}
	killed := time.Now()
	if _, err := m.c.local.Kill(leader.name); err != nil {
		return 0, 0, err
	}
	after, err := m.follow(killed.Add(time.Second))
	if err != nil {
		return 0, 0, err
	}
	ratio, pause = afterKill(append(before, after...), killed)
	if _, err := m.c.local.Start(m.c.cfg.Binary, leader.name); err != nil {
		return 0, 0, err
	}
	return ratio, pause, m.c.local.WaitServing(ctx, startLimit, leader.name)
}

// leaderElsewhere hands leadership on while the host of the state has it.
func (m *recovery) leaderElsewhere(ctx context.Context) (node, error) {
	for {
		leader, others, err := m.c.nodes(ctx)
		if err != nil || leader.address != m.host.address {
			return leader, err
		}
		err = m.c.calls.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) error {
			_, err := holdfastv1.NewClusterServiceClient(conn).TransferLeadership(ctx, &holdfastv1.TransferLeadershipRequest{Node: others[0].name})
			return err
		})
		if err != nil {
			return leader, err
		}
	}
}

// follow reads how far the operator is until a time.
func (m *recovery) follow(until time.Time) (lines []counterLine, err error) {
	for len(lines) == 0 || lines[len(lines)-1].at().Before(until) {
		line, err := m.op.line()
		if err != nil {
			return nil, errors.Join(errors.New("the job stands still"), err)
		}
		lines = append(lines, line)
	}
	return lines, nil
}

// afterKill compares the second after a kill with the steady ones before it, and finds the longest
// time without a record that ended in it, in milliseconds.
func afterKill(lines []counterLine, killed time.Time) (ratio, pause float64) {
	records := func(at time.Time) float64 {
		i := sort.Search(len(lines), func(i int) bool { return !lines[i].at().Before(at) })
		if i == 0 {
			return lines[0].Records
		}
		a, b := lines[i-1], lines[i]
		return a.Records + (b.Records-a.Records)*float64(at.Sub(a.at()))/float64(b.at().Sub(a.at()))
	}
	for i := 1; i < len(lines); i++ {
		if lines[i].at().After(killed) {
			pause = max(pause, milliseconds(lines[i].at().Sub(lines[i-1].at())))
		}
	}
	rate := (records(killed) - records(killed.Add(-steadyTime))) / steadyTime.Seconds()
	return (records(killed.Add(time.Second)) - records(killed)) / rate, pause
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
