package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/machine"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// turn lets a new process of one peer count the topic, and compares what it counted.
func (m *topicMeasure) turn(ctx context.Context, row *TopicRow, files TopicProfiles) (t TopicTurn, err error) {
	t.Began, t.Load = time.Now(), machine.Describe().Load
	leader, others, err := m.c.nodes(ctx)
	if err != nil {
		return t, err
	}
	if m.f.Clients[row.Peer] != "" {
		err := m.clientTurn(ctx, row, files, append(others, leader), &t)
		return t, err
	}
	m.c.operatorEnv = nil
	if slices.Contains(ExchangePeers(), row.Peer) { // records stay on one node
		m.c.operatorEnv = []string{"HOLDFAST_ADDRESS=" + others[0].address}
	}
	op, err := m.start(ctx, row, files)
	if err != nil {
		return t, err
	}
	defer op.end()
	nodes := append(others, leader)
	if row.Peer == loopPeer || m.f.Others[row.Peer] != "" {
		if err := m.measure(ctx, op, nodes, "", "", &t); err != nil {
			return t, err
		}
		t.IdleCPU, t.NodeCPU = t.NodeCPU, 0
		if peer := windowsOf(row.Peer); peer != "" {
			return t, m.checkWindows(op, peer)
		}
		return t, m.checkLoop(op, row.Peer == loopPeer)
	}
	defer m.c.cancelJob(op.job)
	defer op.end() // first, or it would say that its job has ended
	if err := m.measure(ctx, op, nodes, op.job, files.Node, &t); err != nil {
		return t, err
	}
	if slices.Contains(WindowPeers(), row.Peer) {
		return t, m.checkWindows(op, row.Peer)
	}
	now, _, err := m.c.nodes(ctx)
	if err != nil {
		return t, err
	}
	t.Elections = now.term - leader.term
	return t, m.check(ctx, op.job, row.Peer != noCheckpointsPeer)
}

// pairsCount is the job that puts each record out, as the operator calls it.
const pairsCount = "pairs"

func (m *topicMeasure) start(ctx context.Context, row *TopicRow, files TopicProfiles) (*counter, error) {
	count, parallelism, command := row.Peer, 1, m.f.Operator
	switch count {
	case noCheckpointsPeer:
		count = jobPeer
	case chainedPeer:
		count = pairsCount
	case exchangePeer:
		count, parallelism = pairsCount, exchangeParallelism
	}
	if other := m.f.Others[row.Peer]; other != "" {
		command = strings.Fields(other)
	}
	return m.c.startOperator(ctx, jobName(), command, "--count", count, "--parallelism", strconv.Itoa(parallelism), "--bootstrap-servers", m.broker.servers(), "--input", m.topic,
		"--records", strconv.Itoa(m.f.Records), "--warm-up", strconv.Itoa(m.f.Records/2), "--backend", row.Backend, "--interval", fmt.Sprintf("%fms", row.IntervalMs),
		"--directory", "file://"+m.c.room(), "--working-copy", strconv.Itoa(m.f.WorkingCopy), "--cpu-profile", files.CPU, "--memory-profile", files.Memory)
}

// measure reads the clocks when the operator says that the warm-up is over, and when it has
// counted everything. Without a job the nodes stand idle beside it.
func (m *topicMeasure) measure(ctx context.Context, op *counter, nodes []node, job, profile string, t *TopicTurn) error {
	warm, err := op.line()
	if err != nil {
		return err
	}
	began := time.Now()
	before, err := m.c.readNodes(ctx, nodes, job)
	if err != nil {
		return err
	}
	var profiles []chan nodeProfile
	if profile != "" {
		// As long as the warm-up, which has as many records.
		profiles = profileNodes(ctx, nodes, time.Duration(warm.Seconds*float64(time.Second)))
	}
	done, err := op.line()
	if err != nil {
		return err
	}
	after, err := m.c.readNodes(ctx, nodes, job)
	if err != nil {
		return err
	}
	if done.CPUSeconds <= 0 || done.Seconds <= 0 {
		return errors.New("it took no time that can be measured; give it more records")
	}
	took := each(after.cpu, before.cpu, func(a, b float64) float64 { return a - b })
	t.Records, t.Seconds, t.OperatorCPU, t.NodeCPU = done.Records, done.Seconds, done.CPUSeconds, sumOf(took)
	t.LogEntries, t.Checkpoints = after.entries-before.entries, after.checkpoints-before.checkpoints
	if _, err := op.line(); err != nil { // its profiles are written
		return err
	}
	if profiles != nil {
		if err := (<-profiles[slices.Index(took, slices.Max(took))]).keep(profile); err != nil {
			return err
		}
	}
	if job == "" {
		return nil
	}
	t.CheckpointBytes, err = m.c.checkpointBytes(ctx, job, began)
	return err
}

// nodesReading is how far the nodes are: the processor time that each has taken, in seconds, and
// the progress of a job.
type nodesReading struct {
	cpu []float64
	progress
}

// readNodes reads the clocks first, and of "" as a job nothing else.
func (c *cluster) readNodes(ctx context.Context, nodes []node, job string) (r nodesReading, err error) {
	for _, n := range nodes {
		d, err := cpuOf(n.pid)
		if err != nil {
			return r, err
		}
		r.cpu = append(r.cpu, d.Seconds())
	}
	if job != "" {
		r.progress, err = c.sofar(ctx, nodes[0], job)
	}
	return r, err
}

// checkpointBytes returns what a checkpoint of a job wrote to its directory since a time, on the
// average of those that are still listed; 0 if none is.
func (c *cluster) checkpointBytes(ctx context.Context, job string, since time.Time) (float64, error) {
	list, err := c.checkpoints(ctx, job)
	sum, n := uint64(0), 0
	for _, k := range list.GetCheckpoints() {
		if k.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED || k.TriggeredMs < since.UnixMilli() {
			continue
		}
		n++
		for _, a := range k.Acks {
			sum += a.UploadedBytes
		}
	}
	return float64(sum) / float64(max(n, 1)), err
}

// check compares the count of every key with what was written, once a checkpoint that it takes
// completed behind the last record, or without checkpoints once everything is flushed.
func (m *topicMeasure) check(ctx context.Context, job string, checkpoints bool) error {
	m.c.cfg.Note("comparing every count")
	if !checkpoints {
		return until(ctx, m.c.patience(), func() error { return m.compare(ctx, job) })
	}
	err := until(ctx, m.c.patience(), func() error {
		if _, err := jobs.TakeCheckpoint(ctx, m.c.calls, job); err != nil {
			return err
		}
		return m.completed(ctx, job)
	})
	if err != nil {
		return err
	}
	return m.compare(ctx, job)
}

// until tries something again until it succeeds, for some time.
func until(ctx context.Context, patience time.Duration, try func() error) error {
	for give := time.Now().Add(patience); ; {
		err := try()
		if err == nil || time.Now().After(give) {
			return err
		}
		if err := pause(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

// completed returns an error as long as no completed checkpoint has every record before its
// positions.
func (m *topicMeasure) completed(ctx context.Context, job string) error {
	list, err := m.c.checkpoints(ctx, job)
	if err != nil {
		return err
	}
	most := int64(0)
	for _, k := range list.GetCheckpoints() {
		if k.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
			continue
		}
		records := int64(0)
		for _, a := range k.Acks {
			for _, p := range a.Positions {
				records += p.NextOffset
			}
		}
		most = max(most, records)
	}
	if most != int64(m.f.Records) {
		return fmt.Errorf("the newest completed checkpoint is after %d records, and there are %d", most, m.f.Records)
	}
	return nil
}

// compare reads the counts of all keys.
func (m *topicMeasure) compare(ctx context.Context, job string) error {
	got, err := m.c.scan(ctx, &holdfastv1.StateSelector{Job: job, OperatorUid: counterUID, StateName: stateName})
	if err != nil {
		return fmt.Errorf("read the counts of the measurement: %w", err)
	}
	keys := 0
	for k, want := range m.want {
		if want > 0 {
			keys++
		}
		if n := got[topicKey(k)]; n != want {
			return fmt.Errorf("the counts are wrong: %s has %d, and it was written %d times", topicKey(k), n, want)
		}
	}
	if len(got) != keys {
		return fmt.Errorf("the counts are wrong: there are %d keys, and %d were written", len(got), keys)
	}
	return nil
}

// checkLoop compares what the loop says of its counts, or another system, which need not know how many keys there are.
func (m *topicMeasure) checkLoop(op *counter, knowsKeys bool) error {
	var got, want struct{ Keys, Squares int64 }
	if !op.lines.Scan() {
		return errors.Join(errors.New("the loop ended early"), op.lines.Err())
	}
	if err := json.Unmarshal(op.lines.Bytes(), &got); err != nil {
		return fmt.Errorf("the loop said %q: %w", op.lines.Text(), err)
	}
	for _, n := range m.want {
		want.Squares += n * n
		if n > 0 {
			want.Keys++
		}
	}
	if !knowsKeys {
		want.Keys = got.Keys
	}
	if got != want {
		return fmt.Errorf("the loop counted wrong: keys and sum of squares are %v, and must be %v", got, want)
	}
	return nil
}

// hourMinutes is how many minutes a window of the peer hours has.
const hourMinutes = 60

// checkWindows compares what the results of all windows add up to.
func (m *topicMeasure) checkWindows(op *counter, peer string) error {
	var got, want struct{ Results, Squares int64 }
	if !op.lines.Scan() {
		return errors.Join(errors.New("the operator with windows ended early"), op.lines.Err())
	}
	if err := json.Unmarshal(op.lines.Bytes(), &got); err != nil {
		return fmt.Errorf("the operator with windows said %q: %w", op.lines.Text(), err)
	}
	long := 1
	if peer == hoursPeer {
		long = hourMinutes
	}
	for k := range m.want {
		inWindow := int64(0)
		for end := range len(m.minutes) + long - 1 { // the last minute of a window
			if end < len(m.minutes) {
				inWindow += int64(m.minutes[end][k])
			}
			if end >= long {
				inWindow -= int64(m.minutes[end-long][k])
			}
			if inWindow > 0 {
				want.Results, want.Squares = want.Results+1, want.Squares+inWindow*inWindow
			}
		}
	}
	if got != want {
		return fmt.Errorf("the windows are wrong: results and sum of squares are %v, and must be %v", got, want)
	}
	return nil
}
