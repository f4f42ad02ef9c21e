package watermark

import (
	"testing"
	"time"
)

func TestFollower_HasTheTimeOfTheSinkOnceItHasReadAsFar(t *testing.T) {
	now := time.Unix(1000, 0)
	s := NewSource(Strategy{Idle: time.Second, Quiet: time.Second}, Mark{Time: 10})
	s.Follow()
	s.Add()
	expect := func(what string, mark Mark, atEnd int64) {
		t.Helper()
		if got := s.Mark(now); got != mark || s.AtEnd() != atEnd {
			t.Errorf("%s: %v, and %d at the end; want %v and %d", what, got, s.AtEnd(), mark, atEnd)
		}
	}
	s.told(0, 9000, true, now)
	now = now.Add(time.Minute)
	expect("timestamps and silence count for nothing", Mark{Time: 10}, None)
	s.Written([]Mark{{Time: 9000}, Start}, now)
	expect("a writer has no time yet", Mark{Time: 10}, None)
	s.Written([]Mark{{Time: 9000}, {Time: 50}}, now)
	expect("the slowest writer counts", Mark{Time: 10}, 50)
	s.Reached(50)
	expect("it has read as far", Mark{Time: 50}, None)
	s.Written([]Mark{{Time: 9000}, {Time: 50, Idle: true}}, now)
	expect("an idle writer does not count", Mark{Time: 50}, 9000)
	s.Reached(9000)
	s.Written([]Mark{{Time: 9000, Idle: true}, {Time: 50, Idle: true}}, now)
	expect("all are idle", Mark{Time: 9000, Idle: true}, None)
	s.Written([]Mark{{Time: End}, {Time: End}}, now)
	expect("the writers have ended, and the topic has not", Mark{Time: 9000}, None)
}
