package coordinator

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sinkWorld is jobs on two subtasks that put out what they read, hosts that spool it, a
// storage, a Kafka, and any number of publishers that believe in themselves. A record is
// its position and the attempt that put it out.
type sinkWorld struct {
	*Log
	r        *rapid.T
	jobs     []string
	hosts    map[uint64]*outputHost // the newest of each subtask
	zombies  []*outputHost
	frames   []*internalv1.Command // sent once, applied at any later time, again and again
	older    []*Machine            // what nodes that are behind see
	lists    [][]Deletion          // what they saw of deletions
	storage  map[string]string     // by URL
	snapshot []*sinkManifest
	kafka    map[string]*kafkaSink // by sink
	commits  []*kafkaCommit        // sent, and perhaps never answered
	pubs     []*sinkPublisher
	units    map[string][]sinkUnit // of each sink: the completed ones, which alone may be seen
	seen     map[string]uint64     // of each job: the newest checkpoint that was looked at
	start    map[uint64]int64      // of each subtask: where its job began
}

// outputHost is the spool of an attempt.
type outputHost struct {
	job                 string
	subtask, token, cut uint64
	pos                 int64
	spool               []string
	cuts                map[uint64]int // of checkpoints: how much of the spool is before them
	finished            bool
}

// sinkUnit is what one completed checkpoint has for a sink.
type sinkUnit struct {
	n       uint64
	content string
}

// TestMachine_SinkInvariants applies random interleavings of delayed, doubled and lost
// proposals of hosts and publishers, old and new ones, of a job's end, of restores and
// forks. After each step: a completed checkpoint has what its attempts put out and nothing
// else (E2, E3, E6), readers see a part of that from its beginning and in order (E7 to
// E14), and nothing that a publisher or a manifest needs is deleted (E12). At the end
// whoever is left publishes the rest: all of it is seen, once.
func TestMachine_SinkInvariants(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		w := newSinkWorld(t, r)
		for range rapid.IntRange(1, 150).Draw(r, "steps") {
			w.step()
			w.check()
		}
		w.settle()
		w.check()
		w.allIsSeen()
		w.lists = nil
		w.remove("", 0)
		w.check()
	})
}

func newSinkWorld(t *testing.T, r *rapid.T) *sinkWorld {
	t.Helper()
	w := &sinkWorld{
		Log: NewLog(t), r: r, hosts: map[uint64]*outputHost{}, storage: map[string]string{}, kafka: map[string]*kafkaSink{},
		units: map[string][]sinkUnit{}, seen: map[string]uint64{}, start: map[uint64]int64{},
	}
	w.Log.Hosts()
	w.Do(Submit(w.spec("job"), "", "job"))
	w.begun("job")
	return w
}

func (w *sinkWorld) spec(name string) *holdfastv1.JobSpec {
	spec := OnDisk(CoPartitioned(CounterSpec(name), 2))
	spec.Checkpoint.NumRetained = uint32(rapid.IntRange(1, 2).Draw(w.r, "retained"))
	if rapid.Bool().Draw(w.r, "retention") {
		spec.Checkpoint.Retention = retain
	}
	return WithSink(spec)
}

// begun lets a job that was submitted run.
func (w *sinkWorld) begun(job string) {
	w.jobs = append(w.jobs, job)
	w.Must(Splits(job, 0, 0))
	ForSubtasks(w.M.byID[job], func(_ vertexState, st subtaskState) {
		w.assignTo(job, st.Id)
		w.start[st.Id] = w.hosts[st.Id].pos
	})
}

// sinkSteps are what may happen next, the usual more often.
var sinkSteps = []func(w *sinkWorld, job string, s uint64){
	(*sinkWorld).put, (*sinkWorld).put, (*sinkWorld).put, (*sinkWorld).begin, (*sinkWorld).begin,
	(*sinkWorld).pass, (*sinkWorld).pass, (*sinkWorld).pass, (*sinkWorld).passAll, (*sinkWorld).passAll, (*sinkWorld).passAll, (*sinkWorld).passAll,
	(*sinkWorld).deliver, (*sinkWorld).deliver, (*sinkWorld).deliver, (*sinkWorld).deliver, (*sinkWorld).abort, (*sinkWorld).assignTo, (*sinkWorld).finish,
	(*sinkWorld).assignPublisher, (*sinkWorld).assignPublisher, (*sinkWorld).publish, (*sinkWorld).publish, (*sinkWorld).publish, (*sinkWorld).publish,
	(*sinkWorld).publish, (*sinkWorld).publish, (*sinkWorld).publish, (*sinkWorld).publish, (*sinkWorld).commitLate, (*sinkWorld).redirect,
	(*sinkWorld).remove, (*sinkWorld).remove, (*sinkWorld).collect, (*sinkWorld).export, (*sinkWorld).export, (*sinkWorld).savepoint,
	(*sinkWorld).snapshotAll, (*sinkWorld).snapshotAll, (*sinkWorld).snapshotAll, (*sinkWorld).end, (*sinkWorld).restore, (*sinkWorld).restore, (*sinkWorld).restore,
}

func (w *sinkWorld) step() {
	job := w.jobs[rapid.IntRange(0, len(w.jobs)-1).Draw(w.r, "job")]
	st := w.M.byID[job].Vertices[0].Subtasks[rapid.IntRange(0, 1).Draw(w.r, "subtask")]
	sinkSteps[rapid.IntRange(0, len(sinkSteps)-1).Draw(w.r, "step")](w, job, st.Id)
	if rapid.IntRange(0, 4).Draw(w.r, "look") == 0 {
		m, err := RestoreMachine(newFakeState(), w.M.Records())
		if err != nil {
			w.r.Fatal(err)
		}
		w.older, w.lists = append(w.older, m), append(w.lists, m.Deletions())
	}
}

// apply is do for what may make publishers.
func (w *sinkWorld) apply(c *internalv1.Command) *internalv1.CommandResult {
	r := w.Do(c)
	if a := c.GetAssignPublishers(); a != nil && r.Error == nil {
		for _, t := range a.Targets {
			w.pubs = append(w.pubs, &sinkPublisher{job: a.JobId, sink: t.SinkId, token: r.FencingToken})
		}
	}
	return r
}

// view returns the machine as a node sees it that may be behind.
func (w *sinkWorld) view() *Machine {
	if len(w.older) > 0 && rapid.Bool().Draw(w.r, "behind") {
		return w.older[rapid.IntRange(0, len(w.older)-1).Draw(w.r, "copy")]
	}
	return w.M
}

// host returns the newest attempt of a subtask, or one that is over and does not know it.
func (w *sinkWorld) host(s uint64) *outputHost {
	if len(w.zombies) > 0 && rapid.IntRange(0, 2).Draw(w.r, "zombie") == 0 {
		return w.zombies[rapid.IntRange(0, len(w.zombies)-1).Draw(w.r, "which")]
	}
	return w.hosts[s]
}

func (w *sinkWorld) put(_ string, s uint64) {
	if h := w.host(s); !h.finished {
		h.spool = append(h.spool, fmt.Sprintf("%d#%d", h.pos, h.token))
		h.pos++
	}
}

func (w *sinkWorld) begin(job string, _ uint64) { w.Do(Begin(job)) }

func (w *sinkWorld) savepoint(job string, _ uint64) {
	c := Savepoint("file:///mnt/sp", GoOn, false)
	c.GetBeginCheckpoint().JobId = job
	w.Do(c)
}

func (w *sinkWorld) abort(job string, _ uint64) {
	if p := w.M.byID[job].Pending; p != nil {
		w.Do(Abort(job, p.Id))
	}
}

// deliver applies any proposal that was ever made.
func (w *sinkWorld) deliver(string, uint64) {
	if len(w.frames) > 0 {
		w.apply(w.frames[rapid.IntRange(0, len(w.frames)-1).Draw(w.r, "frame")])
	}
}

// assignTo gives a subtask to a new attempt, which begins with an empty spool.
func (w *sinkWorld) assignTo(job string, s uint64) {
	v, _ := w.M.Subtask(s)
	r := w.Do(Assign(job, targetOn(s, v.Token, fmt.Sprint("s", w.index), "node", "inc")))
	if r.Error != nil {
		return
	}
	if old := w.hosts[s]; old != nil {
		w.zombies = append(w.zombies, old)
	}
	a := w.M.AssignFrame(s)
	w.hosts[s] = &outputHost{job: job, subtask: s, token: r.FencingToken, pos: a.Splits[0].GetStartOffset(), cuts: map[uint64]int{a.RestoredCheckpointId: 0}}
}

// pass is the barrier of the pending checkpoint: what was put out since the newest
// completed one is acked for it, whatever was acked for others.
func (w *sinkWorld) pass(_ string, s uint64) {
	h := w.host(s)
	j := w.M.byID[h.job]
	if j.Pending == nil || j.Pending.Id <= h.cut || h.finished {
		return
	}
	n := j.Pending.Id
	h.cut, h.cuts[n] = n, len(h.spool)
	content := strings.Join(h.spool[h.cuts[j.LatestCompleted]:], " ")
	records := uint64(len(h.spool) - h.cuts[j.LatestCompleted])
	ack := HostAck(h.subtask, h.token, n, 0)
	ack.Positions = w.positions(h)
	w.frames = append(w.frames, AckOnHost(ack))
	inFile := records > 0 && rapid.Bool().Draw(w.r, "file")
	switch o := InlineOutput("sink", records, content); {
	case inFile:
		name := OutputFile(h.token, n, h.subtask, 1)
		w.storage[w.url(h.job, name)] = content
		w.frames = append(w.frames, AckOutput(h.subtask, h.token, n, fileOutput("sink", records, name, content)))
	case records > 0 && rapid.Bool().Draw(w.r, "parts"):
		first, last := InlineOutput("sink", records, content), o
		first.Content.Inline, last.Content.Inline = o.Content.Inline[:1], o.Content.Inline[1:]
		w.frames = append(w.frames, outputPart(h.subtask, h.token, n, 0, false, first), outputPart(h.subtask, h.token, n, 1, true, last))
	default:
		w.frames = append(w.frames, AckOutput(h.subtask, h.token, n, o))
	}
}

func (w *sinkWorld) positions(h *outputHost) []*holdfastv1.Position {
	return []*holdfastv1.Position{{Topic: "in", Partition: w.M.bySubtask[h.subtask].Subtask.Index, NextOffset: h.pos}}
}

// passAll is a checkpoint without trouble.
func (w *sinkWorld) passAll(job string, _ uint64) {
	w.Do(Begin(job))
	w.passPending(job)
}

// snapshotAll is a savepoint, or a checkpoint, that is written at once.
func (w *sinkWorld) snapshotAll(job string, _ uint64) {
	if rapid.Bool().Draw(w.r, "savepoint") {
		w.savepoint(job, 0)
	} else {
		w.begin(job, 0)
	}
	w.passPending(job)
	w.export(job, 0)
}

func (w *sinkWorld) passPending(job string) {
	ForSubtasks(w.M.byID[job], func(_ vertexState, st subtaskState) {
		sent := len(w.frames)
		w.pass(job, st.Id)
		for _, f := range w.frames[sent:] {
			w.apply(f)
		}
	})
}

// finish ends a subtask that has nothing behind the newest completed checkpoint (protocol
// 12.5).
func (w *sinkWorld) finish(job string, s uint64) {
	h, j := w.hosts[s], w.M.byID[job]
	cut, known := h.cuts[j.LatestCompleted]
	if h.finished || !known || cut != len(h.spool) || rapid.IntRange(0, 3).Draw(w.r, "end") > 0 {
		return
	}
	h.finished = true
	c := finishOnHost(s, h.token)
	c.GetFinish().Positions = w.positions(h)
	w.frames = append(w.frames, c)
}

func (w *sinkWorld) end(job string, _ uint64) {
	if rapid.Bool().Draw(w.r, "now") {
		w.Do(Cancel(job))
	}
}

// check looks at what is new, and that everything that is needed is there.
func (w *sinkWorld) check() {
	for _, job := range w.jobs {
		j := w.M.byID[job]
		if c := completedCheckpoint(j); c != nil && c.Id > w.seen[job] {
			w.seen[job] = c.Id
			w.completed(j, c)
		}
		inline := uint64(0)
		for _, o := range j.AckedOutputs {
			inline += outputInline(o.Outputs)
		}
		for _, s := range j.Sinks {
			for _, u := range s.Units {
				w.mustRead(j, s, u, "a unit that waits")
				if !IsTakenOver(s) {
					inline += uint64(len(u.Content.GetInline()))
				}
			}
		}
		if inline != j.OutputInlineBytes {
			w.r.Fatalf("job %s has %d bytes of output in the log, counted are %d", job, inline, j.OutputInlineBytes)
		}
	}
	w.checkManifests()
}

// completed checks what a checkpoint that has just completed made of the spools, and
// remembers it.
func (w *sinkWorld) completed(j jobState, c *holdfastv1.Checkpoint) {
	for _, a := range c.Acks {
		id := SinkID(j.JobId, "sink", a.SubtaskIndex)
		s := sinkOf(j, id)
		if n := len(s.GetUnits()); n > 0 && s.Units[n-1].CheckpointId == c.Id {
			u := s.Units[n-1]
			content := w.mustRead(j, s, u, "a completed unit")
			for _, rec := range strings.Fields(content) {
				if _, token, _ := strings.Cut(rec, "#"); token != fmt.Sprint(a.FencingToken) {
					w.r.Fatalf("checkpoint %d of %s, attempt %d, has the record %s of another (E3)", c.Id, id, a.FencingToken, rec)
				}
			}
			w.units[id] = append(w.units[id], sinkUnit{c.Id, content})
		}
		next := w.start[a.SubtaskId]
		for _, u := range w.units[id] {
			for _, rec := range strings.Fields(u.content) {
				if pos, _, _ := strings.Cut(rec, "#"); pos != fmt.Sprint(next) {
					w.r.Fatalf("in the unit %d of %s follows the record %s, %d is due (E2)", u.n, id, rec, next)
				}
				next++
			}
		}
		if want := a.Positions[0].NextOffset; next != want {
			w.r.Fatalf("checkpoint %d of %s is at the position %d, its output ends before %d (E2)", c.Id, id, want, next)
		}
	}
}

func (w *sinkWorld) url(job, file string) string { return "file:///mnt/chk/" + job + "/" + file }

// mustRead reads a unit, and checks what is read.
func (w *sinkWorld) mustRead(j jobState, s sinkState, u *holdfastv1.OutputUnit, what string) string {
	content, ok := w.read(baseURL(j, s), u)
	if !ok {
		w.r.Fatalf("%s, %d of %s in job %s, is gone: %s (E12)", what, u.CheckpointId, s.Id, j.JobId, u.Content.GetFile().GetPath())
	}
	return content
}

func (w *sinkWorld) read(base string, u *holdfastv1.OutputUnit) (string, bool) {
	content, ok := string(u.Content.GetInline()), true
	if f := u.Content.GetFile(); f != nil {
		content, ok = w.storage[UnitURL(base, f.Path)]
	}
	sum := sha256.Sum256([]byte(content))
	if ok && !slices.Equal(sum[:], u.Sha256) {
		w.r.Fatalf("the unit %d has %q, which is not what was acked", u.CheckpointId, content)
	}
	return content, ok
}
