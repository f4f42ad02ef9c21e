package fetch_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Rule U7: the second partition was added after the discovery, but before the reader's first request.
func TestEnds_NoticesAPartitionInTheFirstAnswer(t *testing.T) {
	for partitions, want := range map[int]bool{1: false, 2: true} {
		ends := fetch.NewEnds(newRig(t, partitions).kafka)
		t.Cleanup(ends.Close)
		ends.Add([]source.Split{{Topic: topic}})
		for start := time.Now(); ends.Recent(nil, time.Time{})[0] < 0; time.Sleep(time.Millisecond) {
			if time.Since(start) > patience {
				t.Fatal("the leader has not reported an end offset")
			}
		}
		if got := ends.Grown(); got != want {
			t.Errorf("with %d partitions, Grown() = %t, want %t", partitions, got, want)
		}
		if ends.Grown() {
			t.Error("the partition is reported twice")
		}
	}
}
