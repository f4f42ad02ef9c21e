// Package inspect holds what programs report to a node about themselves, and combines the reports of several subtasks and nodes
// (docs/guides/observing.md). All of this data is bounded in size, and is kept only in memory.
package inspect

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// jobBytes limits the size of a job's log lines, and separately the size of the job's samples. nodeBytes limits the total of
	// both for all jobs.
	jobBytes, nodeBytes = 128 << 10, 16 << 20
	// entryBytes is the approximate memory overhead of a line or a sample, in addition to its encoding.
	entryBytes = 160
	// keptSamples is how many late records, and how many failed records, are kept for each operator.
	keptSamples = 10
)

// Recent keeps the newest log lines and samples of each job, by the job's name. It is safe for concurrent use, and its zero value
// is ready to use.
type Recent struct {
	mu    sync.Mutex
	jobs  map[string]*recentOfJob
	bytes int
	// `writes` counts the calls to `change`.
	writes uint64
}

type recentOfJob struct {
	lines   queue[*holdfastv1.LogLine]
	samples queue[*holdfastv1.RecordSample]
	// `written` is the value of Recent.writes at the job's last change.
	written uint64
}

func (j *recentOfJob) bytes() int { return j.lines.bytes + j.samples.bytes }

// queue holds the newest messages that fit into jobBytes.
type queue[M proto.Message] struct {
	all   []M
	bytes int
}

func (q *queue[M]) add(m M) {
	q.all, q.bytes = append(q.all, m), q.bytes+proto.Size(m)+entryBytes
	for q.bytes > jobBytes {
		q.remove(0)
	}
}

func (q *queue[M]) remove(i int) {
	q.bytes -= proto.Size(q.all[i]) + entryBytes
	q.all = slices.Delete(q.all, i, i+1)
}

// change calls `apply` on a job's entry. It then drops the least recently changed jobs until the rest fit into nodeBytes.
func (r *Recent) change(job string, apply func(*recentOfJob)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.jobs == nil {
		r.jobs = map[string]*recentOfJob{}
	}
	if r.jobs[job] == nil {
		r.jobs[job] = &recentOfJob{}
	}
	j := r.jobs[job]
	r.bytes -= j.bytes()
	apply(j)
	r.writes++
	for j.written, r.bytes = r.writes, r.bytes+j.bytes(); r.bytes > nodeBytes; {
		oldest := job
		for name, other := range r.jobs {
			if other.written < r.jobs[oldest].written {
				oldest = name
			}
		}
		r.bytes -= r.jobs[oldest].bytes()
		delete(r.jobs, oldest)
	}
}

// AddLine keeps a bounded copy of a line that a process has sent.
func (r *Recent) AddLine(job string, from *holdfastv1.Process, l *holdfastv1.LogLine) {
	level := l.GetLevel()
	if level != "WARN" && level != "ERROR" {
		level = "INFO"
	}
	l = &holdfastv1.LogLine{TimeMs: l.GetTimeMs(), Level: level, Text: probe.Cut(l.GetText(), probe.MaxLineBytes), Process: from}
	r.change(job, func(j *recentOfJob) { j.lines.add(l) })
}

// AddSample stores a sample of a late or failed record. The sample must come from BoundSample.
func (r *Recent) AddSample(job string, s *holdfastv1.RecordSample) {
	r.change(job, func(j *recentOfJob) {
		var same []int
		for i, kept := range j.samples.all {
			if kept.Kind == s.Kind && kept.Operator == s.Operator {
				same = append(same, i)
			}
		}
		if len(same) == keptSamples {
			j.samples.remove(same[0])
		}
		j.samples.add(s)
	})
}

// Of returns the lines and the samples of a job, oldest first. The messages must not be changed.
func (r *Recent) Of(job string) ([]*holdfastv1.LogLine, []*holdfastv1.RecordSample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := r.jobs[job]
	if j == nil {
		return nil, nil
	}
	return slices.Clone(j.lines.all), slices.Clone(j.samples.all)
}
