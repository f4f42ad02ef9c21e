package watermark

import (
	"maps"
	"time"
)

// `believed` and `stalled` are timeouts that keep alignment from stopping a job. Members ignore a report that is older than
// `believed`. They also ignore an unpaused source whose time has not advanced for the duration `stalled`. Such a source's broker
// may be down, or its output may be blocked by the very members that wait for that source.
const believed, stalled = 3 * time.Second, 10 * time.Second

// Member is a source subtask of an alignment group.
type Member struct {
	drift time.Duration
	// `slowest` is the last reported time of the group's slowest member.
	slowest int64
	heard   time.Time
	// `mark` is the member's own event time. `since` is when that time last changed, or the member was last paused.
	mark  Mark
	since time.Time
}

// NewMember returns a member that may be ahead of the slowest one by the given drift.
func NewMember(drift time.Duration, now time.Time) *Member {
	return &Member{drift: drift, mark: Start, since: now}
}

// Heard sets the event time of the group's slowest member; End means that there is none.
func (m *Member) Heard(slowest int64, now time.Time) { m.slowest, m.heard = slowest, now }

// Waits reports whether the member must pause reading. `mark` is the member's own event time.
func (m *Member) Waits(mark Mark, now time.Time) bool {
	ahead := mark.Time != End && mark.Time > plus(m.slowest, m.drift.Milliseconds())
	waits := ahead && !mark.Idle && now.Sub(m.heard) < believed
	if waits || mark != m.mark {
		m.mark, m.since = mark, now
	}
	return waits
}

// Time returns the event time that other members must wait for, or End if there is no need to wait.
func (m *Member) Time(now time.Time) int64 {
	if m.mark.Idle || now.Sub(m.since) >= stalled {
		return End
	}
	return m.mark.Time
}

// Group names an alignment group.
type Group struct{ JobID, Name string }

// Groups tracks the slowest member of each group from the hosts' reports. The zero value is ready to use. It is not safe for
// concurrent use.
type Groups struct{ hosts map[string]report }

type report struct {
	at      time.Time
	slowest map[Group]int64
}

// Report stores a host's report of the slowest time in each group, replacing the host's previous report.
func (g *Groups) Report(host string, slowest map[Group]int64, now time.Time) {
	if g.hosts == nil {
		g.hosts = map[string]report{}
	}
	g.hosts[host] = report{now, slowest}
	maps.DeleteFunc(g.hosts, func(_ string, r report) bool { return len(r.slowest) == 0 || now.Sub(r.at) >= believed })
}

// Slowest returns the time of a group's slowest member as last reported, or End if the group has no member.
func (g *Groups) Slowest(group Group) int64 {
	slowest := End
	for _, r := range g.hosts {
		if at, has := r.slowest[group]; has {
			slowest = min(slowest, at)
		}
	}
	return slowest
}
