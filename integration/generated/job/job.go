// Package job describes generated jobs and their input as data. The interpreters of all four languages read it as JSON.
package job

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Origin is the time, in ms since 1970, from which the times of a case count. Every size of a window divides it.
const Origin = 1_700_000_040_000

// Kind is what a node does. Every stream has items of a key, a tag and a number n.
type Kind string

// The kinds of nodes. DESIGN.md says what each computes.
const (
	Source       Kind = "source"
	Map          Kind = "map"
	Filter       Kind = "filter"
	Split        Kind = "split"
	Rekey        Kind = "rekey"
	Rebalance    Kind = "rebalance"
	Union        Kind = "union"
	Final        Kind = "final"
	Running      Kind = "running"
	Lag          Kind = "lag"
	Tally        Kind = "tally"
	Async        Kind = "async"
	Distinct     Kind = "distinct"
	Timers       Kind = "timers"
	Timeout      Kind = "timeout"
	Window       Kind = "window"
	WindowJoin   Kind = "windowJoin"
	IntervalJoin Kind = "intervalJoin"
	TableJoin    Kind = "tableJoin"
	AsOfJoin     Kind = "asOfJoin"
)

// Policy says what follows when user code fails.
type Policy string

// The policies. A node without one has that of its job, and a job without one fails.
const (
	Fail       Policy = "fail"
	Retry      Policy = "retry"
	Skip       Policy = "skip"
	DeadLetter Policy = "dead-letter"
)

// Node is one operator. Times are in ms.
type Node struct {
	ID   string   `json:"id"`
	Kind Kind     `json:"kind"`
	In   []string `json:"in,omitempty"`
	// Observed nodes write their items to the job's sink.
	Observed bool `json:"observed,omitempty"`

	// Partitions and Disorder are those of a source.
	Partitions int   `json:"partitions,omitempty"`
	Disorder   int64 `json:"disorder,omitempty"`
	// By is what a map adds, and what a filter or a rekey divides by, and the capacity of an asynchronous call. Delay is how long a
	// map takes for each item.
	By    int64 `json:"by,omitempty"`
	Delay int64 `json:"delay,omitempty"`

	// Size, Slide and Offset describe windows of time, Gap sessions, and Count with Slide windows by count. Size is also the time to live
	// of a distinct.
	Size       int64  `json:"size,omitempty"`
	Slide      int64  `json:"slide,omitempty"`
	Offset     int64  `json:"offset,omitempty"`
	Gap        int64  `json:"gap,omitempty"`
	Count      int64  `json:"count,omitempty"`
	Aggregate  string `json:"aggregate,omitempty"`
	Lateness   int64  `json:"lateness,omitempty"`
	LateOutput bool   `json:"lateOutput,omitempty"`
	// Calendar is week, month, quarter or year for windows of the calendar in a Zone.
	Calendar string `json:"calendar,omitempty"`
	Zone     string `json:"zone,omitempty"`
	// Early is the time between early results.
	Early int64 `json:"early,omitempty"`
	// Reversed names the aggregates of "named" in the other order.
	Reversed bool `json:"reversed,omitempty"`

	Lower int64 `json:"lower,omitempty"`
	Upper int64 `json:"upper,omitempty"`
	Left  bool  `json:"left,omitempty"`
	// Full makes a left join a full outer join. A missing left item counts as one with the tag "none" and the number 0.
	Full bool `json:"full,omitempty"`

	// Fails makes the node's function fail for numbers that it divides: always, or with Once only the first time in a process.
	Fails  int64  `json:"fails,omitempty"`
	Once   bool   `json:"once,omitempty"`
	Policy Policy `json:"policy,omitempty"`
}

// Timed reports whether the node's results depend on event time.
func (n Node) Timed() bool {
	return n.HasOwnTimers() || n.Kind == Window && n.Count == 0 || slices.Contains([]Kind{WindowJoin, IntervalJoin, AsOfJoin, Distinct}, n.Kind)
}

// HasOwnTimers reports whether the node is a function that sets timers.
func (n Node) HasOwnTimers() bool { return n.Kind == Timers || n.Kind == Timeout }

// Irreversible reports whether the node cannot take a value back, so that provisional values are held before it.
func (n Node) Irreversible() bool {
	return n.HasOwnTimers() || n.Count > 0 || slices.Contains([]Kind{Running, Lag, Tally, Async}, n.Kind)
}

// Ranks is the number of results of a window with the aggregate "top".
const Ranks = 2

// Job is a graph of nodes, each after its inputs, and the settings of its program.
type Job struct {
	Nodes       []Node `json:"nodes"`
	Parallelism int    `json:"parallelism"`
	Backend     string `json:"backend"`
	Guarantee   string `json:"guarantee"`
	Policy      Policy `json:"policy,omitempty"`
	Strict      bool   `json:"strict,omitempty"`
	// Hasty sources become idle, and follow the clock, after 100 ms. Others never do.
	Hasty bool `json:"hasty,omitempty"`
	// Bare makes the program set nothing, and read without an end. The other settings then say what the defaults must amount to.
	Bare bool `json:"bare,omitempty"`
	// Files makes the job use files in place of Kafka, as far as its case allows.
	Files bool `json:"files,omitempty"`
	// Table makes the job upsert its results into PostgreSQL. The key of a row is its node, key and tag, or with Latest its node and key.
	Table  bool `json:"table,omitempty"`
	Latest bool `json:"latest,omitempty"`

	// NoShortcuts turns the speed shortcuts of the engines off.
	NoShortcuts bool `json:"noShortcuts,omitempty"`
	// WorkingCopy and StateLimit are state.working-copy.size and state.memory.max-size in bytes, and KeyGroups is the max parallelism.
	// 0 selects the default.
	WorkingCopy int `json:"workingCopy,omitempty"`
	StateLimit  int `json:"stateLimit,omitempty"`
	KeyGroups   int `json:"keyGroups,omitempty"`
	// Padding is the number of underscores that sources append to each tag, so that lists and maps outgrow the fixed limit of one value.
	// Results are written without them.
	Padding int `json:"padding,omitempty"`
}

// Node returns the node with an id, or nil.
func (j *Job) Node(id string) *Node {
	if i := slices.IndexFunc(j.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &j.Nodes[i]
	}
	return nil
}

// PolicyOf returns the policy that applies to failures of a node.
func (j *Job) PolicyOf(n Node) Policy {
	switch {
	case n.Policy != "":
		return n.Policy
	case j.Policy != "":
		return j.Policy
	}
	return Fail
}

// Revises reports whether results of the node can change after they were emitted, even if its input does not.
func (j *Job) Revises(n Node) bool {
	return j.Hasty && n.Timed() || j.Table && n.Lateness+n.Early > 0
}

// Provisional reports whether results of a node, or of a node before it, can change after they were emitted.
func (j *Job) Provisional(id string) bool {
	n := j.Node(id)
	return j.Revises(*n) || slices.ContainsFunc(n.In, j.Provisional)
}

// MayBeProvisional reports whether a node's own output could be provisional, whatever the job's settings and its input.
func (j *Job) MayBeProvisional(id string) bool {
	n := j.Node(id)
	switch n.Kind {
	case Window, WindowJoin, AsOfJoin, Distinct:
		return n.Count == 0
	case IntervalJoin:
		return n.Left || slices.ContainsFunc(n.In, j.MayBeProvisional)
	case TableJoin:
		return j.MayBeProvisional(n.In[0])
	case Map, Filter, Split, Rekey, Rebalance, Union:
		return slices.ContainsFunc(n.In, j.MayBeProvisional)
	}
	return false
}

// Changes reports whether a reader of a node can get several versions of a result.
func (j *Job) Changes(id string) bool { return j.Provisional(id) && j.MayBeProvisional(id) }

// Holds reports whether a node is a final(), or has an implicit hold before it that waits.
func (j *Job) Holds(n Node) bool {
	return n.Kind == Final || n.Irreversible() && !j.Strict && j.MayBeProvisional(n.In[0])
}

// With returns the job with a node in the place of the one that has its id.
func (j Job) With(n Node) Job {
	j.Nodes = slices.Clone(j.Nodes)
	*j.Node(n.ID) = n
	return j
}

// Tombstone is the number of a row that deletes its key.
const Tombstone = -1

// Record is a record of a source. One without a key is a tick: it moves time, and the source drops it.
type Record struct {
	Source    string
	Partition int
	Time      int64
	Key       string
	N         int64
}

// Value returns the record's value in Kafka.
func (r Record) Value() string {
	if r.Key == "" {
		return "tick"
	}
	return fmt.Sprint(r.Key, " ", r.N)
}

// Row returns the record's line in a file.
func (r Record) Row() string { return fmt.Sprintf(`{"at":%d,"value":%q}`, Origin+r.Time, r.Value()) }

// MarshalText writes a record in one line, such as "s1/0 @250 a 7".
func (r Record) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%s/%d @%d %s", r.Source, r.Partition, r.Time, r.Value()), nil
}

// UnmarshalText reads what MarshalText writes.
func (r *Record) UnmarshalText(text []byte) error {
	spaced := slices.Clone(text)
	if i := slices.Index(spaced, '/'); i >= 0 {
		spaced[i] = ' '
	}
	n, err := fmt.Sscanf(string(spaced), "%s %d @%d %s %d", &r.Source, &r.Partition, &r.Time, &r.Key, &r.N)
	if n == 4 && r.Key == "tick" {
		r.Key, err = "", nil
	}
	if err != nil {
		return fmt.Errorf(`want a record such as "s1/0 @250 a 7", got %q: %w`, text, err)
	}
	return nil
}

// Event is what happens to a job during a round.
type Event string

// The events.
const (
	// Down kills the program before the round's records are written, and starts it afterwards.
	Down Event = "down"
	// Kill, KillNode, Rescale and Release come while the records are processed. Release is a new version with the same job.
	Kill     Event = "kill"
	KillNode Event = "kill-node"
	Rescale  Event = "rescale"
	Release  Event = "release"
	// Change is a new version with the round's Node, which takes over before the records are written.
	Change Event = "change"
	// Refused is such a version that cannot take over the open windows.
	Refused Event = "refused"
	// Stop and Drain end the job while the records are processed. Then the program runs again, at the round's Parallelism if it has one.
	Stop  Event = "stop"
	Drain Event = "drain"
	// Finish lets the job reach the end of its input before the round, and then runs the program again like Stop.
	Finish Event = "finish"
	// DrainDown is like Down, with a drain in between that must fail.
	DrainDown Event = "drain-down"
)

// Round is a part of the input. A round begins when the job has processed the one before and a checkpoint has it.
type Round struct {
	// Pause is how long the producers are silent before the round, in ms.
	Pause int   `json:"pause,omitempty"`
	Event Event `json:"event,omitempty"`
	// Wait is the time between the writing of the records and the event, in ms.
	Wait        int      `json:"wait,omitempty"`
	Parallelism int      `json:"parallelism,omitempty"`
	Node        *Node    `json:"node,omitempty"`
	Records     []Record `json:"records"`
}

// Case is a job with its input and its history.
type Case struct {
	// About says what a golden case shows.
	About  string  `json:"about,omitempty"`
	Job    Job     `json:"job"`
	Rounds []Round `json:"rounds"`
}

// Clone returns a copy that shares nothing with the case.
func (c Case) Clone() Case {
	var other Case
	if err := json.Unmarshal([]byte(c.String()), &other); err != nil {
		panic(err) // it reads what String has written
	}
	return other
}

// String returns the case as the JSON of a golden file, with a line for each node and each round.
func (c Case) String() string {
	line := func(v any) string {
		text, _ := json.Marshal(v) // these types have nothing that cannot be written
		return string(text)
	}
	lines := func(count int, item func(int) any) (text string) {
		for i := range count {
			if i > 0 {
				text += ","
			}
			text += "\n    " + line(item(i))
		}
		return text
	}
	settings := c.Job
	settings.Nodes = nil
	return fmt.Sprintf("{\n  \"about\": %s,\n  \"job\": {\"nodes\": [%s\n  ], %s,\n  \"rounds\": [%s\n  ]\n}\n", line(c.About),
		lines(len(c.Job.Nodes), func(i int) any { return c.Job.Nodes[i] }), line(settings)[len(`{"nodes":null,`):],
		lines(len(c.Rounds), func(i int) any { return c.Rounds[i] }))
}

// Request is a line of an interpreter's standard input. It runs the job under that name on the cluster, or, if there are
// steps, with the client's test helper.
type Request struct {
	Name    string `json:"name"`
	Job     Job    `json:"job"`
	Brokers string `json:"brokers,omitempty"`
	// Ends are the offsets at which the partitions of each source end.
	Ends  map[string][]int64 `json:"ends,omitempty"`
	Steps []Step             `json:"steps,omitempty"`
	// If Directory is set, results go to text files in its subdirectory out. With ReadsFiles, each source reads the files ID-*.jsonl there.
	Directory  string `json:"directory,omitempty"`
	ReadsFiles bool   `json:"readsFiles,omitempty"`
	// Table is set for a job with a table.
	Table *Table `json:"table,omitempty"`
}

// Table is a table in PostgreSQL with the columns node, key, tag and n.
type Table struct {
	URL  string   `json:"url"`
	Name string   `json:"name"`
	Key  []string `json:"key"`
	// Final makes the job also write its results to its topic, after final().
	Final bool `json:"final"`
}

// Step is one call of a test helper: "send", "watermark", "restart" or "end". Times are in ms since 1970.
type Step struct {
	Do     string `json:"do"`
	Source string `json:"source,omitempty"`
	Value  string `json:"value,omitempty"`
	Time   int64  `json:"time,omitempty"`
}

// Reply is a line of an interpreter's standard output, written when the job of a request has ended.
type Reply struct {
	Name  string `json:"name"`
	Error string `json:"error,omitempty"`
	// Lines are the results of a test helper.
	Lines []string `json:"lines,omitempty"`
}
