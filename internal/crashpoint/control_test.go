//go:build unix

package crashpoint

import (
	"slices"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func newControl(t *testing.T) *Control {
	t.Helper()
	c, err := NewControl(t.TempDir())
	require.NoError(t, err)
	return c
}

func meet(t *testing.T, c *Control, p Point, pid int) Action {
	t.Helper()
	m, err := c.meet(p, pid)
	require.NoError(t, err)
	return m.Action
}

func TestControl_NthMeetingFollowsTheOrderOnce(t *testing.T) {
	c := newControl(t)
	meet(t, c, Sealed, 1) // before the order: it does not count
	require.NoError(t, c.Arm(Order{Point: Sealed, Action: Kill, Nth: 3}))
	var got []Action
	for i := range 5 {
		meet(t, c, ReadySent, 1)
		got = append(got, meet(t, c, Sealed, i))
	}
	if want := []Action{Count, Count, Kill, Count, Count}; !slices.Equal(got, want) {
		t.Errorf("the actions were %v, want %v", got, want)
	}
	all, err := c.Meetings()
	if err != nil || len(all) != 11 {
		t.Errorf("%d meetings are noted, want 11: %v", len(all), err)
	}
	if m, ok, err := c.Followed(Sealed); !ok || err != nil || m.Pid != 2 || m.Action != Kill {
		t.Errorf("the order was followed by %+v, %v, %v; want process 2", m, ok, err)
	}
}

func TestControl_OrderOfAPid(t *testing.T) {
	c := newControl(t)
	require.NoError(t, c.Arm(Order{Point: Sealed, Action: Pause, Pid: 7, Nth: 2}))
	var got []Action
	for _, pid := range []int{1, 7, 1, 7} {
		got = append(got, meet(t, c, Sealed, pid))
	}
	if want := []Action{Count, Count, Count, Pause}; !slices.Equal(got, want) {
		t.Errorf("the actions were %v, want %v", got, want)
	}
	if err := c.Release(Meeting{Point: Sealed, Pid: 7}); err != nil {
		t.Errorf("it is not held: %v", err)
	}
}

func TestControl_DisarmTellsWhetherItWasInTime(t *testing.T) {
	c := newControl(t)
	require.NoError(t, c.Arm(Order{Point: Sealed, Action: Kill}))
	if was, err := c.Disarm(Sealed); !was || err != nil {
		t.Errorf("Disarm: %v, %v", was, err)
	}
	if a := meet(t, c, Sealed, 1); a != Count {
		t.Errorf("an order that was taken back is followed: %s", a)
	}
	if was, err := c.Disarm(Sealed); was || err != nil {
		t.Errorf("Disarm of nothing: %v, %v", was, err)
	}
}

// One order is followed by one of many that meet at once, and no meeting is lost.
func TestControl_MeetingsAtOnce(t *testing.T) {
	c := newControl(t)
	require.NoError(t, c.Arm(Order{Point: Sealed, Action: Stop, Nth: 20}))
	var wg sync.WaitGroup
	for pid := range 8 {
		wg.Go(func() {
			for range 25 {
				if _, err := c.meet(Sealed, pid); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	all, err := c.Meetings()
	require.NoError(t, err)
	at := slices.IndexFunc(all, func(m Meeting) bool { return m.Action == Stop })
	if len(all) != 200 || at != 19 {
		t.Errorf("%d meetings, of which number %d followed the order; want 200 and 20", len(all), at+1)
	}
}

func TestPoints_AreDifferent(t *testing.T) {
	all := All()
	slices.Sort(all)
	if n := len(slices.Compact(slices.Clone(all))); n != len(all) {
		t.Errorf("%d points have %d names", len(all), n)
	}
}
