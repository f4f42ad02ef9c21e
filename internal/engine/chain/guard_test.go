package chain

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// A producer that writes some bad records in one moment is not an outage: the share is that of all records of a minute.
func TestTally_TheShareIsOfAMinute(t *testing.T) {
	bounds := config.RecordErrors{TolerableInARow: 100, TolerableShare: 0.01}
	for name, c := range map[string]struct {
		before time.Duration // that the good records came
		want   string
	}{
		"half a minute":  {30 * time.Second, ""},
		"longer than it": {2 * time.Minute, "100 of the last 199 records failed"},
	} {
		var tally Tally
		start := time.Unix(1000, 0)
		tally.Look(start)
		for range 50000 {
			tally.Passed()
		}
		at, said := start.Add(c.before), ""
		tally.Look(at)
		for range 200 {
			if what, _ := tally.Failed(at, bounds); what != "" && said == "" {
				said = what
			}
			tally.Passed()
		}
		if !strings.Contains(said, c.want) || c.want == "" && said != "" {
			t.Errorf("%s before: %q, want %q", name, said, c.want)
		}
	}
}

// Hosts take no record with another name of a header than UTF-8, and so no letter would ever go out.
func TestDeadLetter_HeaderNamesAreText(t *testing.T) {
	var b source.Batch
	b.Append(source.Entry{LeaderEpoch: -1, Headers: []source.Header{{Key: "tr\xe4ce", Value: []byte{0xe4}}}})
	letter := newDeadLetter(b.Record(0, &source.Split{Topic: "t"}), &slot.RecordError{Err: errors.New("no")}, "job")
	if h := letter.Headers[0]; h.Key != "tr?ce" || string(h.Value) != "\xe4" || letter.Value != nil || letter.Key != nil {
		t.Errorf("the letter is %+v", letter)
	}
}
