package statecodec

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

type (
	shape   interface{ Area() float64 }
	square  struct{ Side float64 }
	drawing struct {
		Name   string
		Shapes []shape
	}
	failed struct{ Err error }
	base   struct{ ID int }
	linked struct{ *base }
)

// Area implements shape.
func (s square) Area() float64 { return s.Side * s.Side }

// What encoding/json writes and never reads would end each attempt at the next record of the key.
func TestCodec_RefusesWhatNobodyCouldRead(t *testing.T) {
	encode := func(what string, err error, fine bool) {
		t.Helper()
		if fine != (err == nil) || err != nil && !strings.Contains(err.Error(), "can encode this value but cannot decode it") {
			t.Errorf("%s: %v", what, err)
		}
	}
	shapes, _ := New[drawing]()
	encode("no shapes", second(shapes.Encode(nil, drawing{Name: "a"})), true)
	encode("a shape", second(shapes.Encode(nil, drawing{Shapes: []shape{square{2}}})), false)
	errs, _ := New[map[string]failed]()
	encode("no error", second(errs.Encode(nil, map[string]failed{"a": {}})), true)
	encode("an error", second(errs.Encode(nil, map[string]failed{"a": {errors.New("a")}})), false)
	links, _ := New[linked]()
	encode("an embedded pointer", second(links.Encode(nil, linked{&base{1}})), false)
}

type (
	profile struct {
		Visits  int
		premium bool
	}
	locked struct {
		sync.Mutex
		Visits int
		cache  map[string]int `json:"-"`
	}
	visited struct {
		time.Time
		Visits int
	}
	left  struct{ N int }
	right struct{ N int }
	twice struct {
		left
		right
	}
)

func TestWatch_TellsWhatIsLost(t *testing.T) {
	told := func(what string, encode func(tell func(string)) error, want string) {
		t.Helper()
		got := ""
		err := encode(func(lost string) { got += lost })
		if err != nil || got != want {
			t.Errorf("%s: it tells %q, %v, want %q", what, got, err, want)
		}
	}
	told("a hidden field", watch(profile{1, true}), ": the field premium of statecodec.profile comes back empty")
	told("a hidden field in a map", watch(map[string][]*profile{"a": {{1, true}}}), ": the field premium of statecodec.profile comes back empty")
	told("a hidden field without a value", watch(profile{1, false}), "")
	told("a lock, and what is not to be kept", watch(&locked{Visits: 1, cache: map[string]int{"a": 1}}), "")
	told("a time that speaks for all fields", watch(visited{time.Unix(1, 0), 7}), ": the field Visits of statecodec.visited comes back empty")
	told("two fields of one name", watch(twice{left{1}, right{2}}), ": the field left of statecodec.twice comes back empty")
	told("a number of no type", watch(map[string]any{"n": 7}), ": a value of the type int comes back as float64")
	told("a text of no type", watch(map[string]any{"n": "a", "m": nil, "l": 1.5}), "")
	told("an empty list", watch(struct {
		L []int `json:",omitempty"`
	}{[]int{}}), "")
	told("a number", watch(7), "")
}

func TestWatchAll_AlsoTellsOfATaggedField(t *testing.T) {
	type total struct {
		Sum  int64
		Most int64 `json:"-"`
	}
	c, err := New[total]()
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	_, err = WatchAll(c, func(lost string) { got = lost }).Encode(nil, total{1, 2})
	if want := ": the field Most of statecodec.total comes back empty"; err != nil || got != want {
		t.Errorf("it tells %q, %v, want %q", got, err, want)
	}
}

// watch encodes a value twice: it is told once.
func watch[T any](v T) func(tell func(string)) error {
	return func(tell func(string)) error {
		c, err := New[T]()
		if err != nil {
			return err
		}
		c = Watch(c, tell)
		return errors.Join(second(c.Encode(nil, v)), second(c.Encode([]byte("x"), v)))
	}
}
