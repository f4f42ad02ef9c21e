package statecodec

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type count int32

type visit struct {
	Page string
	At   []int
}

type tree map[string]tree

// golden checks the bytes of docs/internals/protocol.md 5.9 and the way back.
func golden[T any](t *testing.T, name string, v T, want string) {
	t.Helper()
	c, err := New[T]()
	if err != nil {
		t.Fatalf("%T: %v", v, err)
	}
	b, err := c.Encode([]byte("x"), v)
	if err != nil || hex.EncodeToString(b[1:]) != want || b[0] != 'x' || c.Name != name {
		t.Errorf("%s %v: %x, %v, want %s", c.Name, v, b, err, want)
	}
	back, err := c.Decode(b[1:])
	if err != nil || !reflect.DeepEqual(back, v) {
		t.Errorf("%s %v came back as %v, %v", c.Name, v, back, err)
	}
}

func TestCodec_Golden(t *testing.T) {
	golden(t, "bytes", []byte{0, 255}, "00ff")
	golden(t, "string", "é", "c3a9")
	golden(t, "int64", int64(1), "0100000000000000")
	golden(t, "int64", int64(-2), "feffffffffffffff")
	golden(t, "int64", 7, "0700000000000000")
	golden(t, "int64", count(-2), "feffffffffffffff")
	golden(t, "int64", uint8(255), "ff00000000000000")
	golden(t, "float64", 1.5, "000000000000f83f")
	golden(t, "float64", float32(1.5), "000000000000f83f")
	golden(t, "bool", true, "01")
	golden(t, "bool", false, "00")
	golden(t, "json", visit{"p", []int{1}}, hex.EncodeToString([]byte(`{"Page":"p","At":[1]}`)))
}

// What encoding/json writes by a method of the pointer, or not at all, must not come back as nothing.
func TestCodec_JSONLosesNothing(t *testing.T) {
	type total struct {
		Sum big.Int
		At  time.Time
	}
	golden(t, "json", *big.NewInt(1 << 40), hex.EncodeToString([]byte("1099511627776")))
	golden(t, "json", total{*big.NewInt(7), time.Unix(1, 0).UTC()}, hex.EncodeToString([]byte(`{"Sum":7,"At":"1970-01-01T00:00:01Z"}`)))
	golden(t, "json", struct{}{}, hex.EncodeToString([]byte("{}")))
	golden(t, "json", tree{"a": {"b": {}}}, hex.EncodeToString([]byte(`{"a":{"b":{}}}`)))
	type hidden struct{ _ int }
	_, plain := New[hidden]()
	_, inside := New[map[string][]*hidden]()
	for _, err := range []error{plain, inside} {
		if err == nil || !strings.Contains(err.Error(), "statecodec.hidden cannot be kept as state: none of its fields is exported") {
			t.Errorf("got %v", err)
		}
	}
}

func TestCodec_Proto(t *testing.T) {
	c, err := New[*holdfastv1.Position]()
	if err != nil || c.Name != "proto:holdfast.v1.Position" || !c.Mutable {
		t.Fatalf("codec %q, %v", c.Name, err)
	}
	b, err := c.Encode(nil, &holdfastv1.Position{Topic: "t", NextOffset: 3})
	require.NoError(t, err)
	back, err := c.Decode(b)
	if err != nil || back.GetTopic() != "t" || back.GetNextOffset() != 3 {
		t.Fatalf("came back as %v, %v", back, err)
	}
}

// A field that the program does not have, or that the value does not, is no reason to refuse it.
func TestCodec_FieldsComeAndGo(t *testing.T) {
	p, err := New[*holdfastv1.Position]()
	require.NoError(t, err)
	v, err := p.Decode([]byte("\x0a\x01t\x98\x3f\x05")) // field 1, and field 1011 of another version
	if err != nil || v.GetTopic() != "t" || v.GetNextOffset() != 0 {
		t.Errorf("%v, %v", v, err)
	}
	j, err := New[visit]()
	require.NoError(t, err)
	if v, err := j.Decode([]byte(`{"Page":"p","Gone":{"a":1}}`)); err != nil || v.Page != "p" || v.At != nil {
		t.Errorf("%v, %v", v, err)
	}
}

func TestCodec_RefusesWhatItCannotKeep(t *testing.T) {
	for name, err := range map[string]error{
		"chan": second(New[chan int]()), "func": second(New[func()]()),
		"complex": second(New[complex64]()), "any": second(New[any]()),
		"a field that is a function": second(New[struct{ F func() }]()), "a map by structs": second(New[map[struct{ A, B int }]int]()),
		"a list of maps by numbers": second(New[[]map[float64]int]()),
	} {
		if err == nil {
			t.Errorf("%s has a codec", name)
		}
	}
}

func TestCodec_UnsignedNumbers(t *testing.T) {
	golden(t, "int64", uint64(math.MaxInt64), "ffffffffffffff7f")
	golden(t, "int64", uint(7), "0700000000000000")
	c, err := New[uint64]()
	require.NoError(t, err)
	if _, err := c.Encode(nil, math.MaxInt64+1); err == nil || !strings.Contains(err.Error(), "9223372036854775808 is too large for state of type uint64") {
		t.Errorf("too large a number: %v", err)
	}
}

func second[T any](_ T, err error) error { return err }

func TestCodec_DecodersTakeAnyBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")
		p, _ := New[*holdfastv1.Position]()
		// Anything but a panic.
		_ = []error{
			second(int64Codec.Decode(b)), second(float64Codec.Decode(b)), second(boolCodec.Decode(b)),
			second(jsonCodec[visit]().Decode(b)), second(reflectedInt[count]().Decode(b)), second(p.Decode(b)),
		}
	})
}

func TestCodec_AStoredNumberThatDoesNotFit(t *testing.T) {
	c, _ := New[uint8]()
	if _, err := c.Decode(appendInt64(nil, 256)); err == nil {
		t.Error("256 fits into uint8")
	}
	if _, err := c.Decode(appendInt64(nil, -1)); err == nil {
		t.Error("-1 fits into uint8")
	}
}

type userID string

func TestKeyEncoder_SameTableAsValues(t *testing.T) {
	for _, c := range []struct {
		got  []byte
		want string
	}{
		{KeyEncoder[string]()(nil, "é"), "c3a9"},
		{KeyEncoder[userID]()(nil, "é"), "c3a9"},
		{KeyEncoder[[]byte]()(nil, []byte{1, 2}), "0102"},
		{KeyEncoder[int64]()(nil, -2), "feffffffffffffff"},
		{KeyEncoder[int]()(nil, 1), "0100000000000000"},
		{KeyEncoder[int32]()(nil, 1), "0100000000000000"},
		{KeyEncoder[count]()(nil, 1), "0100000000000000"},
		{KeyEncoder[uint32]()(nil, 1), "0100000000000000"},
		{KeyEncoder[bool]()(nil, true), "01"},
		{KeyEncoder[float64]()(nil, 1.5), "000000000000f83f"},
	} {
		if hex.EncodeToString(c.got) != c.want {
			t.Errorf("%x, want %s", c.got, c.want)
		}
	}
}

func TestKeyEncoder_MakesNoGarbage(t *testing.T) {
	scratch := make([]byte, 0, 64)
	byText, byNumber := KeyEncoder[string](), KeyEncoder[int64]()
	n := testing.AllocsPerRun(100, func() {
		scratch = byText(scratch[:0], "some key")
		scratch = byNumber(scratch[:0], 12345)
	})
	if n != 0 {
		t.Errorf("%v allocations a key", n)
	}
	if !bytes.Equal(scratch, appendInt64(nil, 12345)) {
		t.Errorf("the key is %x", scratch)
	}
}

func TestVersioned_MigratesOlderValues(t *testing.T) {
	c, err := Versioned(2, []Migration[visit]{
		MigrateFrom(0, func(at int64) (visit, error) { return visit{At: []int{int(at)}}, nil }),
		MigrateFrom(1, func(page string) (visit, error) {
			if page == "" {
				return visit{}, errors.New("no page")
			}
			return visit{Page: page}, nil
		}),
	})
	if err != nil || c.Name != "json" || len(c.Migrates) != 2 || c.Migrates[0].Type != "int64" || c.Migrates[1].Type != "string" {
		t.Fatalf("%+v, %v", c, err)
	}
	b, err := c.Encode([]byte("x"), visit{"p", []int{1}})
	if want := "x\x02\x00\x00\x00" + `{"Page":"p","At":[1]}`; err != nil || string(b) != want {
		t.Fatalf("%q, %v; want %q", b, err, want)
	}
	for stored, want := range map[string]visit{
		string(b[1:]): {"p", []int{1}},
		"\x00\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00": {"", []int{7}},
		"\x01\x00\x00\x00page":                             {"page", nil},
	} {
		if got, err := c.Decode([]byte(stored)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v; want %v", stored, got, err, want)
		}
	}
	for stored, want := range map[string]string{
		"\x01\x00\x00\x00":  "migrate from version 1: no page",
		"\x03\x00\x00\x00x": "the stored value has version 3 of its type, but there is no migration from that version",
		"\x01":              "expected a type version",
	} {
		if _, err := c.Decode([]byte(stored)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", stored, err, want)
		}
	}
}

func TestVersioned_RefusesWrongMigrations(t *testing.T) {
	same := func(s string) (string, error) { return s, nil }
	for want, migrations := range map[string][]Migration[string]{
		"needs a higher TypeVersion, got 1":       {MigrateFrom(1, same)},
		"there are two migrations from version 0": {MigrateFrom(0, same), MigrateFrom(0, same)},
		"values of type chan int cannot be kept":  {MigrateFrom(0, func(chan int) (string, error) { return "", nil })},
		"created with MigrateFrom":                {{}},
	} {
		if _, err := Versioned(1, migrations); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
