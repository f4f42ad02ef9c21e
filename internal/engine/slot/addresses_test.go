package slot

import (
	"fmt"
	"testing"
)

// Whatever the number of slots, no address has more than one slot more than another, and those of one address do not all
// go on to the same one.
func TestAddresses_SlotsAreSpread(t *testing.T) {
	for _, slots := range []int{1, 3, 7, 12, 100} {
		t.Run(fmt.Sprint(slots), func(t *testing.T) {
			a := NewAddresses([]string{"a:1", "b:1", "c:1"})
			first, second := map[string]int{}, map[string]int{}
			for range slots {
				at, step := a.Turn("process")
				first[a.At(at)]++
				second[a.At(at)+a.At(at+step)]++
				if a.At(at) == a.At(at+2*step) || a.At(at+step) == a.At(at+2*step) || a.At(at) != a.At(at+3*step) {
					t.Fatalf("a slot that begins at %d does not meet every address in steps of %d", at, step)
				}
			}
			for _, from := range []string{"a:1", "b:1", "c:1"} {
				if n := first[from]; n < slots/3 || n > slots/3+1 {
					t.Errorf("%d of %d slots begin at %s", n, slots, from)
				}
				for _, to := range []string{"a:1", "b:1", "c:1"} {
					if n := second[from+to]; n > slots/6+1 {
						t.Errorf("%d of %d slots go from %s to %s", n, slots, from, to)
					}
				}
			}
		})
	}
}

// Slots of a group also go to the same node when theirs is lost.
func TestAddresses_GroupsStayTogetherAndAreSpread(t *testing.T) {
	a := NewAddresses([]string{"a:1", "b:1", "c:1"})
	a.GroupSlots("job", 12)
	used := map[int]bool{}
	for group := range 3 {
		first, direction := a.Turn("process")
		used[first] = true
		for range 3 {
			if at, step := a.Turn("process"); at != first || step != direction {
				t.Errorf("a slot of group %d starts at %d with step %d, want %d and %d", group, at, step, first, direction)
			}
		}
	}
	if len(used) != 3 {
		t.Errorf("three groups use the addresses %v, want all three", used)
	}
}

func TestAddresses_ASmallJobStartsAtOneNode(t *testing.T) {
	used := map[int]bool{}
	for job := range 30 {
		starts := map[[2]int]bool{}
		for _, process := range []string{"one", "two", "three"} {
			a := NewAddresses([]string{"a:1", "b:1", "c:1"})
			a.GroupSlots(fmt.Sprint("job", job), 6)
			for range 6 {
				first, step := a.Turn(process)
				starts[[2]int{first, step}], used[first] = true, true
				if home := a.Home(process); home != first {
					t.Errorf("a slot starts at %d, but the sources on the nodes start at %d", first, home)
				}
			}
		}
		if len(starts) != 1 {
			t.Errorf("the slots of job %d start with %v, want one address and step", job, starts)
		}
	}
	if len(used) != 3 {
		t.Errorf("30 jobs use the addresses %v, want all three", used)
	}
}

func TestAddresses_AGroupCanBeSpreadAgain(t *testing.T) {
	a := NewAddresses([]string{"a:1", "b:1", "c:1"})
	a.GroupSlots("job", 3)
	a.Turn("process")
	a.SpreadSlots()
	used := map[int]bool{}
	for range 3 {
		first, _ := a.Turn("process")
		used[first] = true
	}
	if len(used) != 3 {
		t.Errorf("three slots use the addresses %v, want all three", used)
	}
}

// Many processes with one slot each begin anywhere.
func TestAddresses_ProcessesAreSpread(t *testing.T) {
	begun := map[string]int{}
	for i := range 300 {
		a := NewAddresses([]string{"a:1", "b:1", "c:1"})
		at, _ := a.Turn(fmt.Sprint("process-", i))
		begun[a.At(at)]++
	}
	for address, n := range begun {
		if n > 150 {
			t.Errorf("%d of 300 processes begin at %s", n, address)
		}
	}
}

func TestAddresses_TheAgentOfTheMachineIsAtItsSocket(t *testing.T) {
	const socket = "unix:///run/holdfast/socket"
	for _, c := range []struct{ first, named, by, want string }{
		{socket, "127.0.0.1:7070", "n1.example.com:7070", socket},
		{socket, "n2.example.com:7070", "n1.example.com:7070", "n2.example.com:7070"},
		{socket, "127.0.0.1:7072", "127.0.0.1:7071", "127.0.0.1:7072"},
		{socket, "127.0.0.1:7072", socket, "127.0.0.1:7072"},
		{"n1.example.com:7070", "127.0.0.1:7070", "n1.example.com:7070", "127.0.0.1:7070"},
	} {
		if got := NewAddresses([]string{c.first}).Meant(c.named, c.by); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
