package lists

import (
	"errors"
	"slices"
	"strconv"
	"testing"
)

func isEven(n int) bool { return n%2 == 0 }

func twice(n int) []int { return []int{n, n} }

func TestLists_KeepTheOrder(t *testing.T) {
	all := []int{1, 2, 3, 4}
	if got := Join(all, "+", strconv.Itoa); got != "1+2+3+4" {
		t.Errorf("Join gives %q", got)
	}
	if got := FlatMap(Filter(all, isEven), twice); !slices.Equal(got, []int{2, 2, 4, 4}) {
		t.Errorf("FlatMap of Filter gives %v", got)
	}
	if Find(all, isEven) != 2 || Pointer(all, isEven) != &all[1] || Last(all) != 4 {
		t.Errorf("Find gives %d, Pointer %p for %p, and Last %d", Find(all, isEven), Pointer(all, isEven), &all[1], Last(all))
	}
}

func TestLists_EmptyResultsAreZero(t *testing.T) {
	none, odd := []int{}, []int{1}
	if Map(none, isEven) != nil || FlatMap(none, twice) != nil || Filter(odd, isEven) != nil {
		t.Error("an empty list is not nil")
	}
	if Find(odd, isEven) != 0 || Pointer(odd, isEven) != nil || Last(none) != 0 {
		t.Error("a missing element is not the zero value")
	}
}

func TestEach_StopsAtTheFirstError(t *testing.T) {
	first, calls := errors.New("first"), 0
	err := Each([]error{nil, first, errors.New("second")}, func(err error) error {
		calls++
		return err
	})
	if !errors.Is(err, first) || calls != 2 {
		t.Errorf("Each gives %v after %d calls", err, calls)
	}
}
