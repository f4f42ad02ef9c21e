//go:build full

package soak

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/raftstore"
)

const (
	recordBytes = "holdfast_coordinator_records_bytes"
	// heapOfRecords is how much memory the records of jobs take for each byte of their encoding.
	heapOfRecords = 4
	// cachedEntries is how many of the newest log entries a node has in memory.
	cachedEntries = 4096
)

// nodeProcess is a node as its daemon.json describes it.
type nodeProcess struct {
	Pid     int    `json:"pid"`
	Address string `json:"metrics_address"`
}

func (r *rig) findNode(dataDir string) (n nodeProcess) {
	text, err := os.ReadFile(filepath.Join(dataDir, "daemon.json"))
	require.NoError(r.t, err)
	require.NoError(r.t, json.Unmarshal(text, &n))
	return n
}

func (r *rig) lastingNode() nodeProcess { return r.findNode(r.cluster.Node(lasting).DataDir) }

func (n nodeProcess) metrics() (map[string]float64, error) {
	page, err := get(n.Address, "/metrics")
	if err != nil {
		return nil, err
	}
	metrics := map[string]float64{}
	for line := range strings.SplitSeq(page, "\n") {
		if at := strings.LastIndexByte(line, ' '); at > 0 && line[0] != '#' {
			if metrics[line[:at]], err = strconv.ParseFloat(line[at+1:], 64); err != nil {
				return nil, err
			}
		}
	}
	return metrics, nil
}

// sample adds the series of a node's process. The records of ended jobs, and `retained` further bytes, do not count.
func (n nodeProcess) sample(s sample, name string, metrics map[string]float64, retained float64) error {
	s.level(name+": metric series", float64(len(metrics)), slack{amount: 8})
	return sampleGoProcess(s, name, n.Pid, n.Address, retained+heapOfRecords*metrics[recordBytes])
}

// logCacheBytes estimates the log entries in the memory of a node whose leader never changes. The allocator rounds their sizes up.
func logCacheBytes(metrics map[string]float64) float64 {
	entries := min(sinceSnapshot(metrics)+float64(raftstore.DefaultConfig().TrailingLogs), metrics["holdfast_raft_last_index"], cachedEntries)
	return entries * entryBytes(metrics) * 17 / 16
}

// sinceSnapshot returns the number of log entries after the newest snapshot.
func sinceSnapshot(metrics map[string]float64) float64 {
	return metrics["holdfast_raft_last_index"] - metrics["holdfast_raft_snapshot_index"]
}

// entryBytes returns the average size of a log entry.
func entryBytes(metrics map[string]float64) float64 {
	return metrics["holdfast_raft_log_written_bytes_total"] / metrics["holdfast_raft_log_entries_written_total"]
}

func (r *rig) sampleWorkers(s sample) error {
	inGo, inPython := r.programs[0], r.programs[1]
	blocks, err := fetchNumber(inPython.probe, "/", "blocks")
	s.level("Python worker: live memory blocks", blocks, slack{amount: 1000})
	return errors.Join(err, sampleProcess(s, "Python worker", inPython.worker.Pid(), 0), sampleGoProcess(s, "Go worker", inGo.worker.Pid(), inGo.probe, 0))
}

// sampleGoProcess adds the series of a process that serves profiles. Bounded retentions explain `retained` bytes of its heap.
func sampleGoProcess(s sample, name string, pid int, address string, retained float64) error {
	heap, heapErr := fetchNumber(address, "/debug/pprof/heap?gc=1&debug=1", "# HeapAlloc =")
	s.levelBeside(name+": live heap", heap, retained, slack{amount: 256 * kiB, share: 0.02})
	goroutines, err := fetchNumber(address, "/debug/pprof/goroutine?debug=1", "goroutine profile: total")
	s.level(name+": goroutines", goroutines, slack{amount: 5})
	return errors.Join(heapErr, err, sampleProcess(s, name, pid, 2*retained)) // the collector lets the heap double
}

// sampleProcess adds what the kernel knows of a process. The mapped pages of files do not count, because the kernel can drop them.
func sampleProcess(s sample, name string, pid int, retained float64) error {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return harness.Stop("the %s has ended: %w", name, err)
	}
	resident, residentErr := numberAfter(string(status), "RssAnon:")
	s.levelBeside(name+": resident bytes", resident*kiB, retained, slack{amount: 3 * miB, share: 0.1})
	threads, threadsErr := numberAfter(string(status), "Threads:")
	s.level(name+": threads", threads, few)
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	s.level(name+": open files", float64(len(files)), slack{amount: 5})
	return errors.Join(residentErr, threadsErr, err)
}

// saveProfiles keeps what is needed to find a leak: `go tool pprof -diff_base` compares the heaps of two periods.
func (r *rig) saveProfiles(dir string, period int) {
	addresses := map[string]string{"lasting-node": r.lastingNode().Address, "private-node": r.command.node.Address, "go-worker": r.programs[0].probe}
	for name, address := range addresses {
		for _, profile := range []string{"heap", "goroutine"} {
			content, err := get(address, "/debug/pprof/"+profile)
			require.NoError(r.t, err)
			require.NoError(r.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%s-%d.pprof", name, profile, period)), []byte(content), 0o644))
		}
	}
}

func get(address, path string) (string, error) {
	client := http.Client{Timeout: harness.Patience()}
	answer, err := client.Get("http://" + address + path)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s answers %s", address, path, answer.Status)
	}
	return string(body), err
}

func fetchNumber(address, path, label string) (float64, error) {
	page, err := get(address, path)
	if err != nil {
		return 0, err
	}
	return numberAfter(page, label)
}

func numberAfter(text, label string) (n float64, _ error) {
	_, rest, _ := strings.Cut(text, label)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		return 0, fmt.Errorf("expected a number after %q: %w", label, err)
	}
	return n, nil
}
