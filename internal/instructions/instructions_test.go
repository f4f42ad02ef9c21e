//go:build full

package instructions

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/race"
)

var sum int

// loop takes the same instructions for each step.
func loop(steps int) {
	for i := range steps {
		sum += i
	}
}

func TestCount_IsOfTheWorkAlone(t *testing.T) {
	if race.Enabled {
		t.Skip("single steps are slow")
	}
	counts := map[int]int64{}
	for _, n := range []int{1000, 3000} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			if inChild() {
				for m := (Meter{child: true}); m.More(); m.End() {
					m.Begin()
					loop(n)
				}
				return
			}
			for range 2 {
				s, err := count(t.Name(), false)
				if errors.Is(err, errRefused) {
					t.Skip(err)
				}
				if err != nil {
					t.Fatal(err)
				}
				if before, again := counts[n]; again && s.all != before {
					t.Errorf("the same work takes %d instructions and %d", before, s.all)
				}
				counts[n] = s.all
			}
		})
	}
	if more := counts[3000] - counts[1000]; len(counts) == 2 && (more == 0 || more%2000 != 0) {
		t.Errorf("2000 steps of a loop take %d instructions", more)
	}
}

// A goroutine that yields before its batch must get its turn again, although another one wakes every millisecond.
func TestCount_ChildThatYieldsToATimer(t *testing.T) {
	if inChild() {
		var wakeUps atomic.Int32
		go func() {
			for wakeUps.Add(1) < 100 {
				time.Sleep(time.Millisecond) // the periodic timer that this test is about
			}
			panic("the goroutine that has yielded is starved")
		}()
		for range counted {
			time.Sleep(2 * time.Millisecond) // lets the other goroutine set its timer before the batch
			wakeUps.Store(0)
			stop()
			runtime.Gosched()
			stop()
			loop(10)
			stop()
		}
		return
	}
	_, err := count(t.Name(), false)
	if errors.Is(err, errRefused) {
		t.Skip(err) // this platform has no counter, or forbids tracing a process
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestCount_ChildThatMarksNothing(t *testing.T) {
	if inChild() {
		t.Fatal("no reason")
	}
	if _, err := count(t.Name(), false); !errors.Is(err, errRefused) && !strings.Contains(fmt.Sprint(err), "no reason") {
		t.Errorf("the error is %v and should have what the child said", err)
	}
}

func TestCost_Over(t *testing.T) {
	for _, c := range []struct {
		cost, limit Cost
		over        int
	}{
		{Cost{100, 10}, Cost{100, 10}, 0},
		{Cost{109, 11}, Cost{100, 10}, 0},
		{Cost{111, 10}, Cost{100, 10}, 1},
		{Cost{100, 12}, Cost{100, 10}, 1},
		{Cost{0, 1}, Cost{100, 0}, 1},
		{Cost{500, 20}, Cost{100, 0}, 2},
	} {
		if got := c.cost.over(c.limit); len(got) != c.over {
			t.Errorf("%v above %v: %q", c.cost, c.limit, got)
		}
	}
}
