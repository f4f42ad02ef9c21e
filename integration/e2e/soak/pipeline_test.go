//go:build full

package soak

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

const pipelineJob = "pipeline"

// pipelineScript takes the brokers, three topics, the size of windows, and the version, which is all that changes.
const pipelineScript = `CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
	CREATE FOREIGN TABLE events (n bigint, key text, at timestamptz) SERVER bus OPTIONS (topic '%s', "event-time" 'at');
	CREATE FOREIGN TABLE copies (n bigint, key text, version int) SERVER bus OPTIONS (topic '%s');
	CREATE FOREIGN TABLE windows (key text, start timestamptz, n bigint) SERVER bus OPTIONS (topic '%s');
	INSERT INTO pipeline_totals SELECT key, count(*) FROM events GROUP BY key;
	INSERT INTO windows SELECT key, window_start, count(*) FROM tumble(events, at, '%s') GROUP BY key, window_start, window_end;
	INSERT INTO copies SELECT n, key, %d FROM events`

// pipeline is a SQL job that copies the events to a topic, counts them by window into another one, and totals them in a table.
type pipeline struct {
	*rig
	copies, windows string
	version         int
}

func (r *rig) startPipeline() *pipeline {
	p := &pipeline{rig: r, copies: r.broker.Topic("copies", partitions), windows: r.broker.Topic("windows", partitions)}
	r.shop.must("CREATE TABLE pipeline_totals (key text PRIMARY KEY, total bigint)")
	require.NoError(r.t, p.submit())
	return p
}

func (p *pipeline) submit(flags ...string) error {
	script := fmt.Sprintf(pipelineScript, p.broker.Bootstrap, p.feed.topic, p.copies, p.windows, windowSize, p.version)
	_, message, code := p.cluster.CommandLine().Run(append([]string{
		"sql", "--name", pipelineJob, "--database", p.shop.url("app"), "--password", password, "-c", script,
		"--set", "execution.checkpointing.dir=" + p.cluster.CheckpointDir(pipelineJob), "--set", "pipeline.strict-time=true",
		"--set", "execution.checkpointing.interval=" + checkpointInterval,
	}, flags...)...)
	if code != 0 {
		return errors.New(message)
	}
	return nil
}

// amend changes a query. The job keeps its state.
func (p *pipeline) amend(version int) goal {
	p.version = version
	var replaced *uint32
	return func() error {
		d, err := p.settled(pipelineJob)
		if err != nil {
			return err
		}
		if replaced == nil {
			replaced = &d.Summary.Generation
		}
		if d.Summary.Generation > *replaced {
			return nil
		}
		return errors.Join(fmt.Errorf("the pipeline is in generation %d", *replaced), p.submit("--keep-history"))
	}
}

func (p *pipeline) compare(events []event) {
	var copies []string
	for n, e := range events {
		copies = append(copies, fmt.Sprint(n, " ", e.key))
	}
	newest := 0
	p.compareTopic(pipelineJob, p.copies, copies, func(value []byte) string {
		row := p.decode(value)
		newest = max(newest, row.Version)
		if row.Key == lastKey {
			return ""
		}
		return fmt.Sprint(row.N, " ", row.Key)
	})
	if newest != p.version {
		p.t.Errorf("the newest copies are of version %d, want %d", newest, p.version)
	}
	p.compareTopic(pipelineJob, p.windows, windowLines(events), func(value []byte) string {
		row := p.decode(value)
		return fmt.Sprintf("window %s %d %d", row.Key, row.Start.UnixMilli(), row.N)
	})
	p.compareTotals("pipeline_totals", events)
}

// outputRow has the columns of both topics.
type outputRow struct {
	N, Version int
	Key        string
	Start      time.Time
}

func (p *pipeline) decode(value []byte) (row outputRow) {
	require.NoError(p.t, json.Unmarshal(value, &row))
	return row
}
