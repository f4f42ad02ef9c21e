//go:build full

package rest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// flink is Flink's command line, with a configuration.
type flink struct {
	t    *testing.T
	jars string
	env  []string
}

func newFlink(t *testing.T, address, config string) flink {
	t.Helper()
	host, port, _ := strings.Cut(address, ":")
	dir := t.TempDir()
	config += fmt.Sprintf("rest.address: %s\nrest.port: %s\njobmanager.rpc.address: %[1]s\nrest.retry.max-attempts: 1\n", host, port)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(config), 0o600))
	return flink{t, tool(t, "flink"), []string{"FLINK_CONF_DIR=" + dir, "LC_ALL=C.UTF-8"}}
}

func (f flink) java(stdin string, args ...string) (string, error) {
	f.t.Helper()
	return run(f.t, f.env, stdin, "java", append([]string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f.jars + "/*"}, args...)...)
}

// says runs a command, which must print something that matches, and returns the last group of that.
func (f flink) says(succeeds bool, pattern string, args ...string) string {
	f.t.Helper()
	out, err := f.java("", append([]string{"org.apache.flink.client.cli.CliFrontend"}, args...)...)
	match := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if match == nil || succeeds != (err == nil) {
		f.t.Fatalf("flink %s: %v; want %q in:\n%s", strings.Join(args, " "), err, pattern, out)
	}
	f.t.Logf("flink %s\n%s", strings.Join(args, " "), match[0])
	return match[len(match)-1]
}

// TestFlink_CommandLine operates jobs with Flink's own command line, through a node that does not lead.
func TestFlink_CommandLine(t *testing.T) {
	c := startCluster(t, harness.Options{})
	f := newFlink(t, restAddress(t, c, c.Followers()[0]), "")
	first, second := startJob(t, c, "first job"), startJob(t, c, "second")
	directory := c.CheckpointDir("savepoints")
	const written = `Savepoint completed. Path: (\S+)`
	holds := func(path, job string) {
		t.Helper()
		if d, err := c.DescribeSnapshot(path); err != nil || d.JobId != job {
			t.Fatalf("%s has %v, %v; want job %s", path, d, err, job)
		}
	}

	f.says(true, fmt.Sprintf(`%s : first job \(RUNNING\)\n.* : %s : second \(RUNNING\)`, first, second), "list")
	path := f.says(true, written, "savepoint", first, harness.LocalDir(directory))
	holds(path, first)
	f.says(true, `Savepoint '.*' disposed`, "savepoint", "--dispose", path)
	if d, err := c.DescribeSnapshot(path); err == nil {
		t.Errorf("after its disposal %s has %v", path, d)
	}
	f.says(true, `Checkpoint \d+ for job `+first+` completed`, "checkpoint", first)

	// This one fails after it was accepted, and Flink's client reads the cause as a Java object.
	file := filepath.Join(harness.LocalDir(directory), "grüße😀")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	f.says(false, `SAVEPOINT_FAILED: .*grüße😀.*`, "savepoint", first, file)

	holds(f.says(true, written, "stop", "--savepointPath", directory, first), first)
	c.WaitStatus(first, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	f.says(true, "Cancelled job "+second, "cancel", second)
	c.WaitStatus(second, holdfastv1.JobStatus_JOB_STATUS_CANCELED)
	f.says(true, `(?s)No running jobs.*first job \(FINISHED\).*second \(CANCELED\)`, "list", "--all")
	f.says(false, `no job "0{32}".*`, "cancel", strings.Repeat("0", 32))
}

// TestFlink_ClassesReadTheAnswers: each answer is one of Flink's, field by field, to the classes that Flink makes its own of.
func TestFlink_ClassesReadTheAnswers(t *testing.T) {
	c := startCluster(t, harness.Options{Size: 1})
	address := restAddress(t, c, 0)
	id, ended := startJob(t, c, "counts"), startJob(t, c, "ended")
	require.NoError(t, c.Cancel(ended))
	// A savepoint stays in the history, and one that fails is there, too.
	directory := c.CheckpointDir("savepoints")
	saved := c.BeginSavepoint(id, directory)
	intoFile := c.BeginSavepoint(id, c.WaitOperation(saved.OperationId).Checkpoint.SavepointPath+"/_metadata")
	c.Until("the savepoint to fail", func() error {
		if o, err := c.Operation(intoFile.OperationId); o.GetStatus() != holdfastv1.OperationStatus_OPERATION_STATUS_FAILED {
			return errors.Join(fmt.Errorf("it is %s", o.GetStatus()), err)
		}
		return nil
	})
	failOnce.Store(true) // for an exception and a restore
	c.WaitJob(id, "a restart, and watermarks after it", func(d *holdfastv1.JobDescription) error {
		if last := d.Subtasks[len(d.Subtasks)-1]; len(d.Exceptions) == 0 || last.GetFlow().GetWatermarkMs() == 0 {
			return fmt.Errorf("%d exceptions, %v", len(d.Exceptions), last)
		}
		return nil
	})

	job := "/jobs/" + id
	var details struct{ Vertices []struct{ ID, Name string } }
	call(t, http.MethodGet, "http://"+address+job, nil, http.StatusOK, &details)
	if len(details.Vertices) != 2 {
		t.Fatalf("the vertices are %v", details.Vertices)
	}
	counter := details.Vertices[1].ID
	vertex, checkpoint := job+"/vertices/"+counter, fmt.Sprint(job, "/checkpoints/details/", saved.CheckpointId)
	var lines strings.Builder
	for _, a := range [][2]string{
		{"/config", "rest.messages.DashboardConfiguration"},
		{"/overview", "rest.handler.legacy.messages.ClusterOverviewWithVersion"},
		{"/jobs", "messages.webmonitor.JobIdsWithStatusOverview"},
		{"/jobs/overview", "messages.webmonitor.MultipleJobsDetails"},
		{job, "rest.messages.job.JobDetailsInfo"},
		{"/jobs/" + ended, "rest.messages.job.JobDetailsInfo"},
		{job + "/status", "messages.webmonitor.JobStatusInfo"},
		{job + "/config", "rest.messages.JobConfigInfo"},
		{job + "/plan", "rest.messages.JobPlanInfo"},
		{job + "/exceptions", "rest.messages.JobExceptionsInfoWithHistory"},
		{job + "/execution-result", "rest.messages.job.JobExecutionResultResponseBody"},
		{"/jobs/" + ended + "/execution-result", "rest.messages.job.JobExecutionResultResponseBody"},
		{job + "/metrics?get=numRestarts", "rest.messages.job.metrics.MetricCollectionResponseBody"},
		{job + "/checkpoints", "rest.messages.checkpoints.CheckpointingStatistics"},
		{job + "/checkpoints/config", "rest.messages.checkpoints.CheckpointConfigInfo"},
		{checkpoint, "rest.messages.checkpoints.CheckpointStatistics"},
		{checkpoint + "/subtasks/" + counter, "rest.messages.checkpoints.TaskCheckpointStatisticsWithSubtaskDetails"},
		{job + "/resource-requirements", "rest.messages.job.JobResourceRequirementsBody"},
		{vertex, "rest.messages.JobVertexDetailsInfo"},
		{vertex + "/backpressure", "rest.messages.JobVertexBackPressureInfo"},
		{vertex + "/watermarks", "rest.messages.job.metrics.MetricCollectionResponseBody"},
		{vertex + "/metrics", "rest.messages.job.metrics.MetricCollectionResponseBody"},
		{vertex + "/subtasks/1/metrics?get=busyTimeMsPerSecond", "rest.messages.job.metrics.MetricCollectionResponseBody"},
		{vertex + "/subtasks/metrics?get=numRecordsInPerSecond", "rest.messages.job.metrics.AggregatedMetricsResponseBody"},
	} {
		fmt.Fprintf(&lines, "%s http://%s/v1%s\n", a[1], address, a[0])
	}
	out, err := newFlink(t, address, "").java(lines.String(), testdata(t, "ReadAnswers.java"))
	if want := strings.Count(lines.String(), "\n"); err != nil || strings.Count("\n"+out, "\nok ") != want {
		t.Errorf("%v; want %d answers read:\n%s", err, want, out)
	}
}
