//go:build full

package soak

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

var periodLength = flag.Duration("period", 2*time.Minute, "the least length of a period; with a shorter one, a run has more deployments and faults")

const (
	// lasting is the node that is never killed.
	lasting = 0
	// A period ends with at least leastSamples, samplePause apart.
	leastSamples, samplePause = 3, 2 * time.Second
	// laterPause is between the further samples of a period that has time left.
	laterPause = 15 * time.Second
	// checkpointInterval applies to the programs and the pipeline. It is long because checkpoints cause most of the load.
	checkpointInterval = "3 s"

	password   = "${env:HOLDFAST_SECRET_PG}"
	pprofIsOn  = "HOLDFAST_DEBUG_PPROF=true"
	keepsEnded = time.Hour // the default of state.keep-ended
)

func TestMain(m *testing.M) {
	if job := os.Getenv("SOAK_JOB"); job != "" {
		runWorker(job)
		return
	}
	os.Exit(harness.Run(m))
}

func TestSoak(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("HOLDFAST_TEST_SOAK_TIME"), "0s"))
	require.NoError(t, err)
	r := newRig(t)
	log := newRecord(t, filepath.Join(harness.ModuleRoot(t), "build", "soak-"+length.String()))
	defer func() { t.Logf("the samples are in %s\n%s", log.dir, log.table()) }()
	cycle := r.cycle(harness.Seed())
	period, end := 0, time.Now().Add(length)
	for period < 2 || time.Now().Before(end) {
		period++
		began := time.Now()
		for _, round := range cycle {
			r.play(round, period)
		}
		t.Logf("period %d: the deployments and faults took %s", period, time.Since(began).Round(time.Second))
		for range leastSamples {
			<-time.After(samplePause)
			log.add(period, r.sample())
		}
		for time.Since(began) < *periodLength && time.Now().Before(end) {
			<-time.After(min(laterPause, *periodLength-time.Since(began)))
			log.add(period, r.sample())
		}
		r.saveProfiles(log.dir, period)
		log.saveTable()
	}
	log.judge()
	r.checkDuties(period)
	r.compareResults()
	r.cluster.VerifyReplicas()
}

// rig is everything that runs.
type rig struct {
	t        *testing.T
	cluster  *harness.Cluster
	broker   *kafka.Cluster
	postgres *postgrestest.Server
	feed     *feed
	programs []*program
	pipeline *pipeline
	// The cluster serves `shop`, and the command serves `branch`.
	shop, branch *database
	command      *serveCommand
	// `rescales` counts the requests for each job.
	rescales map[string]int
	// Of `rounds`, the lasting node has ended `led` as the leader, and `hosted` with a subtask.
	rounds, led, hosted int
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, broker: kafka.Shared(t), rescales: map[string]int{}}
	// Each period kills the server, which loses the statistics by which it vacuums. With the default pause it would hardly ever do so.
	r.postgres = postgrestest.StartLogical(t, "autovacuum_naptime=10s")
	r.postgres.Query(t, "RESET ROLE; CREATE DATABASE branch OWNER app")
	r.cluster = harness.Processes(t, harness.Options{
		KeepState: keepsEnded, Flags: []string{"--log-level", "info"}, Env: []string{pprofIsOn, "HOLDFAST_SECRET_PG=" + postgrestest.Password},
	})
	r.shop = r.newDatabase("shop")
	r.branch = r.newDatabase("branch")
	r.feed = r.startFeed()
	r.programs = []*program{r.startGoProgram(), r.startPythonProgram()}
	r.pipeline = r.startPipeline()
	r.cluster.CommandLine().Must("sql", "serve", "--name", servedJob, "--database", r.shop.url("app"), "--password", password,
		"--set", "execution.checkpointing.dir="+r.cluster.CheckpointDir(servedJob))
	r.command = r.startServeCommand(r.branch)
	r.shop.declareViews()
	r.branch.declareViews()
	r.awaitProgress()
	return r
}

// jobs returns the names of the cluster's jobs.
func (r *rig) jobs() []string {
	return []string{r.programs[0].job, r.programs[1].job, pipelineJob, servedJob}
}

// checkDuties fails if the lasting node had so little to do that it could not show a leak.
func (r *rig) checkDuties(periods int) {
	r.t.Logf("of %d rounds, the lasting node ended %d as the leader, and %d with a subtask", r.rounds, r.led, r.hosted)
	if periods >= leastPeriods && min(r.led, r.hosted) < r.rounds/5 {
		r.t.Error("the lasting node had too little to do")
	}
}

func (r *rig) compareResults() {
	events := r.feed.finish()
	for _, p := range r.programs {
		p.compare(events)
	}
	r.pipeline.compare(events)
	for _, d := range []*database{r.shop, r.branch} {
		d.compareViews()
	}
}

// repeat calls f at an interval, until the result is called or the test ends.
func repeat(t *testing.T, every time.Duration, f func()) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for ticks := time.Tick(every); ; f() {
			select {
			case <-ticks:
			case <-stopping:
				return
			}
		}
	}()
	stop = sync.OnceFunc(func() {
		close(stopping)
		<-stopped
	})
	t.Cleanup(stop)
	return stop
}

// spawn starts a process that appends its output to a log beside those of the nodes.
func (r *rig) spawn(name string, c harness.Command) *harness.Process {
	log, err := os.OpenFile(filepath.Join(r.cluster.Dir(), name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	require.NoError(r.t, err)
	defer log.Close()
	c.Stdout = log
	c.Stderr = log
	p, err := harness.Spawn(c)
	require.NoError(r.t, err)
	r.t.Cleanup(p.Kill)
	return p
}

// until polls slowly, which keeps the test's own load small.
func (r *rig) until(what string, f func() error) {
	r.t.Helper()
	harness.Until(r.t, what, func() error {
		err := f()
		if err != nil {
			<-time.After(250 * time.Millisecond)
		}
		return err
	})
}
