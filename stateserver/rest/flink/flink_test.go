package flink

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/intake"
)

// jobID is that of the job of these tests. Flink's own tools and real nodes are in integration/e2e/rest.
const jobID = "0123456789abcdef0123456789abcdef"

// answers are what the node of these tests says, by the name of the method.
var answers = map[string]string{
	"List": `jobs {job_id: "` + jobID + `" status: JOB_STATUS_RUNNING} jobs {job_id: "e" name: "old" status: JOB_STATUS_CANCELED subtasks: 3 created_ms: 5 ended_ms: 9}`,
	"Describe": `job {
		summary {job_id: "` + jobID + `" name: "j" status: JOB_STATUS_RUNNING subtasks: 4 restarts: 2}
		spec {
			operators {uid: "in" parallelism: 2 max_parallelism: 8 source {}}
			operators {uid: "map" name: "<b>" parallelism: 2 max_parallelism: 8 inputs {operator_uid: "in" partitioning: PARTITIONING_FORWARD}}
			operators {uid: "count" parallelism: 2 max_parallelism: 4 inputs {operator_uid: "map" partitioning: PARTITIONING_HASH}}
		}
		standby_slots: 5
		totals {operator_uid: "in" records_in: 90 records_out: 80} totals {operator_uid: "map" records_in: 80 records_out: 70}
		subtasks {operator_uid: "in" status: SUBTASK_STATUS_RUNNING process_id: "p" positions {next_offset: 3 high_watermark: 10} positions {next_offset: 1}
			flow {records_in_per_second: 10 busy_ms_per_second: 300 idle_ms_per_second: 100 backpressured_ms_per_second: 600 watermark_ms: 1700000000001}}
		subtasks {operator_uid: "in" index: 1 status: SUBTASK_STATUS_RUNNING process_id: "q" flow {records_in_per_second: 30 backpressured_ms_per_second: 100}}
		subtasks {operator_uid: "count" status: SUBTASK_STATUS_RUNNING process_id: "p" restored_checkpoint: 4}
		subtasks {operator_uid: "count" index: 1 status: SUBTASK_STATUS_WAITING}
		exceptions {time_ms: 1 error {reason: ERROR_REASON_OPERATOR_LOST}}
		exceptions {time_ms: 2 operator_uid: "count" subtask_index: 1 error {reason: ERROR_REASON_USER_CODE message: "boom" metadata {key: "stack" value: "main.go:7"}}}
	}`,
	"ListCheckpoints": `
		checkpoints {id: 6 status: CHECKPOINT_STATUS_COMPLETED kind: CHECKPOINT_KIND_SAVEPOINT}
		checkpoints {id: 5 status: CHECKPOINT_STATUS_ABORTED reason {message: "expired"}}
		checkpoints {id: 4 status: CHECKPOINT_STATUS_COMPLETED triggered_ms: 100 ended_ms: 130 external_path: "s3://b/chk-4" retained: true
			acks {state_bytes: 10 uploaded_bytes: 3 operator_uid: "in" totals {operator_uid: "in" records_in: 9} totals {operator_uid: "map" records_out: 7}}
			acks {state_bytes: 20 flushed_bytes: 4}}
		checkpoints {id: 3 status: CHECKPOINT_STATUS_COMPLETED kind: CHECKPOINT_KIND_SAVEPOINT savepoint_path: "s3://b/sp" triggered_ms: 10 ended_ms: 20}
		counts {triggered: 6 completed: 5 aborted: 1}
		summary {end_to_end_ms {count: 5 min: 1 max: 90 sum: 200}}`,
	"DescribeCheckpoint": `checkpoint {id: 7 status: CHECKPOINT_STATUS_PENDING triggered_ms: 100 subtasks: 4
		acks {operator_uid: "count" subtask_index: 1 acked_ms: 125 state_bytes: 9 times {sync_us: 2000 alignment_us: 11000}}}`,
	"TriggerSavepoint": "checkpoint_id: 26", "Stop": "checkpoint_id: 26",
	"GetOperation": `status: OPERATION_STATUS_COMPLETED checkpoint {savepoint_path: "file:///sp"}`,
}

// node gives the answers, and remembers the last call.
type node struct {
	grpc.ClientConnInterface
	last string
}

func (n *node) Invoke(_ context.Context, method string, in, out any, _ ...grpc.CallOption) error {
	request, err := json.Marshal(in)
	if err != nil {
		return err
	}
	method = method[strings.LastIndex(method, "/")+1:]
	n.last = method + string(request)
	return prototext.Unmarshal([]byte(answers[method]), out.(proto.Message))
}

// ask sends "METHOD path", in which IN and COUNT are the vertices.
func ask(a *API, request, body string) (int, string) {
	ids := strings.NewReplacer("IN", hexID("in"), "COUNT", hexID("count"))
	method, path, _ := strings.Cut(ids.Replace(request), " ")
	w := httptest.NewRecorder()
	r := httptest.NewRequest(method, path, strings.NewReader(ids.Replace(body)))
	r.Body = intake.NewGate(nil, 1<<30).NewBody(w, r)
	a.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// at returns the JSON at a path such as jobs.0.name.
func at(t *testing.T, text, path string) string {
	t.Helper()
	var value any
	require.NoError(t, json.Unmarshal([]byte(text), &value))
	for step := range strings.FieldsFuncSeq(path, func(c rune) bool { return c == '.' }) {
		if list, ok := value.([]any); ok && int(step[0]-'0') < len(list) {
			value = list[step[0]-'0']
		} else {
			o, _ := value.(object)
			value = o[step]
		}
	}
	out, err := json.Marshal(value)
	require.NoError(t, err)
	return string(out)
}

func TestAnswers_HaveTheNumbersOfTheNode(t *testing.T) {
	a := New(&node{})
	const in = "/jobs/j/vertices/IN"
	for path, fields := range map[string]map[string]string{
		"/overview":      {"taskmanagers": "2", "slots-total": "8", "slots-available": "5", "jobs-running": "1", "jobs-cancelled": "1"},
		"/jobs/overview": {"jobs.0.tasks.running": "3", "jobs.0.tasks.scheduled": "1", "jobs.0.end-time": "-1", "jobs.1.tasks.canceled": "3", "jobs.1.duration": "4"},
		"/v1/jobs/j": {
			"vertices.0.name": `"Source: in -\u003e \u003cb\u003e"`, "vertices.1.maxParallelism": "4", "vertices.2": "null", "status-counts.RUNNING": "2",
			"plan.nodes.0.description": `"Source: in -\u0026gt; \u0026lt;b\u0026gt;"`, "plan.nodes.1.inputs.0.id": `"` + hexID("in") + `"`, "plan.nodes.1.inputs.0.ship_strategy": `"HASH"`,
		},
		"/jobs/j/exceptions?maxExceptions=1": {
			"exceptionHistory.truncated": "true", "exceptionHistory.entries.0.taskName": `"count (2/2)"`, "exceptionHistory.entries.0.stacktrace": `"USER_CODE: boom\nmain.go:7\n"`,
		},
		"/jobs/j/checkpoints": {
			"counts.failed": "1", "history.0.status": `"IN_PROGRESS"`, "latest.failed.failure_message": `"expired"`, "latest.savepoint.external_path": `"s3://b/sp"`,
			"latest.completed.id": "4", "latest.completed.state_size": "30", "latest.completed.checkpointed_size": "7", "latest.completed.end_to_end_duration": "30",
			"latest.restored.external_path": `"s3://b/chk-4"`, "summary.end_to_end_duration": `{"avg":40,"max":90,"min":1,"p50":10,"p90":30,"p95":30,"p99":30,"p999":30}`,
		},
		"/jobs/j/checkpoints/details/7": {"tasks." + hexID("count") + ".num_acknowledged_subtasks": "1", "tasks." + hexID("in") + ".latest_ack_timestamp": "-1"},
		"/jobs/j/checkpoints/details/7/subtasks/COUNT": {
			"subtasks.0.status": `"pending_or_failed"`, "subtasks.1.end_to_end_duration": "25", "subtasks.1.alignment.duration": "11", "summary.checkpoint_duration.sync.max": "2",
		},
		"/jobs/j/metrics?get=numRestarts,none":                                    {"": `[{"id":"numRestarts","value":"2"}]`},
		in + "/watermarks":                                                        {"": `[{"id":"0.currentInputWatermark","value":"1700000000001"}]`},
		in + "/backpressure":                                                      {"backpressureLevel": `"high"`, "subtasks.0.busyRatio": "0.3", "subtasks.1.backpressureLevel": `"ok"`},
		"/jobs/j/vertices/COUNT/backpressure":                                     {"": `{"status":"deprecated"}`},
		in + "/metrics?get=0.pendingRecords,1.pendingRecords":                     {"": `[{"id":"0.pendingRecords","value":"7"}]`},
		in + "/subtasks/metrics?get=numRecordsInPerSecond":                        {"0": `{"avg":20,"id":"numRecordsInPerSecond","max":30,"min":10,"skew":50,"sum":40}`},
		in + "/subtasks/1/metrics?get=numRecordsInPerSecond":                      {"0.value": `"30"`},
		in + "/subtasks/metrics?get=numRecordsInPerSecond&agg=sum&subtasks=1,1-9": {"0": `{"id":"numRecordsInPerSecond","sum":30}`},
	} {
		code, text := ask(a, "GET "+path, "")
		for field, want := range fields {
			if got := at(t, text, field); code != http.StatusOK || got != want {
				t.Errorf("%s: %d, %s is %s, want %s", path, code, field, got, want)
			}
		}
	}
}

func TestRequests_BecomeCalls(t *testing.T) {
	n := &node{}
	a := New(n)
	const chosen, ours = "ABCDEF00000000000000000000000001", "0123456789abcdef000000000000001a"
	for _, c := range [][4]string{
		{"POST /jobs/j/savepoints", `{"target-directory": "/sp", "triggerId": "` + chosen + `"}`,
			`TriggerSavepoint{"job":"JOB","request_id":"` + strings.ToLower(chosen) + `","directory":"file:///sp"}`, ours},
		{"GET /jobs/j/savepoints/" + chosen, "", `GetOperation{"operation_id":"JOB/chk-26"}`, `"location":"file:///sp"`},
		{"GET /jobs/j/savepoints/" + ours, "", `GetOperation{"operation_id":"JOB/chk-26"}`, `"COMPLETED"`},
		{"POST /jobs/j/savepoints", `{"cancel-job": true, "target-directory": null}`, `Stop{"job":"JOB","cancel":true}`, ours},
		{"POST /jobs/j/stop", `{"drain": true, "targetDirectory": "s3://b", "formatType": "NATIVE"}`, `Stop{"job":"JOB","directory":"s3://b","drain":true}`, ours},
		{"PATCH /jobs/j?mode=cancel", "", `Cancel{"job":"JOB"}`, "{}"},
	} {
		if code, text := ask(a, c[0], c[1]); code > http.StatusAccepted || n.last != strings.ReplaceAll(c[2], "JOB", jobID) || !strings.Contains(text, c[3]) {
			t.Errorf("%s %s: %d %s after %s; want %s after %s", c[0], c[1], code, text, n.last, c[3], c[2])
		}
	}
}

func bounds(in, count string) string {
	return fmt.Sprintf(`{"IN": {"parallelism": {"lowerBound": 1, "upperBound": %s}}, "COUNT": {"parallelism": {"lowerBound": -1, "upperBound": %s}}}`, in, count)
}

func TestRequests_WrongOnesChangeNothing(t *testing.T) {
	n := &node{}
	a := New(n)
	const put = "PUT /jobs/j/resource-requirements"
	for _, c := range [][3]string{
		{put, bounds("2", "5"), "max parallelism of 4"},
		{put, bounds("0", "2"), "upperBound 0"},
		{put, bounds("4294967298", "2"), "upperBound 4294967298"},
		{put, `{"IN": {"parallelism": {"lowerBound": 1, "upperBound": 3}}}`, "lacks " + hexID("count")},
		{put, `{"x": {}}`, `no vertex \"x\"`},
		{put, strings.Replace(bounds("3", "2"), "{", `{"`+hexID("map")+`": {"parallelism": {"lowerBound": 1, "upperBound": 4}}, `, 1), "need the same upperBound"},
		{"POST /jobs/j/stop", `{"target-directory": "/sp"}`, `unknown field \"target-directory\"`},
		{"POST /jobs/j/stop", `{"triggerId": "1"}`, "32 hexadecimal digits"},
		{"POST /jobs/j/stop", `{"targetDirectory": "` + strings.Repeat("x", maxBodyBytes), "more than 1 MiB"},
		{"POST /jobs/j/checkpoints", `{"checkpointType": "INCREMENTAL"}`, "are FULL"},
		{"PATCH /jobs/j?mode=stop", "", "the only mode is cancel"},
		{"GET /jobs/j/savepoints/" + strings.Repeat("f", 32), "", "has no operation"},
		{"GET /jobs/j/checkpoints/config", "", "not enabled"},
		{"GET /jobs/j/vertices/IN/subtasks/metrics?agg=median", "", "avg, max, min, skew, sum"},
		{"GET /jobs/j/vertices/IN/subtasks/2/metrics", "", "0 to 1"},
	} {
		if code, text := ask(a, c[0], c[1]); code/100 != 4 || !strings.Contains(text, c[2]) || !strings.HasPrefix(n.last, "Describe{") && !strings.HasPrefix(n.last, "ListCheckpoints{") {
			t.Errorf("%s %.200s: %d %s after %s; want %s", c[0], c[1], code, text, n.last, c[2])
		}
	}
}

func TestRequirements_ShrinkFirst(t *testing.T) {
	j, err := New(&node{}).describe(t.Context(), "j")
	require.NoError(t, err)
	var most, one requirement
	most.Parallelism.Lower, most.Parallelism.Upper, one.Parallelism.Lower, one.Parallelism.Upper = unknown, unknown, 1, 1
	to, err := j.wanted(map[string]requirement{hexID("in"): most, hexID("count"): one})
	if !maps.Equal(to, map[string]uint32{"in": 8, "map": 8, "count": 1}) || j.nextStep(to).GetOperatorUid() != "count" {
		t.Errorf("wanted: %v, %v; first %v", to, err, j.nextStep(to))
	}
}

func TestTriggers_AreBounded(t *testing.T) {
	var all triggers
	for i := range maxTriggers + 1 {
		all.remember(chosenID{"j", fmt.Sprint(i)}, "ours")
	}
	if len(all.ours) != maxTriggers || all.resolve(chosenID{"j", "0"}) != "0" || all.resolve(chosenID{"j", "1"}) != "ours" || all.resolve(chosenID{"other", "1"}) != "1" {
		t.Errorf("%d are remembered", len(all.ours))
	}
}

func TestTotals_OfVerticesAndSubtasks(t *testing.T) {
	for path, wanted := range map[string][]string{
		"":             {`"read-records":90,"read-records-complete":true`, `"write-records":70,`, `"read-records":0,"read-records-complete":false`},
		"/vertices/IN": {`"read-records":9,"read-records-complete":true`, `"write-records":7,`},
		"/vertices/IN/subtasks/0/metrics?get=numRecordsOut": {`"value":"7"`},
	} {
		_, body := ask(New(&node{}), "GET /jobs/"+jobID+path, "")
		for _, want := range wanted {
			if !strings.Contains(body, want) {
				t.Errorf("%s lacks %s: %s", path, want, body)
			}
		}
	}
}
