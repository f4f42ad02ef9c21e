package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// settle is what a publisher does with brokers of a bound.
func settle(t *timeout, bound time.Duration) {
	for t.now > bound {
		t.invalid()
	}
	t.accepted()
}

func TestTimeout_RisesToTheBoundOfTheBrokers(t *testing.T) {
	x := timeout{now: time.Minute}
	settle(&x, 15*time.Minute)
	long := time.Now().Add(-time.Hour)
	rounds := 0
	for x.failed(long, kerr.ProducerFenced) {
		settle(&x, 15*time.Minute)
		rounds++
		if rounds > 40 {
			t.Fatal("it never ends")
		}
	}
	if x.now > 15*time.Minute || x.now < 15*time.Minute-2*finest {
		t.Errorf("the longest is %s", x.now)
	}
}

func TestTimeout_BeginsBelowALowBound(t *testing.T) {
	x := timeout{now: time.Minute}
	settle(&x, 3*time.Second)
	if x.now > 3*time.Second || x.now < time.Second {
		t.Errorf("it is %s", x.now)
	}
}

func TestTimeout_OtherFailuresAreNotItsFault(t *testing.T) {
	x := timeout{now: time.Minute}
	x.failed(time.Now(), kerr.ProducerFenced)
	x.failed(time.Time{}, kerr.ProducerFenced)
	x.failed(time.Now().Add(-time.Hour), kerr.NotLeaderForPartition)
	if x.now != time.Minute {
		t.Errorf("it is %s", x.now)
	}
}
