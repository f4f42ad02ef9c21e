package watermark

import (
	"testing"
	"time"
)

func TestMember_WaitsWhileItIsAhead(t *testing.T) {
	now := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		own     Mark
		slowest int64
		after   time.Duration
		want    bool
	}{
		"ahead":                      {Mark{Time: 1101}, 100, 0, true},
		"ahead by the drift":         {Mark{Time: 1100}, 100, 0, false},
		"the slowest knows no time":  {Mark{Time: -5}, None, 0, true},
		"nobody knows a time":        {Start, None, 0, false},
		"nobody is to be waited for": {Mark{Time: 1101}, End, 0, false},
		"idle":                       {Mark{Time: 1101, Idle: true}, 100, 0, false},
		"at its end":                 {Mark{Time: End}, 100, 0, false},
		"the leader is away":         {Mark{Time: 1101}, 100, believed, false},
	} {
		m := NewMember(time.Second, now)
		if m.Waits(c.own, now) {
			t.Errorf("%s: it waits before it has heard of others", name)
		}
		m.Heard(c.slowest, now)
		if m.Waits(c.own, now.Add(c.after)) != c.want {
			t.Errorf("%s: it waits: %v", name, !c.want)
		}
	}
}

func TestMember_NobodyWaitsForOneThatIsIdleOrStalled(t *testing.T) {
	now := time.Unix(1000, 0)
	m := NewMember(time.Second, now)
	step := func(what string, by time.Duration, mark Mark, want int64) {
		t.Helper()
		now = now.Add(by)
		m.Waits(mark, now)
		if m.Time(now) != want {
			t.Errorf("%s: others wait for %d, want %d", what, m.Time(now), want)
		}
	}
	step("it has begun", 0, Start, None)
	step("its broker is away", stalled, Start, End)
	step("it reads", 0, Mark{Time: 5000}, 5000)
	step("it is idle", 0, Mark{Time: 5000, Idle: true}, End)
	step("it reads again", 0, Mark{Time: 6000}, 6000)
	m.Heard(0, now.Add(stalled))
	step("it was made to wait", stalled, Mark{Time: 6000}, 6000)
}

func TestGroups_KnowTheSlowestOfHostsThatReport(t *testing.T) {
	now, a, b := time.Unix(1000, 0), Group{"job", "a"}, Group{"other", "a"}
	var g Groups
	g.Report("n1", map[Group]int64{a: 5, b: 1}, now)
	g.Report("n2", map[Group]int64{a: 7}, now)
	if g.Slowest(a) != 5 || g.Slowest(b) != 1 {
		t.Errorf("the slowest are at %d and %d", g.Slowest(a), g.Slowest(b))
	}
	g.Report("n2", map[Group]int64{a: 9}, now.Add(believed))
	if g.Slowest(a) != 9 || g.Slowest(b) != End {
		t.Errorf("without the silent host the slowest are at %d and %d", g.Slowest(a), g.Slowest(b))
	}
}
