package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestFlink_EveryKeyIsKnown: none of the names that Flink ever had is taken for a misspelled one.
func TestFlink_EveryKeyIsKnown(t *testing.T) {
	list, err := os.ReadFile(filepath.Join("testdata", "flink-keys.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		key := strings.TrimSpace(line)
		if strings.HasPrefix(key, "#") || bySpelling()[key] != nil {
			continue
		}
		if _, _, known := flinkKey(key, "x"); !known {
			t.Errorf("%s is not known", key)
		}
	}
}

func TestFlink_TableHasNoKeyOfOurs(t *testing.T) {
	for key := range flinkKeys().Ignored {
		if bySpelling()[key] != nil {
			t.Errorf("%s is a key, and in flink.json", key)
		}
	}
	for text, word := range flinkKeys().Values {
		if v, problems := loadText(t, "state.backend.type: "+text+"\n"); problems != nil || v.Config.Job.StateBackend != word {
			t.Errorf("%s: %q, %q", text, v.Config.Job.StateBackend, problems)
		}
	}
}

func TestFlink_KeysWithoutEffectAreNoted(t *testing.T) {
	for text, want := range map[string]string{
		"heartbeat.interval: 10000": "heartbeat.interval (line 1): set heartbeat-interval",
		"jobmanager:\n  rpc:\n    address: x\n    port: 6123\n  memory.process.size: 1600m": "jobmanager.rpc.address (line 3): HOLDFAST_ADDRESS says where programs find the nodes\n" +
			"jobmanager.rpc.port (line 4), jobmanager.memory.process.size (line 5): delete them, or leave them",
		"state.backend: {type: rocksdb, rocksdb: {localdir: /x}}":                 "state.backend.rocksdb.localdir (line 1): set state.directory",
		"execution.checkpointing: {unaligned: true}":                              "execution.checkpointing.unaligned (line 1): delete it, or leave it",
		"execution.checkpointing: {unaligned: {enabled: true}}":                   "execution.checkpointing.unaligned (line 1): delete it, or leave it",
		"high-availability: {type: zookeeper}":                                    "high-availability (line 1): a cluster of three nodes is highly available by itself",
		"high-availability: NONE":                                                 "high-availability (line 1): a cluster of three nodes is highly available by itself",
		"metrics.reporters: [a, b]":                                               "metrics.reporters (line 1): set metrics-listen, where Prometheus reads the metrics of a node",
		"taskmanager:":                                                            "taskmanager (line 1): delete it, or leave it",
		"blob.server.port: 1\nblob.server.port: 2":                                "blob.server.port (line 1), blob.server.port (line 2): delete them, or leave them",
		"web.access-control-allow-origin: '*'\nname: a":                           "web.access-control-allow-origin (line 1): delete it, or leave it",
		"name: a\nenv.java.opts: '-Da=b: c'\nexecution.runtime-mode: streaming\n": "env.java.opts (line 2): there is no JVM; memory is bounded by GOMEMLIMIT and state.cache-size\nexecution.runtime-mode (line 3): delete it, or leave it",
	} {
		r, problems := loadText(t, text)
		var got []string
		for _, n := range r.Notes {
			_, after, _ := strings.Cut(n, "hf.yaml: of Flink, without effect here: ")
			got = append(got, after)
		}
		if problems != nil || strings.Join(got, "\n") != want {
			t.Errorf("%s:\ngot  %q, %q\nwant %q", text, got, problems, want)
		}
	}
}

// What would change a result, or what others can read, is never ignored, and neither is a
// misspelled key.
func TestFlink_RefusedKeys(t *testing.T) {
	for text, want := range map[string]string{
		"execution.runtime-mode: BATCH":                          "execution.runtime-mode: this key of Flink is not supported: programs run as STREAMING",
		"fs.s3a.encryption.context: a=b":                         "fs.s3a.encryption.context: this key of Flink is not supported: files would be written without it",
		"execution.checkpointing.intervall: 1 s":                 "execution.checkpointing.intervall: there is no such key; did you mean execution.checkpointing.interval?",
		"excution.checkpointing.interval: 1 s":                   "excution.checkpointing.interval: there is no such key; did you mean execution.checkpointing.interval?",
		"state: {chekpoints: {dir: \"file:///x\"}}":              "state.chekpoints: there is no such key",
		"restart-strategy: {fixed-delay: {atempts: 1}}":          "restart-strategy.fixed-delay.atempts: there is no such key; did you mean restart-strategy.fixed-delay.attempts?",
		"name: a\nenv.java.opts: -Da=b: c":                       "it is not YAML: mapping values are not allowed",
		"blob.server.port: 6124\nname: a\nx: [\nrest.port: 8081": "it is not YAML: did not find expected ',' or ']'",
	} {
		if _, got := loadText(t, text); len(got) != 1 || !strings.Contains(got[0], ": "+want) {
			t.Errorf("%s:\ngot  %q\nwant %q", text, got, want)
		}
	}
}

// TestFlink_ValuesBeyondBounds: what Flink takes is taken where no result depends on it.
func TestFlink_ValuesBeyondBounds(t *testing.T) {
	r, problems := loadText(t, `
restart-strategy.type: fixed-delay
restart-strategy.fixed-delay: {attempts: 0, delay: 0 s}
restart-strategy.failure-rate.delay: 0
restart-strategy.exponential-delay.jitter-factor: 0
execution.checkpointing.data-inline-threshold: 0
execution.checkpointing.max-concurrent-checkpoints: 3
state.checkpoints.num-retained: 150
parallelism.default: 4
`)
	j := r.Config.Job
	if problems != nil || j.Restart.FixedDelay != (FixedDelay{0, time.Millisecond}) || j.Restart.FailureRate.Delay != time.Millisecond ||
		j.Restart.ExponentialDelay.JitterFactor != 0.001 || j.Checkpointing.InlineThreshold != 1 || j.Checkpointing.MaxConcurrent != 1 || j.Checkpointing.NumRetained != 100 || j.Parallelism != 4 {
		t.Errorf("%q, %+v", problems, j)
	}
	if notes := strings.Join(r.Notes, "\n"); !strings.Contains(notes, "max-concurrent-checkpoints: 3 is above the maximum, 1: ") || !strings.Contains(notes, "; 1 counts") {
		t.Errorf("notes: %s", notes)
	}
}
