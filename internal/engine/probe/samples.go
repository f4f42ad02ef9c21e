package probe

import (
	"sync"
	"sync/atomic"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// dropsPerSecond is how many late records are sampled per operator and second. Failed records have a separate quota of the same
	// size.
	dropsPerSecond = 5
	// maxPending limits the samples that wait for a heartbeat. Beyond this limit, the oldest samples are dropped.
	maxPending = 200
)

// Samples holds the samples of records that a slot has yet to send. It is safe for concurrent use.
type Samples struct {
	mu      sync.Mutex
	taps    map[string]*Tap
	quotas  map[dropped]quota
	pending []*holdfastv1.RecordSample
}

// `dropped` identifies either the late records or the failed records of an operator.
type dropped struct {
	kind     holdfastv1.SampleKind
	operator string
}

// A `quota` counts the samples taken during one second. `second` is in Unix time.
type quota struct{ second, used int64 }

// NewSamples returns an empty Samples.
func NewSamples() *Samples { return &Samples{taps: map[string]*Tap{}, quotas: map[dropped]quota{}} }

// Tap samples what one operator emits.
type Tap struct {
	// `wanted` is the number of records still to be sampled. Hold samples.mu to change `wanted` or `until`.
	wanted  atomic.Uint32
	until   time.Time
	samples *Samples
	name    string
}

// Tap returns the tap of an operator or function.
func (s *Samples) Tap(name string) *Tap {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taps[name] == nil {
		s.taps[name] = &Tap{samples: s, name: name}
	}
	return s.taps[name]
}

// Open starts sampling the next records. The tap closes after the given number of records or when `wait` has passed.
func (t *Tap) Open(records uint32, wait time.Duration) {
	t.samples.mu.Lock()
	defer t.samples.mu.Unlock()
	t.wanted.Store(max(t.left(), records))
	if until := time.Now().Add(wait); until.After(t.until) {
		t.until = until
	}
}

// `left` returns the number of records that are still wanted, and closes a tap whose time has run out. The caller holds mu.
func (t *Tap) left() uint32 {
	if t.IsOpen() && time.Now().After(t.until) {
		t.wanted.Store(0)
	}
	return t.wanted.Load()
}

// IsOpen reports whether a record is wanted. While the tap is closed, this check is the only cost per record.
func (t *Tap) IsOpen() bool { return t.wanted.Load() != 0 }

// Add samples an emitted record, if one is still wanted.
func (t *Tap) Add(r Record) {
	t.samples.mu.Lock()
	left := t.left()
	t.wanted.Store(max(left, 1) - 1)
	t.samples.mu.Unlock()
	if left > 0 {
		t.samples.add(holdfastv1.SampleKind_SAMPLE_KIND_EMITTED, t.name, r)
	}
}

// Wanted returns how many records each open tap wants, or nil if none is open.
func (s *Samples) Wanted() (byName map[string]uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, t := range s.taps {
		if left := t.left(); left > 0 {
			if byName == nil {
				byName = map[string]uint32{}
			}
			byName[name] = left
		}
	}
	return byName
}

// Dropped samples a late or failed record, unless the operator has used up its quota for this second.
func (s *Samples) Dropped(kind holdfastv1.SampleKind, operator string, describe func() Record) {
	of, second := dropped{kind, operator}, time.Now().Unix()
	s.mu.Lock()
	q := s.quotas[of]
	if q.second != second {
		q = quota{second: second}
	}
	q.used++
	s.quotas[of] = q
	s.mu.Unlock()
	if q.used <= dropsPerSecond {
		s.add(kind, operator, describe())
	}
}

// `add` stores a sample. It formats the record outside the lock, because formatting may call user code.
func (s *Samples) add(kind holdfastv1.SampleKind, operator string, r Record) {
	sample := r.sample()
	sample.Kind, sample.Operator = kind, operator
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = append(s.pending[max(len(s.pending)+1-maxPending, 0):], sample)
}

// Pending reports whether Take would return anything.
func (s *Samples) Pending() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending) > 0
}

// Take removes and returns the samples so far.
func (s *Samples) Take() (all []*holdfastv1.RecordSample) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, s.pending = s.pending, nil
	return all
}
