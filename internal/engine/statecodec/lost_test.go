package statecodec

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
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

type (
	node struct {
		Next *node
		Any  any
	}
	shadowed struct {
		left
		N int
	}
)

func TestVersioned_FailsAValueThatWouldChange(t *testing.T) {
	for want, err := range map[string]error{
		"the field premium of statecodec.profile comes back empty; export": store(profile{1, true}),
		"[]*statecodec.profile would change":                               store(map[string][]*profile{"a": {{1, true}}}),
		"the field Visits of statecodec.visited comes back empty":          store(visited{time.Unix(1, 0), 7}),
		"the field left of statecodec.twice comes back empty":              store(twice{left{1}, right{2}}),
		"the field left of statecodec.shadowed comes back empty":           store(shadowed{left{1}, 2}),
		"the type int comes back as float64":                               store(map[string]any{"n": []any{7}}),
		"the type time.Time comes back as string":                          store(node{Next: &node{Any: time.Unix(1, 0)}}),
		"the type json.Number comes back as float64":                       store([]any{1.5, json.Number("9007199254740993")}),
		"[]string would change when it is stored as JSON: a string is not": store([]string{"\xff"}),
		"]int would change when it is stored as JSON: a string is not":     store(map[string]int{"\xff": 1}),
		"the field username of url.Userinfo comes back empty":              store(url.URL{User: url.User("ann")}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestVersioned_KeepsOtherValues(t *testing.T) {
	type omitted struct {
		L []int `json:",omitempty"`
	}
	for what, err := range map[string]error{
		"a hidden field without a value":     store(profile{1, false}),
		"a lock, and what is not to be kept": second(versioned[*locked]().Encode(nil, &locked{Visits: 1, cache: map[string]int{"a": 1}})),
		"untyped JSON":                       store(map[string]any{"n": "a", "m": nil, "l": []any{1.5}}),
		"the numbers of an untyped row":      store(map[string]any{"n": json.Number("9007199254740993"), "m": json.Number("1.10")}),
		"an empty list":                      second(versioned[omitted]().Encode(nil, omitted{[]int{}})),
		"the replacement character itself":   store([]string{"\uFFFD"}),
		"a time":                             store([]time.Time{time.Unix(1, 0).UTC()}),
	} {
		if err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestWhole_AlsoFailsATaggedField(t *testing.T) {
	type total struct {
		Sum  int64
		Most int64 `json:"-"`
	}
	c, err := Whole[total]()
	require.NoError(t, err)
	require.NoError(t, second(c.Encode(nil, total{1, 0})))
	_, err = c.Encode(nil, total{1, 2})
	if want := "the field Most of statecodec.total comes back empty"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestCheckFields_RefusesAnUnexportedField(t *testing.T) {
	type visit struct{ Last *profile }
	for _, err := range []error{CheckFields(versioned[profile]()), CheckFields(versioned[map[string][]visit]())} {
		if want := "the field premium of statecodec.profile is not exported"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := errors.Join(CheckFields(versioned[*locked]()), CheckFields(versioned[url.URL]()), CheckFields(versioned[node]()),
		CheckFields(versioned[twice]()), CheckFields(versioned[[]time.Time]())); err != nil {
		t.Errorf("a type that can be stored is refused: %v", err)
	}
}

// `versioned` returns a codec with a migration, so that its values begin with a version.
func versioned[T any]() Codec[T] {
	c, _ := Versioned(1, []Migration[T]{MigrateFrom(0, func(old T) (T, error) { return old, nil })})
	return c
}

// `store` encodes a value, and returns an error unless it then comes back equal.
func store[T any](v T) error {
	c := versioned[T]()
	stored, err := c.Encode([]byte("x"), v)
	if err != nil {
		return err
	}
	back, err := c.Decode(stored[1:])
	if err == nil && !reflect.DeepEqual(back, v) {
		err = fmt.Errorf("%#v comes back as %#v", v, back)
	}
	return err
}
