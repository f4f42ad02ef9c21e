package console

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

func failed(reason holdfastv1.ErrorReason) error {
	return failure.Status(&holdfastv1.Error{Reason: reason, Message: "it has failed"})
}

func TestPages_TextOfUsersStaysText(t *testing.T) {
	r, job := startRig(t), jobPath(odd)
	paths := []string{"/", "/nodes", "/sign-in?next=" + url.QueryEscape("/jobs/"+odd)}
	for _, below := range strings.Fields(`. /operators/in /checkpoints /checkpoints/history /checkpoints/summary /checkpoints/configuration /checkpoints/7
		/metrics /logs /records /records?operator=%ff
		/exceptions /sinks /configuration /state /state/diff?a=7&b=live /operation /actions/savepoint /actions/stop /actions/rescale /actions/resume /actions/cancel
		/actions/checkpoint /actions/resolve?sink=s /actions/redirect?sink=s /actions/discard?sink=s /state?key=` + url.QueryEscape(odd)) {
		paths = append(paths, job+strings.TrimPrefix(below, "."))
	}
	for _, path := range paths {
		d := r.get(path)
		r.want(d, http.StatusOK, odd)
		if strings.Count(d.text, odd) < 2 && !strings.HasPrefix(path, "/sign-in") {
			t.Errorf("%s has the text in its footer alone", path)
		}
		for n := range d.Descendants() {
			for _, a := range n.Attr {
				if strings.HasPrefix(a.Key, "on") || a.Key == "style" || a.Key == "src" && !strings.HasPrefix(a.Val, "/assets/") {
					t.Errorf("%s has <%s %s=%q>", path, n.Data, a.Key, a.Val)
				}
			}
		}
	}
}

func TestPages_ShowTheLagAndTheSlotOfASource(t *testing.T) {
	r := startRig(t)
	d := r.get("/jobs/j")
	r.want(d, http.StatusOK, "lag 1.5 s")
	r.want(d, http.StatusOK, "retains 3.0 MiB of WAL")
}

func TestPages_ShowWhatASinkGuarantees(t *testing.T) {
	r, job := startRig(t), oddJob()
	for _, uid := range []string{"in-dead-letters", "in-own-dead-letters"} {
		job.Spec.Operators = append(job.Spec.Operators, &holdfastv1.Operator{Uid: uid, Sink: &holdfastv1.SinkSpec{}, Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "in"}}})
		job.Guarantees = append(job.Guarantees, &holdfastv1.SinkGuarantee{OperatorUid: uid, Text: "may repeat records: the sink " + uid + " retries"})
	}
	r.set("JobService/Describe", &holdfastv1.DescribeResponse{Job: job})
	d := r.get("/jobs/j")
	r.want(d, http.StatusOK, "MAY LOSE RECORDS\n"+odd)
	if n := strings.Count(d.text, "dead letters\nMAY REPEAT RECORDS\ntheir sink retries"); n != 1 {
		t.Errorf("the dead letters have %d rows, want 1, in: %s", n, d.text)
	}
}

func TestPages_BadAddressesGetASentence(t *testing.T) {
	r := startRig(t)
	for _, c := range []struct {
		path     string
		status   int
		sentence string
	}{
		{"/nothing", 404, "no such page"},
		{"/jobs/j/operators/none", 404, "no operator “none”"},
		{"/jobs/j/checkpoints/-1", 404, "not the number of a checkpoint"},
		{"/jobs/j/actions/explode", 404, "no such action"},
		{"/jobs/j/actions/resolve?sink=none", 404, "no such sink"},
		{"/jobs/j/state?state=a/b", 404, "no state “a/b”"},
		{"/jobs/j/state?from=yesterday", 400, "neither the number of a checkpoint nor a directory"},
		{"/jobs/j/state?from=/%ff", 400, "neither the number of a checkpoint nor a directory"},
		{"/jobs/j/state?page=%25", 400, "page of the state"},
		{"/jobs/j/state?key=1.5&type=int64", 400, "not of the type int64"},
		{"/jobs/j/state/export?format=xls", 400, "csv or json"},
		{"/jobs/%ff/operation?id=%ff", 200, "Checkpoint"},
	} {
		r.want(r.get(c.path), c.status, c.sentence)
	}
	r.set("JobService/Describe", failed(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND))
	r.want(r.get("/jobs/a%00b"), 404, `There is no job “"a\x00b"”`)
	r.set("JobService/List", failed(holdfastv1.ErrorReason_ERROR_REASON_NO_LEADER))
	r.want(r.get("/"), 503, "no leader")
	r.want(r.get("/nodes"), 200, "Members")
}

// events opens the stream of a page. The function that it returns reads the next event, "" after the last.
func (r *rig) events(path string) func() string {
	r.t.Helper()
	request, _ := http.NewRequestWithContext(r.t.Context(), http.MethodGet, r.url+path, nil) // the address is the server's
	request.Header.Set("Accept", eventStream)
	answer, err := r.client.Do(request)
	require.NoError(r.t, err)
	r.t.Cleanup(func() { answer.Body.Close() })
	lines := bufio.NewReader(answer.Body)
	return func() (event string) {
		for !strings.HasSuffix(event, "\n\n") {
			line, err := lines.ReadString('\n')
			if err != nil {
				return ""
			}
			event += line
		}
		return event
	}
}

func TestLive_SaysWhyAPageIsOutOfDate(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	r.set("JobService/Describe", failed(holdfastv1.ErrorReason_ERROR_REASON_NO_LEADER))
	next := r.events("/jobs/j")
	if e := next(); !strings.HasPrefix(e, "event: trouble\ndata: \"The cluster has no leader") {
		t.Errorf("without a leader: %q", e)
	}
	r.set("JobService/Describe", failed(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND))
	if e := next(); !strings.HasPrefix(e, "event: page\n") || !strings.Contains(e, "There is no job") {
		t.Errorf("without the job: %q", e)
	}
	r.console.Close()
	for next() != "" { // it would time out if the stream went on
	}
}

func TestLive_PagesAreBounded(t *testing.T) {
	r := startRig(t)
	for range maxStreams {
		r.events("/nodes")
	}
	if e := r.events("/nodes")(); !strings.Contains(e, "its limit") {
		t.Errorf("one more: %q", e)
	}
	r.want(r.get("/nodes"), 200, "Members")
}

func TestActions_NeedTheFormOfThisBrowser(t *testing.T) {
	const path = "/jobs/j/actions/cancel"
	r := startRig(t)
	form := r.get(path).form("purge", "on")
	other := r.anotherBrowser()
	other.get(path)
	r.want(other.post(path, form), 403, "Nothing was done")
	r.want(r.post(path, url.Values{"job": {"1"}}), 403, "Nothing was done")
	r.want(r.post(path, r.get(path).form("job", "0")), 409, "Another generation")
	r.want(r.post(path, r.get(path).form("purge", strings.Repeat("x", maxFormBytes))), 400, "larger than")
	foreign, _ := http.NewRequest(http.MethodPost, r.url+path, strings.NewReader(form.Encode())) // the address is the server's
	foreign.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Sec-Fetch-Site": {"same-site"}}
	r.want(r.read(r.client.Do(foreign)), 403, "another site")
	if asked := r.requests("JobService/Cancel"); len(asked) > 0 {
		t.Fatalf("it was done: %v", asked)
	}

	// An answer that was lost is asked for again under the same id.
	r.set("JobService/Cancel", failed(holdfastv1.ErrorReason_ERROR_REASON_PROPOSAL_TIMEOUT))
	again := r.post(path, form)
	r.set("JobService/Cancel", nil)
	r.want(r.post(path, again.form("purge", "on")), 200, "The job was canceled.")
	if d := r.get("/jobs/j?done=cancel&until=99999999999"); strings.Contains(d.text, "was canceled") {
		t.Error("a link makes the page say that it was done")
	}
	want := &holdfastv1.CancelRequest{Job: "1", RequestId: form.Get("request"), Purge: true}
	if asked := r.requests("JobService/Cancel"); len(asked) != 2 || !proto.Equal(asked[0], want) || !proto.Equal(asked[1], want) {
		t.Errorf("asked %v, want twice %v", asked, want)
	}
}

func TestActions_SavepointWaitsForItsTurn(t *testing.T) {
	const path = "/jobs/j/actions/savepoint"
	r, pending := startRig(t), true
	r.set("JobService/TriggerSavepoint", func(proto.Message) any {
		if pending {
			pending = false
			return failed(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_PENDING)
		}
		return &holdfastv1.TriggerSavepointResponse{OperationId: "op"}
	})
	if d := r.post(path, r.get(path).form("directory", " /backups \n")); d.path != "/jobs/j/operation?id=op" {
		t.Errorf("it leads to %s", d.path)
	}
	if asked := r.requests("JobService/TriggerSavepoint"); asked[1].(*holdfastv1.TriggerSavepointRequest).Directory != "file:///backups" {
		t.Errorf("asked %v", asked)
	}
}

func TestState_LatestCheckpointGivesWayMeanwhile(t *testing.T) {
	r, job := startRig(t), oddJob()
	r.set("JobService/Describe", &holdfastv1.DescribeResponse{Job: job})
	r.set("StateService/Scan", func(m proto.Message) any {
		if m.(*holdfastv1.ScanRequest).State.CheckpointId == 7 {
			job.Summary.LatestCompletedCheckpoint = 8
			return failed(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_NOT_FOUND)
		}
		return nil
	})
	r.want(r.get("/jobs/j/state?from=latest"), 200, "From checkpoint 8")
	r.want(r.get("/jobs/j/state?from=7"), 404, "It has failed.")
}

func TestExport_APartDoesNotPassForTheWhole(t *testing.T) {
	r := startRig(t)
	r.set("StateService/Scan", func(m proto.Message) any {
		if len(m.(*holdfastv1.ScanRequest).PageToken) > 0 {
			return status.Error(codes.Unavailable, "away")
		}
		return &holdfastv1.ScanResponse{Entries: []*holdfastv1.StateEntry{{Key: make([]byte, 1<<16)}}, NextPageToken: []byte{1}}
	})
	answer, err := r.client.Get(r.url + "/jobs/j/state/export?format=csv")
	require.NoError(t, err)
	defer answer.Body.Close()
	if _, err := io.ReadAll(answer.Body); err == nil {
		t.Error("the file has an ordinary end")
	}
}

func TestDiff_RefusesWhatIsTooLarge(t *testing.T) {
	r, n := startRig(t), 0
	r.set("StateService/Scan", func(proto.Message) any {
		n++
		return &holdfastv1.ScanResponse{Entries: []*holdfastv1.StateEntry{{Key: fmt.Append(nil, n), Value: make([]byte, 2<<20)}}, NextPageToken: []byte{1}}
	})
	r.want(r.get("/jobs/j/state/diff?a=7&b=live"), 422, "up to 100,000 keys and 32 MiB, and checkpoint 7 has more")
}

func TestPages_ShowDroppedRecords(t *testing.T) {
	r := startRig(t)
	r.want(r.get("/"), 200, "12 late")
	r.want(r.get("/jobs/1"), 200, "12 late at ")
}

func TestPages_ShowWhatProgramsReport(t *testing.T) {
	r := startRig(t)
	for path, wanted := range map[string][]string{
		"":                     {"The slowest function is " + odd, "event " + odd, `\x1b` + odd},
		"/metrics":             {"group." + odd, "NaN", "Some metrics are left out"},
		"/logs":                {`\x1b` + odd, "did not answer: n2"},
		"/state?type=int64":    {"Shown as bytes: 54 bytes are not a valid int64."},
		"/records?operator=in": {"value " + odd},
	} {
		d := r.get("/jobs/1" + path)
		for _, want := range wanted {
			r.want(d, http.StatusOK, want)
		}
	}
	if peeks := r.requests("JobService/Peek"); len(peeks) != 1 {
		t.Errorf("only the page of records may sample, but the calls were %v", peeks)
	}
	r.set("JobService/ReadHistory", status.Error(codes.Unimplemented, "the leader is of an earlier release"))
	r.want(r.get("/jobs/1"), http.StatusOK, "Job graph")
}
