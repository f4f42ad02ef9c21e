//go:build full

package soak

import (
	"errors"
	"fmt"
	"path/filepath"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/raftstore"
)

const kiB, miB = 1 << 10, 1 << 20

// few is the slack for counts, such as that of open files. In an hour, it catches a count that rises by one in every other period.
var few = slack{amount: 3}

// sample reads everything that could grow.
func (r *rig) sample() (s sample) {
	r.t.Helper()
	r.until("a sample", func() error {
		s = sample{}
		return errors.Join(r.sampleCluster(s), r.sampleCommand(s), r.sampleWorkers(s), r.shop.sample(s), r.branch.sample(s))
	})
	return s
}

func (r *rig) sampleCluster(s sample) (err error) {
	x := site{name: "cluster", kept: map[string]int{}}
	for _, job := range r.jobs() {
		d := r.cluster.MustDescribe(job)
		s.level("job "+job+": bytes of its specification", float64(proto.Size(d.Spec)), slack{amount: 64})
		s.level("job "+job+": operators with totals", float64(len(d.Totals)), few)
		s.level("job "+job+": unfinished sinks", float64(len(d.Sinks)), few)
		// The state that a new version replaces is kept for an hour. A rescale keeps none, and neither does a change of served views.
		kept := min(int(d.Summary.Generation)-1, coordinator.MaxKeptStates)
		if job == servedJob {
			kept = 0
		}
		x.kept[harness.LocalDir(r.cluster.CheckpointDir(job))] = kept
	}
	for i := range r.cluster.Size() {
		x.dataDirs = append(x.dataDirs, r.cluster.Node(i).DataDir)
	}
	node := r.lastingNode()
	if x.metrics, err = node.metrics(); err != nil {
		return err
	}
	sampleState(s, x.name, x.metrics, r.jobs())
	// This node's cache of the log is emptied every few periods, so it is only a saw-tooth.
	return errors.Join(node.sample(s, "lasting node", x.metrics, 0), x.sampleDisks(s))
}

func (r *rig) sampleCommand(s sample) (err error) {
	dir := r.command.dir
	x := site{name: "private node", dataDirs: []string{filepath.Join(dir, "n1")}, kept: map[string]int{filepath.Join(dir, "checkpoints"): 0}}
	if x.metrics, err = r.command.node.metrics(); err != nil {
		return err
	}
	sampleState(s, x.name, x.metrics, []string{servedJob})
	return errors.Join(
		r.command.node.sample(s, x.name, x.metrics, logCacheBytes(x.metrics)), sampleProcess(s, "serve command", r.command.Pid(), 0),
		x.sampleDisks(s), samplePrivateLogs(s, x.name, filepath.Join(dir, "logs")),
	)
}

// watchedDirectories bounds the ended jobs whose directories the leader watches for late files, which takes a checkpoint timeout of ten
// minutes. Only the generations of the Python program have directories of their own, and at most four of those go in a period of two minutes.
const watchedDirectories = 4 * (10/2 + 1)

// sampleState adds the series of the replicated state.
func sampleState(s sample, name string, metrics map[string]float64, jobs []string) {
	records := func(kind string) float64 { return metrics[fmt.Sprintf("holdfast_coordinator_records{kind=%q}", kind)] }
	mostJobs := coordinator.MaxEndedJobs + coordinator.MaxKeptStates + len(jobs)*(1+coordinator.MaxGenerations) + watchedDirectories
	s.bounded(name+": records of jobs", records("job"), float64(mostJobs))
	s.bounded(name+": results of requests", records("request"), coordinator.MaxRequests)
	s.level(name+": names of ended jobs", records("ended_name"), few)
	s.level(name+": records of nodes", records("node"), slack{})
	s.level(name+": bytes of records for each job", metrics[recordBytes]/records("job"), slack{share: 0.1})
	for _, job := range jobs {
		size := metrics[fmt.Sprintf("holdfast_coordinator_newest_checkpoint_bytes{job_name=%q}", job)]
		s.level(name+": bytes of state of "+job, size, slack{amount: 16 * kiB, share: 0.1})
	}
	// The node looks at the threshold only now and then.
	s.bounded(name+": log entries since the snapshot", sinceSnapshot(metrics), 1.25*float64(raftstore.DefaultConfig().SnapshotThreshold))
}

// objectsQuery counts what a view, a build or a connection could leave behind.
const objectsQuery = `VALUES ('schemas', (SELECT count(*) FROM pg_namespace WHERE nspname !~ '^pg_(toast_)?temp')),
	('relations', (SELECT count(*) FROM pg_class)), ('functions', (SELECT count(*) FROM pg_proc)), ('triggers', (SELECT count(*) FROM pg_trigger)),
	('publications', (SELECT count(*) FROM pg_publication)), ('published tables', (SELECT count(*) FROM pg_publication_rel)),
	('slots', (SELECT count(*) FROM pg_replication_slots WHERE database = current_database())),
	('connections', (SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'holdfast%'))`

// sizesQuery returns sizes that rise and fall by megabytes.
const sizesQuery = `SELECT 'WAL that slots retain', coalesce(max(pg_current_wal_lsn() - restart_lsn), 0)::bigint
		FROM pg_replication_slots WHERE database = current_database()
	UNION ALL SELECT 'the catalog', sum(pg_total_relation_size(oid))::bigint FROM pg_class WHERE relkind = 'r' AND relnamespace = 'pg_catalog'::regnamespace
	UNION ALL SELECT 'the views', pg_total_relation_size('revenue') + pg_total_relation_size('medians')`

// ofOwnTables takes an expression over the `oid` of each bookkeeping table.
const ofOwnTables = `SELECT relnamespace::regnamespace || '.' || relname, %s FROM pg_class
	WHERE relkind = 'r' AND (relname LIKE 'holdfast%%' OR relnamespace::regnamespace::text LIKE 'holdfast%%')`

const countOfRows = "(xpath('//count/text()', query_to_xml('SELECT count(*) FROM ' || oid::regclass, false, false, '')))[1]"

func (d *database) sample(s sample) error {
	for _, group := range []struct {
		prefix, query string
		slack         slack
	}{
		{"", objectsQuery, few},
		{"bytes of ", sizesQuery, slack{amount: miB, share: 0.1}},
		{"rows of ", fmt.Sprintf(ofOwnTables, countOfRows), few},
		{"bytes of ", fmt.Sprintf(ofOwnTables, "pg_total_relation_size(oid)"), slack{amount: 64 * kiB}},
	} {
		values, err := d.admin.numbers(group.query)
		if err != nil {
			return err
		}
		for name, value := range values {
			s.level("database "+d.name+": "+group.prefix+name, float64(value), group.slack)
		}
	}
	d.boundMarkers(s)
	return nil
}

// boundMarkers applies the documented bound to the markers of programs and scripts, which a restore from any old savepoint may need: one
// row for each sink and generation. Each of the two jobs that write to a table has one such sink.
func (d *database) boundMarkers(s sample) {
	name := "database " + d.name + ": rows of public.holdfast_markers"
	markers, exists := s[name]
	if !exists {
		return
	}
	bound := 0
	for _, job := range []string{d.programs[0].job, pipelineJob} {
		bound += int(d.cluster.MustDescribe(job).Summary.Generation) + d.rescales[job]
	}
	s.bounded(name, markers.value, float64(bound))
}
