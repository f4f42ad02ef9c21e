package chaos

import (
	"fmt"

	"github.com/holdfast-io/holdfast/integration/chaos/job"
)

// Input is the keys of the records of each partition, in their order.
type Input map[int32][]Keyed

// Keyed is a record of the input.
type Keyed struct {
	Offset int64
	Key    string
}

// Output is the results in each partition of the output, in their order.
type Output map[int32][]job.Result

// Verdict is what became of the records of the input.
type Verdict struct {
	// Records of the input.
	Records int64 `json:"records"`
	// Lost are results that are not in the output.
	Lost int64 `json:"lost"`
	// Doubled are results that are there again.
	Doubled int64 `json:"doubled"`
	// Disordered are results that come, for the first time, before one that belongs before
	// them.
	Disordered int64 `json:"order_violations"`
	// Wrong are results that no run without faults emits: the state was wrong.
	Wrong int64 `json:"wrong"`
	// Why names the first of each.
	Why []string `json:"why,omitempty"`
}

// Judge recomputes from the input alone what each record must lead to, and compares it
// with the output. The records of a key are in one partition, and so are its results.
func Judge(in Input, out Output) Verdict {
	var v Verdict
	want := map[string][]job.Result{} // by key, in order
	for p, records := range in {
		for _, r := range records {
			v.Records++
			n := int64(len(want[r.Key])) + 1
			want[r.Key] = append(want[r.Key], job.Result{Key: r.Key, Count: n, Partition: p, Offset: r.Offset})
		}
	}
	seen := map[string][]bool{}
	newest := map[string]int64{} // the highest number of a key so far
	first := map[string]bool{}
	note := func(kind, format string, args ...any) {
		if !first[kind] {
			first[kind] = true
			v.Why = append(v.Why, kind+": "+fmt.Sprintf(format, args...))
		}
	}
	for p, results := range out {
		for i, r := range results {
			of := want[r.Key]
			if r.Count < 1 || r.Count > int64(len(of)) || of[r.Count-1] != r {
				v.Wrong++
				note("wrong", "%+v is result %d of partition %d", r, i, p)
				continue
			}
			if seen[r.Key] == nil {
				seen[r.Key] = make([]bool, len(of))
			}
			switch {
			case seen[r.Key][r.Count-1]:
				v.Doubled++
				note("doubled", "%+v, as result %d of partition %d", r, i, p)
			case r.Count != newest[r.Key]+1:
				v.Disordered++
				note("out of order", "%+v, as result %d of partition %d, behind number %d of its key", r, i, p, newest[r.Key])
			}
			seen[r.Key][r.Count-1] = true
			newest[r.Key] = max(newest[r.Key], r.Count)
		}
	}
	for key, of := range want {
		for i, r := range of {
			if seen[key] == nil || !seen[key][i] {
				v.Lost++
				note("lost", "%+v", r)
			}
		}
	}
	return v
}

// Err tells what the guarantee of the sink does not allow; nil: nothing.
func (v Verdict) Err(guarantee string) error {
	bad := v.Lost + v.Wrong + v.Disordered
	if guarantee == job.ExactlyOnce {
		bad += v.Doubled
	}
	if bad == 0 {
		return nil
	}
	return fmt.Errorf("of %d records %d are lost, %d came twice, %d out of order and %d are wrong: %q", v.Records, v.Lost, v.Doubled, v.Disordered, v.Wrong, v.Why)
}
