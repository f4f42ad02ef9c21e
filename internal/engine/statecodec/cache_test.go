package statecodec

import (
	"encoding/json"
	"fmt"
	"hash/maphash"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/require"
	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
)

type line struct {
	SKU    string `json:"sku"`
	Prices []float64
}

type basket struct {
	ID      int64  `json:"id,omitempty"`
	Note    []byte `json:"note"`
	Best    *line  `json:"best,omitempty"`
	Lines   []line
	Pair    [2]*int
	ByStore map[int8][]*line
}

// scribble changes everything that a value refers to.
func scribble(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			scribble(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			scribble(v.Index(i))
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			scribble(value)
		}
		v.Clear()
	case reflect.Struct:
		for _, field := range v.Fields() {
			scribble(field)
		}
	}
	if v.CanSet() {
		v.SetZero()
	}
}

// readsAsJSON checks that a value comes back from the cache as it comes back from encoding/json, whatever callers do with their copies.
func readsAsJSON[T any](t interface{ Fatalf(string, ...any) }, c Codec[T], v T) {
	b, err := c.Encode([]byte("prefix"), v)
	if err != nil {
		t.Fatalf("encode %+v: %v", v, err)
	}
	b = b[len("prefix"):]
	scribble(reflect.ValueOf(&v).Elem())
	var want T
	if err := json.Unmarshal(b, &want); err != nil {
		t.Fatalf("%s: %v", b, err)
	}
	for read := range 4 {
		got, err := c.Decode(b)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("read %d of %s: got %+v (%v), want %+v", read, b, got, err, want)
		}
		scribble(reflect.ValueOf(&got).Elem())
	}
}

func cachedCodec[T any](t *testing.T) Codec[T] {
	c, err := New[T]()
	require.NoError(t, err)
	return Cached(c, true)
}

func TestCached_SharesNothing(t *testing.T) {
	c := cachedCodec[basket](t)
	rapid.Check(t, func(t *rapid.T) { readsAsJSON(t, c, rapid.Make[basket]().Draw(t, "basket")) })
	readsAsJSON(t, c, basket{Note: []byte("n"), Best: &line{"a", []float64{1}}, Pair: [2]*int{new(1)}, ByStore: map[int8][]*line{1: {{"b", []float64{2}}}}})
}

func check[T any](t *testing.T, v T) { readsAsJSON(t, cachedCodec[T](t), v) }

func TestCached_LosesWhatJSONLoses(t *testing.T) {
	type hiddenList struct{ List []int }
	type tree struct{ Children []tree }
	check(t, line{SKU: "not UTF-8: \xff"})
	check(t, map[string]int{"\xff": 1})
	check(t, struct{ A, b int }{1, 2})
	check(t, struct {
		A int `json:"-"`
		B int
	}{1, 2})
	check(t, struct {
		A []int `json:"a,omitempty"`
	}{[]int{}})
	check(t, struct {
		A int `json:"B"`
		B int
	}{1, 2})
	check(t, struct{ hiddenList }{hiddenList{[]int{1}}})
	check(t, struct{ P *[]int }{new([]int)})
	check(t, struct{ N json.Number }{})
	check(t, struct{ At time.Time }{time.Now()})
	check(t, struct{ Any any }{[]int{1}})
	check(t, struct{ Big *big.Int }{big.NewInt(math.MaxInt64)})
	check(t, tree{[]tree{{[]tree{{}}}}})
}

func TestCached_SparesParsing(t *testing.T) {
	plain, err := New[line]()
	require.NoError(t, err)
	parsed, decode := 0, plain.Decode
	plain.Decode = func(b []byte) (line, error) { parsed++; return decode(b) }
	c := Cached(plain, true)
	written, err := c.Encode(nil, line{SKU: "written"})
	require.NoError(t, err)
	fetched := []byte(`{"sku":"fetched"}`)
	for _, b := range [][]byte{written, written, fetched, fetched, fetched, fetched} {
		_, err := c.Decode(b)
		require.NoError(t, err)
	}
	if parsed != 2 {
		t.Errorf("%d values were parsed, want 2: the first two reads of the value that was not written here", parsed)
	}
	if _, err := c.Decode(nil); err == nil {
		t.Error("no bytes were decoded to a value, want an error")
	}
}

func TestCache_IsBounded(t *testing.T) {
	c := &cache[int]{copier: newCopier[int](), seed: maphash.MakeSeed()}
	for i := range 3000 {
		b := fmt.Append(nil, i, strings.Repeat("x", i*i%20_000))
		slot, _ := c.slot(b)
		c.put(slot, b, &i)
	}
	held := 0
	for _, slot := range c.slots {
		held += cap(slot.encoded)
	}
	if held != c.bytes || held > 2*cacheBytes {
		t.Errorf("the cache holds %d bytes and counts %d, want the same and at most about %d", held, c.bytes, cacheBytes)
	}
}
