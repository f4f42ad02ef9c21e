package reading

import (
	"testing"
	"time"
)

func TestPollLimit_GrowsIfBatchesEndAtACommit(t *testing.T) {
	l := pollLimit{most: 4096, adapts: true}
	for range 10 {
		l.polled(l.next()/2, time.Now().Add(time.Hour))
	}
	if got := l.next(); got != l.most {
		t.Errorf("the limit is %d after ten quick batches that were half full, want %d", got, l.most)
	}
}
