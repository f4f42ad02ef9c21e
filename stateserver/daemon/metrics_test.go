package daemon

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

var update = flag.Bool("update", false, "write docs/reference/metrics.md")

// The page of the metrics, and the alert rules that it shows.
const metricsPage, alertRules = "../../docs/reference/metrics.md", "../../docs/alerts.yaml"

// startNode starts a cluster of one with a port for metrics.
func startNode(t *testing.T, change func(*Config)) *Daemon {
	t.Helper()
	cfg := DefaultConfig()
	cfg.DataDir, cfg.Listen, cfg.PeerListen, cfg.MetricsListen = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	cfg.Raft.HeartbeatTimeout, cfg.Raft.NoFsync, cfg.Logger = 50*time.Millisecond, true, slog.New(slog.DiscardHandler)
	if change != nil {
		change(&cfg)
	}
	d, err := Start(context.Background(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = d.Close() })
	return d
}

func get(t *testing.T, d *Daemon, path string) (int, string) {
	t.Helper()
	r, err := http.Get("http://" + d.MetricsAddress() + path)
	require.NoError(t, err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return r.StatusCode, string(b)
}

func waitReady(t *testing.T, d *Daemon) {
	t.Helper()
	var body string
	await.Until(t, await.Patience(), "the node to be ready", func() bool {
		code, said := get(t, d, "/readyz")
		body = said
		return code == http.StatusOK
	}, func() string { return body })
}

// TestHTTP_HealthAndMetrics: a lone node is alive and becomes ready, and its
// metrics can be read.
func TestHTTP_HealthAndMetrics(t *testing.T) {
	d := startNode(t, nil)
	waitReady(t, d)
	if code, body := get(t, d, "/healthz"); code != http.StatusOK || body != "ok\n" {
		t.Errorf("/healthz: %d %q", code, body)
	}
	code, body := get(t, d, "/metrics")
	for _, want := range []string{"holdfast_raft_is_leader 1", "holdfast_stateserver_ready 1", "process_resident_memory_bytes", "go_goroutines"} {
		if code != http.StatusOK || !strings.Contains(body, want) {
			t.Errorf("/metrics: %d, without %q", code, want)
		}
	}
	if code, _ := get(t, d, "/debug/pprof/"); code != http.StatusNotFound {
		t.Errorf("/debug/pprof/ is served without debug.pprof: %d", code)
	}
	file, err := os.ReadFile(d.cfg.DataDir + "/" + daemonFile)
	if err != nil || !strings.Contains(string(file), `"metrics_address":"`+d.MetricsAddress()+`"`) {
		t.Errorf("%s does not tell the port: %s, %v", daemonFile, file, err)
	}
}

// TestHTTP_PprofWhereAsked and nowhere else.
func TestHTTP_PprofWhereAsked(t *testing.T) {
	d := startNode(t, func(c *Config) { c.Pprof = true })
	if code, body := get(t, d, "/debug/pprof/"); code != http.StatusOK || !strings.Contains(body, "goroutine") {
		t.Errorf("/debug/pprof/: %d", code)
	}
}

// TestHTTP_ReadyWhileItWaits: a node that reads its log is not ready and says why. One that
// is waiting for the other initial members is: who starts one after the other waits for it.
func TestHTTP_ReadyWhileItWaits(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MetricsListen = "127.0.0.1:0"
	p, err := listenHTTP(cfg, newRegistry())
	require.NoError(t, err)
	defer p.close()
	d := &Daemon{metrics: p}
	if code, _ := get(t, d, "/healthz"); code != http.StatusOK {
		t.Errorf("/healthz: %d", code)
	}
	if code, body := get(t, d, "/readyz"); code != http.StatusServiceUnavailable || !strings.Contains(body, "reads its log") {
		t.Errorf("/readyz: %d %q", code, body)
	}
	p.waits()
	if code, body := get(t, d, "/readyz"); code != http.StatusOK || body != "ok: this node is waiting for the other initial members\n" {
		t.Errorf("/readyz: %d %q", code, body)
	}
	if code, body := get(t, d, "/readyz/serving"); code != http.StatusServiceUnavailable {
		t.Errorf("/readyz/serving: %d %q", code, body)
	}
}

// TestMetrics_PageIsTheRegistry compares docs/reference/metrics.md with what a node
// registers. `make docs` writes it.
func TestMetrics_PageIsTheRegistry(t *testing.T) {
	d := startNode(t, nil)
	waitReady(t, d)
	want := metricsPageText(t, d)
	if *update {
		require.NoError(t, os.WriteFile(metricsPage, []byte(want), 0o644))
	}
	got, err := os.ReadFile(metricsPage)
	require.NoError(t, err)
	if !bytes.Equal(got, []byte(want)) {
		t.Error("docs/reference/metrics.md is not what a node registers; run `make docs`")
	}
}

// Prometheus gives each series the labels job and instance; those of a node under the same names are renamed, and what is
// grouped by them is wrong without a word.
func TestMetrics_LabelsAreNotThoseOfPrometheus(t *testing.T) {
	d := startNode(t, nil)
	waitReady(t, d)
	for _, m := range metricsOf(t, d) {
		for label := range strings.SplitSeq(m.labels, "`, `") {
			if label == "job" || label == "instance" || strings.HasPrefix(label, "exported_") {
				t.Errorf("%s has the label %s, which is Prometheus' own", m.name, label)
			}
		}
	}
}

var (
	metricName = regexp.MustCompile(`holdfast_[a-z_]+`)
	grouping   = regexp.MustCompile(`by \(([a-z_, ]+)\) \((?:rate\()?(holdfast_[a-z_]+)`)
)

// The alert rules are about metrics that there are, and group by labels that those have. `make check-alerts` tests what
// they say.
func TestMetrics_AlertsAreOfTheRegistry(t *testing.T) {
	d := startNode(t, nil)
	waitReady(t, d)
	labels := map[string]string{}
	for _, m := range metricsOf(t, d) {
		labels[m.name] = m.labels
	}
	rules, err := os.ReadFile(alertRules)
	require.NoError(t, err)
	names := metricName.FindAllString(string(rules), -1)
	if len(names) < 10 {
		t.Fatalf("the rules name %d metrics", len(names))
	}
	for _, name := range names {
		if _, ok := labels[strings.TrimSuffix(name, "_bucket")]; !ok {
			t.Errorf("the rules are about %s, which no node has", name)
		}
	}
	for _, g := range grouping.FindAllStringSubmatch(string(rules), -1) {
		for label := range strings.SplitSeq(g[1], ", ") {
			if label != "instance" && label != "le" && !strings.Contains(labels[g[2]], label) {
				t.Errorf("the rules group %s by %s, and it has only `%s`", g[2], label, labels[g[2]])
			}
		}
	}
}

// described is what a description prints; nothing else of it can be read.
var described = regexp.MustCompile(`^Desc\{fqName: "([^"]+)", help: "(.*)", unit: "[^"]*", constLabels: \{\}, variableLabels: \{([^}]*)\}`)

type metric struct{ name, kind, labels, help string }

// metricsOf lists what the registry of a node describes, and the types of what
// a scrape shows.
func metricsOf(t *testing.T, d *Daemon) []metric {
	t.Helper()
	_, text := get(t, d, "/metrics")
	parser := expfmt.NewTextParser(model.UTF8Validation)
	shown, err := parser.TextToMetricFamilies(strings.NewReader(text))
	require.NoError(t, err)
	ch := make(chan *prometheus.Desc)
	go func() {
		d.registry.Describe(ch)
		close(ch)
	}()
	var out []metric
	for desc := range ch {
		m := described.FindStringSubmatch(desc.String())
		if m == nil || !strings.HasPrefix(m[1], "holdfast_") {
			continue // Go's and the process's own
		}
		out = append(out, metric{m[1], kindOf(t, m[1], shown), strings.ReplaceAll(m[3], ",", "`, `"), strings.ReplaceAll(m[2], `\"`, `"`)})
	}
	slices.SortFunc(out, func(a, b metric) int { return strings.Compare(a.name, b.name) })
	return out
}

// kindOf tells the type; of what has no series yet the name does, which is
// checked where there is one.
func kindOf(t *testing.T, name string, shown map[string]*dto.MetricFamily) string {
	t.Helper()
	byName := "gauge"
	if strings.HasSuffix(name, "_total") {
		byName = "counter"
	} else if strings.HasSuffix(name, "_histogram") {
		byName = "histogram"
	}
	f := shown[name]
	if f == nil {
		return byName
	}
	kind := strings.ToLower(f.GetType().String())
	if kind != byName && kind != "histogram" {
		t.Errorf("%s is a %s, its name says %s", name, kind, byName)
	}
	return kind
}

var subsystems = []struct{ name, title, about string }{
	{"raft", "The replicated log", "Each node reports about itself."},
	{"coordinator", "Jobs and checkpoints", "Every up-to-date node reports the same values, so query one node or use `max`, not `sum`. Counters with the label `job_name` survive a node's restart. Other counters restart at zero, and then count the log entries that the node replays."},
	{"keyed", "State of the memory backend", "Every node reports the same values."},
	{"stateserver", "Operator streams and output", "Each node reports on its workers' connections (*streams*) and the output that it publishes."},
	{"exchange", "Records between subtasks", "Each node reports about the subtasks whose workers are connected to it."},
	{"backup", "Backups", "The leader reports on [scheduled backups](../guides/operations.md#back-up)."},
}

func metricsPageText(t *testing.T, d *Daemon) string {
	var b strings.Builder
	introduction, err := os.ReadFile("testdata/metrics.md")
	require.NoError(t, err)
	rules, err := os.ReadFile(alertRules)
	require.NoError(t, err)
	var alerts []string
	for line := range strings.Lines(string(rules)) {
		if name, found := strings.CutPrefix(strings.TrimSpace(line), "- alert: "); found {
			alerts = append(alerts, "`"+name+"`")
		}
	}
	b.WriteString(strings.Replace(string(introduction), "{alerts}", strings.Join(alerts, ", "), 1))
	all := metricsOf(t, d)
	listed := 0
	for _, s := range subsystems {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n", s.title, s.about)
		for _, m := range all {
			if !strings.HasPrefix(m.name, "holdfast_"+s.name+"_") {
				continue
			}
			listed++
			labels := ""
			if m.labels != "" {
				labels = "`" + m.labels + "`"
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.name, m.kind, labels, m.help)
		}
	}
	if listed != len(all) {
		t.Errorf("%d of %d metrics belong to a subsystem of the page", listed, len(all))
	}
	return b.String()
}
