//go:build full

package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// bench runs a measurement and reads its report.
func bench(t *testing.T, report any, args ...string) {
	t.Helper()
	bin := harness.RequireEnv(t, harness.EnvBin)[0]
	cmd := exec.Command(filepath.Join(bin, "holdfast"), append([]string{"bench", "-o", "json"}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("holdfast bench %v: %v", args, err)
	}
	if err := json.Unmarshal(out, report); err != nil {
		t.Fatalf("holdfast bench %v said %s: %v", args, out, err)
	}
	t.Logf("holdfast bench %v: %s", args, out)
}

// A measurement with nodes of its own has no TLS, whatever the shell has for other
// clusters: its operator would look for authorities that these nodes know nothing of.
func TestBench_TLSOfTheShellIsNotForItsOwnNodes(t *testing.T) {
	for _, v := range []string{"HOLDFAST_TLS_CA_FILE", "HOLDFAST_TLS_CERT_FILE", "HOLDFAST_TLS_KEY_FILE"} {
		t.Setenv(v, filepath.Join(t.TempDir(), "none"))
	}
	var r struct {
		Rows []struct {
			Counted uint64 `json:"counted_records"`
		}
	}
	bench(t, &r, "jobs", "--jobs", "2", "--warm-up", "2s", "--duration", "3s")
	if len(r.Rows) != 1 || r.Rows[0].Counted == 0 {
		t.Error("nothing was counted")
	}
}

// TestBench_Publish runs the measurement of output with few records: it compares what
// readers see before it tells anything, and nothing else was in the output.
func TestBench_Publish(t *testing.T) {
	var r struct {
		Rows []struct {
			Guarantee string
			PerSecond struct{ Rounds int } `json:"per_second"`
		}
		Ratio   struct{ Rounds int }
		Latency []struct{ Seen struct{ Count int } }
	}
	bench(t, &r, "publish", "--bootstrap-servers", sharedBroker(t).address, "--records", "20000", "--rounds", "1", "--partitions", "2",
		"--interval", "200ms", "--rate", "500", "--duration", "1s")
	if len(r.Rows) != 2 || r.Rows[0].Guarantee != "exactly-once" || r.Rows[0].PerSecond.Rounds != 1 || r.Ratio.Rounds != 1 {
		t.Errorf("turns: %+v", r)
	}
	if len(r.Latency) != 3 || r.Latency[0].Seen.Count != 500 {
		t.Errorf("times: %+v", r.Latency)
	}
}

// TestBench_Recovery kills one operator and one leader of a job with few keys: every count is
// compared before it tells anything.
func TestBench_Recovery(t *testing.T) {
	type spread struct{ Rounds int }
	var r struct {
		First   spread `json:"operator_killed_first_record_ms"`
		After   spread `json:"leader_killed_ratio"`
		Counted int    `json:"counted_records"`
	}
	bench(t, &r, "recovery", "--bootstrap-servers", sharedBroker(t).address, "--keys", "1000", "--rate", "1000", "--kills", "1", "--interval", "200ms")
	if r.First.Rounds != 1 || r.After.Rounds != 1 || r.Counted <= 1000 {
		t.Errorf("%+v", r)
	}
}

// TestBench_ManyJobs: programs that know all nodes spread over them by themselves. The measurement compares what every job
// has counted; how fast they are is for a quiet machine to say.
func TestBench_ManyJobs(t *testing.T) {
	var r struct {
		Rows []struct {
			Jobs        int
			Counted     int64   `json:"counted_records"`
			MostStreams float64 `json:"most_streams_ratio"`
			Checkpoint  float64 `json:"checkpoint_mean_ms"`
		}
	}
	bench(t, &r, "jobs", "--jobs", "60", "--warm-up", "2s", "--duration", "3s")
	if len(r.Rows) != 1 || r.Rows[0].Jobs != 60 || r.Rows[0].Counted < 60 || r.Rows[0].Checkpoint <= 0 {
		t.Fatalf("the report is %+v", r)
	}
	if r.Rows[0].MostStreams > 0.6 {
		t.Errorf("one node has %.0f %% of the streams", 100*r.Rows[0].MostStreams)
	}
}
