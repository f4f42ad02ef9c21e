package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// fakeSinks are one of an earlier job, which is finished up to a border, one of the job
// of the same operator, and one that asks.
func fakeSinks() []*holdfastv1.SinkDescription {
	return []*holdfastv1.SinkDescription{
		{Id: "old/out/0", OperatorUid: "out", Opened: true, Published: 5, Units: 2, Records: 20, Bytes: 3000, NodeId: "id1", NodeName: "n1", Border: 7,
			Newest: 7, Topics: []string{"a"}, Problem: &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, Message: "too large", Metadata: map[string]string{"checkpoint": "6", "record": "17"}}},
		{Id: "new/out/0", OperatorUid: "out"},
		{Id: "new/out/1", OperatorUid: "out", SubtaskIndex: 1, Opened: true, Published: 9, Units: 1, Records: 4, Bytes: 40, NodeId: "id2",
			Problem: &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST, Message: "the marker is gone"}},
	}
}

func (f *fakeNode) ResolveSink(_ context.Context, r *holdfastv1.ResolveSinkRequest) (*holdfastv1.ResolveSinkResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.resolved = append(f.resolved, r)
	if r.GetSinkId() != "new/out/1" {
		return nil, refusal(codes.FailedPrecondition, holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE, "the sink asks nobody")
	}
	return &holdfastv1.ResolveSinkResponse{}, known(r.GetJob())
}

func (f *fakeNode) RedirectSink(_ context.Context, r *holdfastv1.RedirectSinkRequest) (*holdfastv1.RedirectSinkResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.decided = append(f.decided, fmt.Sprint(r.GetSinkId(), r.GetTopics(), r.GetProperties(), r.GetAcceptRepeated()))
	return &holdfastv1.RedirectSinkResponse{}, known(r.GetJob())
}

func (f *fakeNode) DiscardOutput(_ context.Context, r *holdfastv1.DiscardOutputRequest) (*holdfastv1.DiscardOutputResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.decided = append(f.decided, fmt.Sprint(r.GetSinkId(), " ", r.GetCheckpoint(), r.GetRecords()))
	return &holdfastv1.DiscardOutputResponse{}, known(r.GetJob())
}

// TestSinks_WaysPast: a name means the sinks that the others wait for.
func TestSinks_WaysPast(t *testing.T) {
	hermetic(t)
	for _, c := range []struct {
		args           string
		code           exit.Code
		stdout, stderr string
		asked          string
	}{
		{"sink redirect sinks out --topic b", exit.OK, "old/out/0: redirected, with 2 units of 20 records that wait\n", "", "old/out/0map[a:b] map[] false"},
		{"sink redirect sinks new/out/0 out/1 --bootstrap-servers k:1 --property x= --yes", exit.OK, "new/out/1: redirected", "",
			"new/out/0map[] map[bootstrap.servers:k:1 x:] true, new/out/1map[] map[bootstrap.servers:k:1 x:] true"},
		{"sink redirect sinks new/out/0 --topic x", exit.Usage, "", "choose one with --topic OLD=NEW", ""},
		{"sink redirect sinks out", exit.Usage, "", "say where the output is to go", ""},
		{"sink redirect sinks out --property x", exit.Usage, "", "must be NAME=VALUE", ""},
		{"sink redirect sinks nothing --topic b", exit.NotFound, "", "has no unfinished sink nothing", ""},
		{"sink discard sinks out --all", exit.OK, "old/out/0: 2 units with 20 records are given up\n", "", "old/out/0 7 []"},
		{"sink discard sinks old/out/0 --checkpoint 6 -o json", exit.OK, `"id": "old/out/0"`, "", "old/out/0 6 []"},
		{"sink discard sinks out/0 --record 17,18", exit.OK, "old/out/0: 2 records are given up\n", "", "old/out/0 6 [17 18]"},
		{"sink discard sinks new/out/0 --record 17", exit.Refused, "", "name the record's checkpoint", ""},
		{"sink discard sinks new/out/0 --record 17 --checkpoint 3", exit.OK, "", "", "new/out/0 3 [17]"},
		{"sink discard sinks out", exit.Usage, "", "say what to discard", ""},
		{"sink discard sinks out --all --record 1", exit.Usage, "", "say what to discard", ""},
	} {
		f := startFake(t)
		code, stdout, stderr := invoke(f, strings.Fields(c.args)...)
		if got := strings.Join(f.decided, ", "); code != c.code || !strings.Contains(stdout, c.stdout) || !strings.Contains(stderr, c.stderr) || got != c.asked {
			t.Errorf("holdfast %s: exit code %d, want %d\ngot  %q, %q, %q\nwant %q, %q, %q", c.args, code, c.code, stdout, stderr, got, c.stdout, c.stderr, c.asked)
		}
	}
}

const fakeSinkTable = "ID         PUBLISHED   UNITS  RECORDS  SIZE     UP TO  NODE  PROBLEM\n" +
	"old/out/0  5           2      20       2.9 KiB  7      n1    EXTERNAL: too large\n"

func TestSinks_Commands(t *testing.T) {
	hermetic(t)
	for _, c := range []struct {
		args           string
		code           exit.Code
		stdout, stderr string
	}{
		{"sink list sinks", exit.OK, fakeSinkTable + "new/out/0  not opened  0      0        0 B      -      -     -\n" +
			"new/out/1  9           1      4        40 B     -      id2   SINK_MARKER_LOST: the marker is gone\n\na sink needs a decision about its waiting output: `holdfast sink resolve --help`\n", ""},
		{"sink list sinks -o json", exit.OK, `"border": 7`, ""},
		{"sink list counts", exit.OK, "the job has no exactly-once sinks", ""},
		{"sink list nobody", exit.NotFound, "", "JOB_NOT_FOUND"},
		{"sink list --savepoint /sp/sinks", exit.OK, fakeSinkTable[:3], ""},
		{"sink list --savepoint /sp/sinks -o json", exit.OK, `"records": 20`, ""},
		{"sink list --checkpoint file:///sp/a", exit.OK, "the snapshot has no exactly-once sinks\n", ""},
		{"describe sinks", exit.OK, "SINK   PUBLISHED   UNITS", ""},
		{"describe sinks -o json", exit.OK, `"published": 9`, ""},
		{"savepoint sinks", exit.OK, "savepoint of checkpoint 8 written", "3 units of output are not published yet"},
		{"stop sinks -o json", exit.OK, `"unpublished_units": 3`, "`holdfast sink list sinks`"},
		{"sink resolve sinks out/1 --published", exit.OK, "new/out/1: 1 units with 4 records count as published\n", ""},
		{"sink resolve sinks new/out/1 --not-published", exit.OK, "new/out/1: 1 units with 4 records are being published\n", ""},
		{"sink resolve sinks --all --published -o json", exit.OK, `"decision": "PUBLISHED"`, ""},
		{"sink resolve sinks out/0 --published", exit.Usage, "", "has several sinks named out/0"},
		{"sink resolve sinks out/7 --published", exit.NotFound, "", "has no unfinished sink out/7"},
		{"sink resolve sinks old/out/0 --published", exit.Refused, "", "JOB_STATE: the sink asks nobody"},
		{"sink resolve counts --all --published", exit.Refused, "", "no sink of counts needs a decision"},
		{"sink resolve sinks out/1", exit.Usage, "", "give --published or --not-published"},
		{"sink resolve sinks out/1 --published --not-published", exit.Usage, "", "give --published or --not-published"},
		{"sink resolve sinks --published", exit.Usage, "", "needs JOB SINK"},
		{"sink resolve sinks out/1 --all --published", exit.Usage, "", "takes only JOB"},
	} {
		f := startFake(t)
		code, stdout, stderr := invoke(f, strings.Fields(c.args)...)
		if code != c.code || !strings.Contains(stdout, c.stdout) || !strings.Contains(stderr, c.stderr) {
			t.Errorf("holdfast %s: exit code %d, want %d\ngot  %q, %q\nwant %q, %q", c.args, code, c.code, stdout, stderr, c.stdout, c.stderr)
		}
		for _, r := range f.resolved {
			if r.GetJob() != "sinks" || r.GetRequestId() == "" || r.GetPublished() == strings.Contains(c.args, "--not-published") {
				t.Errorf("holdfast %s asked for %v", c.args, r)
			}
		}
	}
}
