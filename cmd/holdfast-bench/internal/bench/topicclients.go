package bench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// referenceClient is the one with which all clients are compared. One whose name ends in onNodes is compared with itself without that, too.
const (
	referenceClient = "go"
	onNodes         = "-on-nodes"
)

// clientTurn lets the test operator of a client count the topic (clients/conformance/DESIGN.md, --bench), and compares what it counted.
func (m *topicMeasure) clientTurn(ctx context.Context, row *TopicRow, files TopicProfiles, nodes []node, t *TopicTurn) error {
	// All of its streams go to one node. A second attempt would count records twice for the lines that it says.
	m.c.operatorEnv = []string{"HOLDFAST_ADDRESS=" + nodes[0].address, "HOLDFAST_RESTART_STRATEGY_TYPE=none", "HOLDFAST_EXECUTION_CHECKPOINTING_INCREMENTAL=true"}
	op, err := m.c.startOperator(ctx, jobName(), strings.Fields(m.f.Clients[row.Peer]), "--bench", strconv.Itoa(m.f.Records), "--bootstrap-servers", m.broker.servers(),
		"--topic", m.topic, "--checkpoint-interval", strconv.Itoa(int(row.IntervalMs)), "--backend", row.Backend, "--checkpoint-dir", "file://"+m.c.room())
	if err != nil {
		return err
	}
	defer m.c.cancelJob(op.job)
	defer op.end() // first, or it would say that its job has ended
	started := time.Now()
	before, err := m.clientReading(ctx, op, nodes)
	if err != nil {
		return err
	}
	var profiles []chan nodeProfile
	if files.Node != "" {
		profiles = profileNodes(ctx, nodes[:1], before.at.Sub(started)/2)
	}
	after, err := m.clientReading(ctx, op, nodes)
	if err != nil {
		return err
	}
	t.Records, t.Seconds = float64(m.f.Records-m.f.Records/2), after.at.Sub(before.at).Seconds()
	t.OperatorCPU, t.NodeCPU = (after.operator - before.operator).Seconds(), sumOf(after.cpu)-sumOf(before.cpu)
	t.LogEntries, t.Checkpoints = after.entries-before.entries, after.checkpoints-before.checkpoints
	if t.OperatorCPU <= 0 {
		return errors.New("it took no time that can be measured; give it more records")
	}
	if profiles != nil {
		if err := (<-profiles[0]).keep(files.Node); err != nil {
			return err
		}
	}
	if t.CheckpointBytes, err = m.c.checkpointBytes(ctx, op.job, before.at); err != nil {
		return err
	}
	return m.check(ctx, op.job, true)
}

// clientReading is what the clocks say when a client prints a line.
type clientReading struct {
	at       time.Time
	operator time.Duration
	nodesReading
}

// clientReading waits for the next line. The kernel says what the process has taken, so that no language counts in a way of its own.
func (m *topicMeasure) clientReading(ctx context.Context, op *counter, nodes []node) (r clientReading, err error) {
	if _, err := op.line(); err != nil {
		return r, err
	}
	r.at = time.Now()
	if r.operator, err = cpuOf(op.cmd.Process.Pid); err != nil {
		return r, fmt.Errorf("of the client: %w", err)
	}
	r.nodesReading, err = m.c.readNodes(ctx, nodes, op.job)
	return r, err
}

// comparedClients reports whether the report has the ratio of a client to another one, or to another system.
func (m *topicMeasure) comparedClients(peer, to string) bool {
	if m.f.Others[to] != "" {
		return windowsOf(to) == ""
	}
	return peer != to && m.f.Clients[to] != "" && (to == referenceClient || peer == to+onNodes)
}
