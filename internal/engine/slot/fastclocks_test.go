package slot

import (
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rule T11.
func TestFastClocks_TheTimeOfWritingLimitsABacklog(t *testing.T) {
	const then, hour = 1_700_000_000_000, 3_600_000
	for name, c := range map[string]struct {
		written, times   []int64
		strict           bool
		inBacklog, atEnd int64
	}{
		"one fast clock":       {written: []int64{1, 2, 3}, times: []int64{1, hour, 3}, inBacklog: 3, atEnd: 3},
		"days ahead":           {written: []int64{7, 8, 9}, times: []int64{1, 50 * hour, 3}, inBacklog: 3, atEnd: 3},
		"all records ahead":    {written: []int64{1, 2}, times: []int64{2 * hour, hour}, inBacklog: 2, atEnd: 2 * hour},
		"no time of writing":   {written: []int64{-then}, times: []int64{hour}, inBacklog: hour, atEnd: hour},
		"strict time has none": {written: []int64{1, 2}, times: []int64{hour, 2}, strict: true, inBacklog: hour, atEnd: hour},
	} {
		r := &Run{batch: &source.Batch{}, splits: make([]source.Split, 1), to: len(c.times)}
		r.forgetTimes()
		for i, ms := range c.times {
			r.batch.Append(source.Entry{TimestampMillis: then + c.written[i]})
			r.SetTimestamp(i, then+ms)
		}
		split := noted(r, &holdfastv1.Assign{StrictTime: c.strict}, then+100*hour).time.source.splits[0]
		for _, want := range []int64{c.inBacklog, c.atEnd} {
			split.release(then + 100*hour)
			if split.max-then != want || split.shown-then != want {
				t.Errorf("%s: the split is at %d and has shown %d, want %d", name, split.max-then, split.shown-then, want)
			}
			split.atEnd = true
		}
	}
}

// Rule Q90.
func TestFastClocks_AQueryFollowsTheMajorityOfABacklog(t *testing.T) {
	const then, hour = 1_700_000_000_000, 3_600_000
	split := splitTime{splitProgress: splitProgress{shown: then + hour}}
	for i := range 1000 {
		split.clocks.sample(then + []int64{hour, 0, 0, -hour, 0}[i%5])
	}
	if !split.clocks.endSamples() || split.queryTime() != then {
		t.Errorf("the split is %d ms ahead of most records", split.queryTime()-then)
	}
}
