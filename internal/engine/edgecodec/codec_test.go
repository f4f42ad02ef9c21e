package edgecodec

import (
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type (
	color    uint8
	celsius  float32
	embedded struct{ Deep []int32 }
	node     struct {
		Name string
		Next *node
	}
	order struct {
		embedded
		ID      int64
		Big     uint64
		Paid    bool
		Color   color
		Heat    celsius
		C       complex128
		Lines   []line
		None    []line
		Empty   []line
		Raw     []byte
		NoRaw   []byte
		By      map[string][]int
		NoMap   map[color]line
		At      time.Time
		Ptr     *line
		NoPtr   *line
		Four    [4]int16
		Message *holdfastv1.Split
		Addr    netip.Addr
		Amount  *big.Int
		List    *node
		_       int
	}
	line struct {
		SKU string
		N   int
	}
)

func roundTrip[T any](t *testing.T, v T) T {
	t.Helper()
	c, err := New[T]()
	require.NoError(t, err)
	b, err := c.Encode([]byte{}, v)
	require.NoError(t, err)
	for i := range len(b) { // what is cut off is an error or another value, never a panic
		_, _ = c.Decode(b[:i])
	}
	got, err := c.Decode(b)
	require.NoError(t, err)
	clear(b)
	return got
}

func same[T any](t *testing.T, values ...T) {
	t.Helper()
	for _, v := range values {
		if got := roundTrip(t, v); !reflect.DeepEqual(got, v) {
			t.Errorf("%T: got %#v, want %#v", v, got, v)
		}
	}
}

func TestNew_ValuesComeBackEqual(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	same(t, "", "a", "\xff")
	same(t, nil, []byte{}, []byte("x"))
	same(t, 0, -1, math.MaxInt)
	same[int64](t, 0, math.MinInt64)
	same[uint64](t, 0, math.MaxUint64)
	same(t, 0, math.Copysign(0, -1), math.Inf(1))
	same(t, true, false)
	same[int32](t, -1, math.MinInt32)
	same[uint32](t, math.MaxUint32)
	same[float32](t, -1.5)
	same[int8](t, -128)
	same[color](t, 7)
	same[celsius](t, 1.1)
	same(t, struct{}{})
	same(t, make([]struct{}, 1000))
	same(t, nil, []string{}, []string{"", "b"})
	same(t, nil, map[line]*int{}, map[line]*int{{"a", 1}: new(5), {"b", 2}: nil})
	same(t, map[netip.Addr]big.Int{netip.MustParseAddr("::1"): *big.NewInt(-12)})
	same(t, time.Time{}, time.Unix(1, 2).UTC(), time.Unix(1, 2), time.Unix(1_700_000_000, 3).In(berlin), time.Unix(5, 0).In(time.FixedZone("CET", 3600)))
	same(t, &line{"p", 3}, nil)
	o := order{
		embedded: embedded{[]int32{-1}}, ID: -5, Big: math.MaxUint64, Paid: true, Color: 3, Heat: 36.6, C: complex(1, -2),
		Lines: []line{{"a", 1}, {}}, Empty: []line{}, Raw: []byte{}, By: map[string][]int{"x": {1}, "y": nil}, At: time.Unix(9, 9).UTC(),
		Ptr: &line{"q", 9}, Four: [4]int16{1, 2, 3, 4}, Addr: netip.MustParseAddr("10.0.0.1"), Amount: new(big.Int).Lsh(big.NewInt(1), 99),
		List: &node{"a", &node{"b", nil}},
	}
	same(t, o)
	o.Message = &holdfastv1.Split{Topic: "t", StartOffset: new(int64(3))}
	if got := roundTrip(t, o); !proto.Equal(got.Message, o.Message) {
		t.Errorf("got %v", got.Message)
	}
	if got := roundTrip(t, o.Message); !proto.Equal(got, o.Message) {
		t.Errorf("got %v", got)
	}
	if got := roundTrip(t, math.NaN()); !math.IsNaN(got) {
		t.Errorf("got %v", got)
	}
}

func refused[T any](t *testing.T, want string) {
	t.Helper()
	if _, err := New[T](); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", reflect.TypeFor[T](), err, want)
	}
}

type (
	hidden  struct{ total int }
	outer   struct{ Rows []hidden }
	stamped struct {
		time.Time
		by string
	}
)

func TestNew_WhatWouldBeLostIsRefused(t *testing.T) {
	_, _ = hidden{}.total, stamped{}.by
	refused[any](t, "interface {} has the interface type interface {}")
	refused[struct{ Err error }](t, "Err has the interface type error")
	refused[chan int](t, "chan int is of type chan int, which cannot leave the process")
	refused[struct{ Done func() }](t, "Done is of type func()")
	refused[outer](t, "outer.Rows[].total is not exported and would be lost")
	refused[struct{ Mu sync.Mutex }](t, "is not exported")
	refused[stamped](t, "stamped.by is not exported")
}

func TestEncode_AValueThatRefersToItselfIsAnError(t *testing.T) {
	c, err := New[*node]()
	require.NoError(t, err)
	loop := &node{Name: "a"}
	loop.Next = loop
	if _, err := c.Encode([]byte{}, loop); err == nil || !strings.Contains(err.Error(), "refers to itself") {
		t.Fatalf("got %v", err)
	}
}

func TestCodec_AStructTakesNoAllocationToWrite(t *testing.T) {
	c, err := New[line]()
	require.NoError(t, err)
	room := make([]byte, 0, 100)
	if n := testing.AllocsPerRun(100, func() { _, _ = c.Encode(room, line{"a", 1}) }); n > 0 {
		t.Fatalf("%v allocations", n)
	}
}
