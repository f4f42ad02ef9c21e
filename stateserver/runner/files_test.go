package runner_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestConnectorSource_NamesFileAndLine(t *testing.T) {
	long(t)
	c := cluster(t, 1)
	name := filepath.Join(c.FilesDir(), "orders.jsonl")
	require.NoError(t, os.WriteFile(name, []byte("{\"at\":\"1970-01-01T00:00:01Z\"}\n{oops\n{}\n{\"at\":5}\n"), 0o600))
	program := func(action string) *program {
		return newProgram(t, fmt.Sprintf(`job_name: %q
			steps { uid: "source" connector_source { connector: "filesystem" paths: %q with_positions: true with_timestamps: true
				properties { key: "format" value: "json" } properties { key: "event-time" value: "at" } } }
			steps { uid: "place" inputs { step: 0 } function {} }
			steps { uid: "print" inputs { step: 1 } function { sink: true } }`, action, "file://"+name), functions{"place": func(r *record) error {
			r.emit(0, nil, fmt.Sprintf("%s %d at %d", cells(r.Records.Topics)[r.index], r.Records.Offsets[r.index], r.time()))
			return nil
		}}).set("execution.record-errors.action", action)
	}
	same(t, program("skip").finish(c).lines("print"), "file://"+name+" 1 at 1000", "file://"+name+" 4 at 5")
	if n := c.MustDescribe("skip").Summary.Skipped; n != 2 {
		t.Errorf("%d records were skipped, want 2", n)
	}
	for _, action := range []string{"fail", "retry"} {
		end := program(action).start(c.Addresses()...)()
		contains(t, fmt.Sprint(end.ExitStatus, " ", end.Reason, " ", end.Message), "78 TOO_MANY_FAILED_RECORDS", "orders.jsonl line 2", "{oops")
	}
}
