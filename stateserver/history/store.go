// Package history keeps the last hour of each job's figures on every voter, and derives a job's timeline. See DESIGN.md.
package history

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// Step is the time between two frames.
	Step = 5 * time.Second
	// retention is how long a frame is kept.
	retention = time.Hour
	// maxSamples is the most samples that the store holds; beyond that, the oldest frames are dropped. It is enough for an hour of
	// 1,000 jobs.
	maxSamples = 1000 * int(retention/Step)
	// copySamples is the number of samples after which a response to another voter is cut off.
	copySamples = 5000
)

// Store holds frames, each of which contains the samples of all jobs at one time. The zero Store is empty, and a Store is safe for
// concurrent use.
type Store struct {
	mu      sync.Mutex
	frames  []frame // oldest first
	samples int
}

type frame struct {
	timeMs int64
	jobs   []sample // sorted by name
}

func (f frame) find(job string) *holdfastv1.JobSample {
	i, found := slices.BinarySearchFunc(f.jobs, job, func(s sample, job string) int { return cmp.Compare(s.job.Value(), job) })
	if !found {
		return nil
	}
	return f.jobs[i].unpack(f.timeMs)
}

// `search` returns the index of the first frame at or after timeMs, and reports whether that frame's time is exactly timeMs.
func (s *Store) search(timeMs int64) (int, bool) {
	return slices.BinarySearchFunc(s.frames, timeMs, func(f frame, t int64) int { return cmp.Compare(f.timeMs, t) })
}

// `add` stores a frame unless the store already contains it. It then drops the oldest frames that exceed the limits.
func (s *Store) add(from *internalv1.HistoryFrame, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, found := s.search(from.TimeMs); !found && len(from.Jobs) > 0 {
		f := frame{from.TimeMs, make([]sample, 0, len(from.Jobs))}
		for _, job := range slices.Sorted(maps.Keys(from.Jobs)) {
			f.jobs = append(f.jobs, pack(job, from.Jobs[job]))
		}
		s.frames, s.samples = slices.Insert(s.frames, at, f), s.samples+len(f.jobs)
	}
	for len(s.frames) > 0 && (s.samples > maxSamples || s.frames[0].timeMs <= now.Add(-retention).UnixMilli()) {
		s.samples -= len(s.frames[0].jobs)
		s.frames = slices.Delete(s.frames, 0, 1)
	}
}

// Samples returns the samples of the named job, oldest first.
func (s *Store) Samples(job string) (all []*holdfastv1.JobSample) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.frames {
		if found := f.find(job); found != nil {
			all = append(all, found)
		}
	}
	return all
}

// `newest` returns the newest sample of the named job, or nil.
func (s *Store) newest(job string) *holdfastv1.JobSample {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range slices.Backward(s.frames) {
		if found := f.find(job); found != nil {
			return found
		}
	}
	return nil
}

// Summarize adds the rate and the lag of the newest frame to a job's summary, unless the job has ended or the frame is outdated.
func (s *Store) Summarize(job *holdfastv1.JobSummary, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.frames) == 0 || coordinator.Ended(job.Status) {
		return
	}
	if found := s.frames[len(s.frames)-1].find(job.Name); found != nil && found.TimeMs > now.Add(-3*Step).UnixMilli() {
		job.RecordsPerSecond, job.Lag = found.RecordsPerSecond, found.Lag
	}
}

// Copy returns the next frames for another voter.
func (s *Store) Copy(r *internalv1.CopyHistoryRequest) *internalv1.CopyHistoryResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	out, room := &internalv1.CopyHistoryResponse{}, copySamples
	first, _ := s.search(r.AfterMs + 1)
	for _, f := range s.frames[first:] {
		out.More = room <= 0
		if out.More {
			break
		}
		copied := &internalv1.HistoryFrame{TimeMs: f.timeMs, Jobs: map[string]*holdfastv1.JobSample{}}
		for _, j := range f.jobs {
			copied.Jobs[j.job.Value()] = j.unpack(0)
		}
		out.Frames, room = append(out.Frames, copied), room-len(f.jobs)
	}
	return out
}
