//go:build full

package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

const (
	// regulars is how many customers order all the time. The quiet customer orders only when a test says so, and the unknown one fails.
	regulars, quietCustomer, unknownCustomer = 6, 74, 99
	lateOrders                               = 12
)

// shop is testdata/shop.py under traffic. Its nodes run in this process, so that a test can set their clocks.
type shop struct {
	*rig
	program *harness.Operator
	// clockLag is how far the clocks of the nodes are set back.
	clockLag atomic.Int64
}

func startShop(t *testing.T, clockLag time.Duration) *shop {
	s := &shop{rig: startBroker(t, "orders", "customers", "revenue", "orders-failed")}
	s.clockLag.Store(int64(clockLag))
	s.Cluster = harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) {
		usual := daemon.DefaultConfig() // a browser takes too much processor time for the short timeouts of tests
		cfg.HeartbeatInterval, cfg.SessionTimeout, cfg.ReconnectGrace, cfg.StatusInterval = usual.HeartbeatInterval, usual.SessionTimeout, usual.ReconnectGrace, usual.StatusInterval
		cfg.Raft.HeartbeatTimeout, cfg.Raft.ElectionTimeout, cfg.Raft.LeaderLease = time.Second, time.Second, time.Second
		cfg.ConsoleListen, cfg.RESTListen = "127.0.0.1:0", "127.0.0.1:0"
		cfg.Clock = func() time.Time { return time.Now().Add(-time.Duration(s.clockLag.Load())) }
	}})
	for id := range quietCustomer + 1 {
		s.send("customers", id, fmt.Sprintf(`{"country":%q}`, []string{"DE", "FR", "JP"}[id%3]))
	}
	s.start()
	var traffic sync.WaitGroup
	t.Cleanup(traffic.Wait)
	traffic.Go(func() {
		tick := time.Tick(35 * time.Millisecond)
		for i := 0; t.Context().Err() == nil; i++ {
			s.order(1+i%regulars, fmt.Sprintf("%d.%d0", 5+i*37%90, i%10), <-tick)
		}
	})
	s.waitForSample(s.Leader().Index, "event time", func(x *holdfastv1.JobSample) bool { return x.EventTimeLagMs != nil })
	return s
}

func (s *shop) start() { s.program = s.runPython("shop", "shop.py") }

func (s *shop) send(topic string, key int, value string) {
	record := &kgo.Record{Topic: topic, Key: fmt.Append(nil, key), Value: []byte(value)}
	if err := s.producer.ProduceSync(s.t.Context(), record).FirstErr(); err != nil && s.t.Context().Err() == nil {
		s.t.Error(err)
	}
}

func (s *shop) order(customer int, amount string, at time.Time) {
	s.send("orders", customer, fmt.Sprintf(`{"customer":%d,"amount":%q,"at":%d}`, customer, amount, at.UnixMilli()))
}

// waitForSample returns the first sample of the job's history that fits.
func (s *shop) waitForSample(node int, what string, fits func(*holdfastv1.JobSample) bool) (found *holdfastv1.JobSample) {
	s.t.Helper()
	s.Until("a sample with "+what, func() error {
		h, err := holdfastv1.NewJobServiceClient(s.Conn(node)).ReadHistory(s.t.Context(), &holdfastv1.ReadHistoryRequest{Job: "shop"})
		i := slices.IndexFunc(h.GetSamples(), fits)
		if i < 0 {
			return cmp.Or(err, fmt.Errorf("the history is %v", h))
		}
		found = h.Samples[i]
		return nil
	})
	return found
}

// incident sends late orders, and returns the first sample that has them all.
func (s *shop) incident() *holdfastv1.JobSample {
	for range lateOrders {
		s.order(3, "1.00", time.Now().Add(-time.Hour))
	}
	return s.waitForSample(0, "the late orders", func(x *holdfastv1.JobSample) bool { return x.Dropped >= lateOrders })
}

// TestConsole_Shop answers the questions of somebody on call. The incident happens while the clocks of the nodes are ten minutes
// behind and no page is open. Then every node is killed in turn, and returns with the right time.
func TestConsole_Shop(t *testing.T) {
	if harness.AllTLS() {
		t.Skip("the test asks REST without a certificate")
	}
	s := startShop(t, 10*time.Minute)
	incident := s.incident()
	s.clockLag.Store(0)
	leader := s.Leader().Index
	for _, node := range append(s.Followers(), leader) {
		s.Restart(node)
		s.WaitCaughtUp(node)
		s.Until("the restarted node to lead", func() error { return s.Transfer(node, node) })
		s.waitForSample(node, "the time of the incident", func(x *holdfastv1.JobSample) bool { return x.TimeMs == incident.TimeMs })
	}
	now := time.Now()
	s.order(quietCustomer, "700.10", now)
	s.order(quietCustomer, "20.10", now)
	s.order(unknownCustomer, "33.00", now)
	start, end := now.UTC().Truncate(time.Minute), now.UTC().Truncate(time.Minute).Add(time.Minute)

	b := startBrowser(t)
	b.open(s.console(0) + "/jobs/shop/state?state=per-minute/windows-named&key=74")
	b.shows(fmt.Sprintf("74\tOPEN\t%s\t%s\t720.20\t2", start.Format(time.DateTime), end.Format(time.DateTime)))
	s.checkWindow(fmt.Sprintf(`[{"aggregates":{"orders":2,"revenue":"720.20"},"end":%q,"start":%q}]`, end.Format(time.RFC3339), start.Format(time.RFC3339)))
	b.click("First page")
	b.inspect("shop-state")
	b.do("choose", "State", "enrich / right-values")
	b.do("fill", "Key", "74")
	b.click("Show")
	b.shows("74\t" + `{"country":"JP"}`)

	b.click("Jobs")
	b.until("tbody", "the rate, the lag and the dropped records", regexp.MustCompile(`shop\tRUNNING\t[1-9][\d.]*\t\d+\t13\s+12 late, 1 dead-lettered`).MatchString)
	b.inspect("shop-list")
	b.click("shop")
	checkOverview(b, time.UnixMilli(incident.TimeMs))

	b.click("Metrics")
	b.shows("risk_checks\trisk\tcounter", "order_amount\trisk")
	b.inspect("shop-metrics")
	b.click("Records")
	b.do("choose", "Operator", "risk")
	b.click("Take a sample")
	b.shows("Emitted by risk", "country='", "customer 99 has no country")
	b.inspect("shop-records")
	b.click("Logs")
	b.shows("customer 99 is <b>unknown</b>", fmt.Sprintf(":%d\t", s.program.Pid()))
	b.inspect("shop-logs")
}

func checkOverview(b *browser, incident time.Time) {
	var peaks []string // the late orders may be spread over two samples
	for s := range 7 {
		peaks = append(peaks, incident.Add(-time.Duration(s)*time.Second).UTC().Format(time.TimeOnly))
	}
	for _, width := range []int{390, 1280} {
		b.do("view", width, "light")
		b.shows("The slowest function is risk", "Generation 1")
		b.until("figcaption", "the incident", regexp.MustCompile(`Records dropped\s+peak \d+ at (`+strings.Join(peaks, "|")+")").MatchString)
		var first string
		b.ask(&first, "evaluate", `[...document.querySelectorAll(".tiles > div")].filter((e) => e.offsetTop + e.offsetHeight <= innerHeight).map((e) => e.innerText).join()`)
		if !strings.Contains(first, "12 late at per-minute") {
			b.t.Errorf("at %d pixels the first screen has only these tiles: %q", width, first)
		}
	}
	if shown := b.text(`.graph, [aria-label="Operators"], [aria-label^="Totals"]`); strings.Contains(shown, "-dead-l") || !strings.Contains(shown, "revenue") {
		b.t.Errorf("helper operators are not folded away:\n%s", shown)
	}
	b.inspect("shop")
}

// checkWindow compares the windows of the quiet customer, as the command line and REST return them, with JSON whose names are sorted.
func (s *shop) checkWindow(want string) {
	state := s.address(0, "rest_address") + "/api/v1/jobs/shop/operators/per-minute/states/windows-named"
	plainKey := strings.NewReplacer(`"74"`, "74", `"key_hex":"4a00000000000000",`, "")
	for _, answer := range []string{
		s.CommandLine().Must("state", "get", "shop", "74", "--uid", "per-minute", "-o", "json"),
		s.CommandLine().Must("state", "get", "--savepoint", s.Savepoint("shop", s.CheckpointDir("savepoints")), "74", "--uid", "per-minute", "-o", "json"),
		s.get(state + "?decode=true"), s.get(state + "/query?keys=74"),
	} {
		var tree any
		require.NoError(s.t, json.Unmarshal([]byte(answer), &tree))
		if sorted, _ := json.Marshal(tree); !strings.Contains(plainKey.Replace(string(sorted)), `"key":74,"value":`+want) {
			s.t.Errorf("got %s\nwant the key 74 with %s", sorted, want)
		}
	}
}

func (s *shop) get(url string) string {
	answer, err := http.Get(url)
	require.NoError(s.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(s.t, err)
	return string(body)
}
