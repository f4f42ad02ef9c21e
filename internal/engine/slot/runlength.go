package slot

import "time"

// A run is a group of records that are collected before they are processed. Runs are normally short, so that the records' state
// stays in the CPU cache. If runs have to wait for missing keys, the runs grow up to longRun records, so that one Get fetches more
// keys.
const (
	shortRun = 512
	longRun  = 4096
)

// runTime is the target duration of a run if a function processes the whole run in one call. It is short because that call delays
// checkpoints.
const runTime = 100 * time.Millisecond

// tripsShare and longestRun bound the duration of a run that needs round trips to the program. Such a run may take tripsShare times
// as long as a run of one record, but no longer than longestRun. With runTime alone, a distant program would get its records one by
// one.
const tripsShare, longestRun = 10, time.Second

// TakesRuns declares that a function of the task takes all records of a run at once. Runs then start short, and grow once they prove to be
// quick.
func (rt *Runtime) TakesRuns() { rt.a.runs.most = 1 }

// TakesLongRuns is like TakesRuns for a task in which each run costs round trips. Runs then keep growing while they stay quick
// enough.
func (rt *Runtime) TakesLongRuns() { rt.a.runs.most, rt.a.runs.costsTrips = 1, true }

// PrefersLongRuns declares that the task has less to do for each record if runs are long.
func (rt *Runtime) PrefersLongRuns() { rt.a.runs.long = true }

// OverlapsRecords declares that a function processes n records concurrently. A run of fewer than n records therefore takes as long
// as a run of n records.
func (rt *Runtime) OverlapsRecords(n int) { rt.a.runs.overlap = max(rt.a.runs.overlap, n) }

// runLength chooses how many records the next run has.
type runLength struct {
	memory *memoryShare
	// `records` is the run length that the working copy's cache misses suggest. `most` is an upper limit for a task that processes
	// a whole run at once, and is 0 for other tasks.
	records, most int
	// costsTrips is set if each run costs round trips, and tripsTime is how long a run may take for that reason.
	costsTrips bool
	tripsTime  time.Duration
	// `long` is set by PrefersLongRuns.
	long bool
	// `overlap` is set by OverlapsRecords. Runs are shorter than this number only if memory is short.
	overlap int
}

func (r *runLength) next() int {
	size := r.records
	if r.costsTrips || r.long {
		size = longRun
	}
	if r.most > 0 {
		size = min(size, r.most)
	}
	return size
}

// `fetched` records whether the last run had to ask the host for keys.
func (r *runLength) fetched(asked bool) {
	r.records = min(2*r.records, longRun)
	if !asked {
		r.records = shortRun
	}
}

// `adapt` adjusts the length of the next run, given the length and the duration of the last run.
func (r *runLength) adapt(records int, took time.Duration) {
	if r.costsTrips && records == 1 {
		r.tripsTime = min(tripsShare*took, longestRun)
	}
	switch limit, grown := max(runTime, r.tripsTime), r.memory.grown(); {
	case r.most == 0:
	case grown > r.memory.flusher.mostBytes/2:
		r.most = max(records/2, 1)
	case r.most < r.overlap && grown < r.memory.flusher.mostBytes/4:
		r.most = min(2*r.most, r.overlap, longRun)
	case took > limit:
		r.most = max(records/2, min(r.most, r.overlap), 1)
	case took < limit/2 && grown < r.memory.flusher.mostBytes/4 && records >= r.most:
		r.most = min(2*r.most, longRun)
	}
}
