//go:build full

package console

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// TestConsole_PagesWhileTheLeaderIsKilled goes through the pages of a job at a follower. The leader is killed while the history of
// checkpoints is open, and at last the node of the console itself.
func TestConsole_PagesWhileTheLeaderIsKilled(t *testing.T) {
	r, b := startRig(t, harness.Options{}), startBrowser(t)
	r.run("payments", r.payments)
	r.run(longName, func(env *holdfast.StreamExecutionEnvironment) {
		holdfast.FromSource(env, "ticks", datagen.NewSource(datagen.Options{RecordsPerSecond: 10}), holdfast.SimpleStringSchema).PrintTo(&strings.Builder{})
	})
	r.produce("payments", "alice", "bob")
	if err := r.Cancel(longName); err != nil {
		t.Fatal(err)
	}
	leader, node := r.Leader(), r.Followers()[0]

	b.open(r.console(node))
	b.shows("RUNNING", "CANCELED", longName, "3 / 3")
	b.inspect("overview")
	b.click(longName)
	b.shows("CANCELED")
	b.inspect("ended")

	b.click("Jobs", "payments")
	b.shows("The slowest function is enrich", "behind", "Records read a second")
	b.until(".tag.bad", "the edge on which the source waits", func(text string) bool {
		return strings.HasPrefix(text, "REBALANCE") && strings.Contains(text, "/swaits")
	})
	b.inspect("job")

	// By the keyboard alone; an update keeps the focus where it is.
	b.do("tabTo", "clicks")
	before := b.text(".about")
	b.until(".about", "an update", func(text string) bool { return text != before })
	b.do("press", "Enter")
	b.shows("Subtasks of clicks", markup, quotes)
	b.do("clickOn", `.box[href$="/payments"]`)
	b.shows("Subtasks of payments", "Splits at the last checkpoint", "Watermarks")
	b.inspect("operator")

	b.click("Checkpoints")
	b.shows("Latest completed checkpoint", "COMPLETED")
	b.inspect("checkpoints")
	b.click("History")
	b.do("evaluate", "window.sameDocument = true")
	completed := r.Checkpoints("payments").GetCounts().GetCompleted()
	newest := r.Completed("payments")
	r.Kill(leader.Index)
	b.until("tbody tr:first-child td:first-child", "checkpoints of the next leader", func(text string) bool {
		var id uint64
		_, err := fmt.Sscan(text, &id)
		return err == nil && id > newest+2
	})
	var same bool
	b.ask(&same, "evaluate", "window.sameDocument")
	if !same {
		t.Error("the page was loaded again")
	}
	b.inspect("history")
	b.click("Summary")
	var summed uint64
	if _, err := fmt.Sscanf(b.text("h2"), "Summary of %d", &summed); err != nil || summed <= completed {
		t.Errorf("the summary is of %d checkpoints (%v), and the leader before had completed %d", summed, err, completed)
	}
	b.inspect("summary")
	b.do("click", "Configuration", ".subtabs")
	b.shows("exactly once", "Retained checkpoints")
	b.inspect("checkpoint-configuration")
	b.do("click", "Overview", ".subtabs")
	b.do("clickOn", ".facts a")
	b.shows("balance/1", "Start delay")
	b.inspect("checkpoint")

	b.click("Exceptions")
	r.failing.Store(true)
	b.shows("no customer "+markup, "enrich/", "USER")
	b.inspect("exceptions")
	b.click("Sinks")
	b.shows("balances/0", "PUBLISHING")
	b.inspect("sinks")
	b.click("State")
	b.do("choose", "State", "totals / windows")
	b.click("Show")
	b.shows("key-", "start\tend\tcount")
	b.inspect("windows")
	b.do("choose", "State", `totals / \$event-time`)
	b.click("Show")
	b.shows("Fires at", "key-", "the watermark, to close a window")
	b.inspect("timers")
	b.do("click", "Configuration", ".tabs")
	b.shows(markup, quotes, "exponential-delay")
	b.inspect("configuration")

	if status := b.open(r.console(node) + "/jobs/%3Cb%3Egone"); status != http.StatusNotFound {
		t.Errorf("the page of a job that is not there has the status %d", status)
	}
	b.shows("There is no job “<b>gone”.")
	b.inspect("gone")

	b.click("Nodes")
	b.shows("The node "+r.Node(leader.Index).Name+" is away", "LEADER")
	b.inspect("nodes")
	r.Kill(node)
	b.shows("The node "+r.Node(node).Name+" does not answer", "Members")
	b.inspect("away")
}

// TestConsole_StateBrowser reads, exports and compares keys that look like markup, SQL and formulas.
func TestConsole_StateBrowser(t *testing.T) {
	r, b := startRig(t, harness.Options{}), startBrowser(t)
	odd := []string{markup, quotes, formula, control, strings.Repeat("k", 128)}
	r.produce("words", odd...)
	r.run("words", r.words)
	r.counted(int64(len(odd)))
	savepoint := r.Savepoint("words", "")

	b.open(r.console(r.Followers()[0]) + "/jobs/words")
	b.click("State")
	b.shows(markup, quotes, formula, `"bell\a\nline"`, odd[4])
	b.inspect("state")
	b.do("choose", "State", "counter / notes")
	b.do("choose", "From", "latest")
	b.click("Show")
	b.shows("From checkpoint", fmt.Sprintf(`{%q: "seen 1"}`, markup))

	// One key, which changes on the open page while the leader is killed.
	b.do("choose", "State", "counter / count")
	b.do("choose", "From", "live")
	b.do("fill", "Key", markup)
	b.click("Show")
	b.until("tbody", "the key alone", func(text string) bool { return text == markup+"\t1" })
	r.Kill(r.Leader().Index)
	want := map[string]int{markup: 2, quotes: 1, formula: 1, control: 1, odd[4]: 1}
	r.produce("words", markup)
	for i := range 70 {
		want[fmt.Sprint("word-", i)] = 1
		r.produce("words", fmt.Sprint("word-", i))
	}
	b.until("tbody", "its new value", func(text string) bool { return text == markup+"\t2" })
	r.counted(76)

	b.click("First page")
	rows := strings.Split(b.text("tbody tr"), "\n")
	b.click("Next page")
	if rows = append(rows, strings.Split(b.text("tbody tr"), "\n")...); len(slices.Compact(slices.Sorted(slices.Values(rows)))) != len(want) {
		t.Errorf("two pages have %d rows, want each of %d keys once:\n%q", len(rows), len(want), rows)
	}
	exports(t, b, want)

	b.do("fill", "Or from a directory", savepoint)
	b.click("Show")
	b.shows("From "+savepoint, markup+"\t1")
	b.click("Compare")
	b.do("fill", "Or a directory before", savepoint)
	b.do("choose", "After", "latest")
	b.do("clickOn", "form.filter button")
	b.shows(markup+"\tCHANGED\t1\t2", "Added\n70", "Unchanged\n4")
	b.inspect("diff")
}

// TestConsole_PageOutlivesItsNode keeps a page open while its node restarts, and reads state that is not in the log.
func TestConsole_PageOutlivesItsNode(t *testing.T) {
	r, b := startRig(t, harness.Options{Size: 1, Flags: []string{"--console-listen", testport.Free(t, 1)[0]}}), startBrowser(t)
	b.open(r.console(0) + "/jobs/words")
	b.shows("There is no job “words”.")
	for i := range 60 {
		r.produce("words", fmt.Sprint("word-", i))
	}
	r.run("words", func(env *holdfast.StreamExecutionEnvironment) {
		env.SetStateBackend(holdfast.RocksDBStateBackend{})
		env.SetCheckpointStorage(r.CheckpointDir("words"))
		r.words(env)
	})
	b.shows("Job graph")
	r.counted(60)
	savepoint := r.Savepoint("words", "")

	b.click("State")
	b.shows("word-")
	b.do("choose", "From", "savepoint")
	b.click("Show", "Next page")
	b.shows("From " + savepoint)
	if rows := strings.Count(b.text("tbody tr"), "word-"); rows != 10 {
		t.Errorf("the second page of 60 keys has %d", rows)
	}
	for _, from := range []string{"savepoint", "live"} {
		b.do("choose", "State", "counter / own")
		b.do("choose", "From", from)
		b.do("fill", "Key", "1")
		b.click("Show")
		b.until("tbody", "the second element of subtask 0", func(text string) bool { return text == "1\t0\tsecond" })
	}

	b.click("Nodes", "Live")
	b.shows("Paused")
	b.click("Paused")
	r.Kill(0)
	b.shows("The node n1 does not answer.")
	term := b.text(".tiles")
	r.Start(0)
	b.until(".tiles", "the next term", func(text string) bool { return text != term })
	b.until("#trouble, #live", "that all is well", func(text string) bool { return strings.TrimSpace(text) == "Live" })

	var before, after string
	b.ask(&before, "evaluate", "getComputedStyle(document.body).backgroundColor")
	b.do("clickOn", "#theme")
	b.click("Jobs")
	b.ask(&after, "evaluate", "getComputedStyle(document.body).backgroundColor")
	if after == before {
		t.Errorf("the other theme has the same background on the next page: %s", after)
	}
}

func exports(t *testing.T, b *browser, want map[string]int) {
	t.Helper()
	var file string
	b.ask(&file, "download", "Export as JSON")
	var entries []struct {
		Key   string
		Value int
	}
	got, err := map[string]int{}, json.Unmarshal([]byte(file), &entries)
	for _, e := range entries {
		got[e.Key] += e.Value
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("JSON (%v):\n%s", err, file)
	}
	b.ask(&file, "download", "Export as CSV")
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	for key, value := range want {
		if key == formula {
			key = "'" + key
		}
		if !slices.ContainsFunc(rows, func(row []string) bool { return row[0] == key && row[1] == fmt.Sprint(value) }) {
			t.Errorf("CSV (%v) lacks %q:\n%s", err, key, file)
		}
	}
}
