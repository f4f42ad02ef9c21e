package source

import (
	"fmt"
	"io"
	"reflect"
	"testing"
)

func TestBatch_ColumnsAreTakenApartAgain(t *testing.T) {
	var b Batch
	for range 2 {
		b.Append(Entry{Split: 1, Offset: 7, LeaderEpoch: 3, TimestampMillis: 9, Key: []byte("k"), Value: []byte("value")})
		b.Append(Entry{Offset: 8, Value: []byte{}})
		b.Append(Entry{Offset: 9, LeaderEpoch: -1, Key: []byte{}})
		if b.Len() != 3 || string(b.Key(0)) != "k" || string(b.Value(0)) != "value" ||
			b.Split(0) != 1 || b.Offset(2) != 9 || b.LeaderEpoch(0) != 3 || b.LeaderEpoch(2) != -1 || b.TimestampMillis(0) != 9 {
			t.Fatalf("batch %+v", b)
		}
		// Null is not empty.
		if b.Key(1) != nil || b.Value(1) == nil || b.Key(2) == nil || b.Value(2) != nil {
			t.Fatalf("nulls: %v %v %v %v", b.Key(1), b.Value(1), b.Key(2), b.Value(2))
		}
		b.Reset()
	}
}

func TestBatch_AValueCannotGrowIntoTheNext(t *testing.T) {
	var b Batch
	b.Append(Entry{Value: []byte("a")})
	b.Append(Entry{Value: []byte("b")})
	_ = append(b.Value(0), 'x')
	if string(b.Value(1)) != "b" {
		t.Fatalf("the second value is %q", b.Value(1))
	}
}

func TestBatch_ReuseMakesNoGarbage(t *testing.T) {
	var b Batch
	key, value := []byte("key"), []byte("value")
	fill := func() {
		b.Reset()
		for i := range 100 {
			b.Append(Entry{Offset: int64(i), Key: key, Value: value})
		}
	}
	fill()
	if n := testing.AllocsPerRun(100, fill); n != 0 {
		t.Errorf("%v allocations a batch", n)
	}
}

func TestRecord_Headers(t *testing.T) {
	var b Batch
	trace := []Header{{"trace-id", []byte("1")}, {"null", nil}, {"empty", []byte{}}, {"trace-id", []byte("2")}}
	of := &Split{Topic: "t"}
	for range 2 {
		b.Append(Entry{Value: []byte("a")})
		b.Append(Entry{Offset: 1, Headers: trace}) // a null has some, too
		b.Append(Entry{Offset: 2, Value: []byte("b"), Headers: trace[:1]})
		b.AppendRows([]byte("cd"), []Row{{Offset: 3, KeyFrom: Null, ValueFrom: 1, ValueTo: 2}})
		inKafka := append([]byte("e"), appendHeaders(nil, trace)...)
		null := int32(len(inKafka))
		b.AppendRecords(append(inKafka, appendHeaders(nil, trace[3:])...), []Row{
			{Offset: 4, KeyFrom: Null, ValueTo: 1}, {Offset: 5, KeyFrom: Null, ValueFrom: Null, ValueTo: null},
		})
		for i, want := range [][]Header{nil, trace, trace[:1], nil, trace, trace[3:]} {
			r := b.Record(i, of)
			if got := r.Headers(); !reflect.DeepEqual(got, want) {
				t.Errorf("record %d has the headers %q, want %q", i, got, want)
			}
		}
		r := b.Record(1, of)
		if string(r.Header("trace-id")) != "2" || r.Header("null") != nil || r.Header("empty") == nil || r.Header("other") != nil || r.Value != nil {
			t.Errorf("the last header trace-id is %q, of a record with the value %v", r.Header("trace-id"), r.Value)
		}
		if v := b.Record(5, of).Value; v != nil {
			t.Errorf("a null is %q", v)
		}
		b.Reset()
	}
	if got := (Record{}).Headers(); got != nil {
		t.Errorf("a record of a test has the headers %v", got)
	}
}

// Whatever follows a value, asking for headers ends.
func FuzzRecord_Headers(f *testing.F) {
	f.Add([]byte{2, 2, 'k', 1})
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0x0f, 3})
	f.Fuzz(func(t *testing.T, data []byte) {
		var b Batch
		b.AppendRecords(data, []Row{{}})
		r := b.Record(0, &Split{})
		if n := len(r.Headers()); n > len(data) {
			t.Fatalf("%d headers in %d bytes", n, len(data))
		}
	})
}

func TestBatch_DeleteByHeader(t *testing.T) {
	var b Batch
	marked := func(value string) []Header { return []Header{{"other", nil}, {"mark", []byte(value)}} }
	b.Append(Entry{Offset: 0, Headers: marked("delete")})
	b.Append(Entry{Offset: 1, Value: []byte("plain")})
	b.Append(Entry{Offset: 2, Headers: marked("delete")})
	b.Append(Entry{Offset: 3, Headers: marked("keep")})
	b.AppendUnreadable(Entry{Offset: 4}, io.ErrUnexpectedEOF)
	b.DeleteByHeader("mark", func(_ int, value []byte) bool { return string(value) == "delete" })
	var got []string
	for i := range b.Len() {
		r := b.Record(i, &Split{})
		got = append(got, fmt.Sprintf("%d %s%s %t", r.Offset, r.Value, r.Header("mark"), b.Unreadable(i) != nil))
	}
	if want := []string{"1 plain false", "3 keep false", "4  true"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBatch_AppendDecodedKeepsThePositionAndDropsHeaders(t *testing.T) {
	var from, to Batch
	from.Append(Entry{Offset: 6, Value: []byte("raw")})
	from.Append(Entry{Split: 1, Offset: 7, LeaderEpoch: 3, Headers: []Header{{Key: "h"}}})
	from.Append(Entry{Offset: 8})
	if len(from.Headers(0)) != 0 || len(from.Headers(1)) != 1 || len(from.Headers(2)) != 0 {
		t.Errorf("expected a header for the second record only, got %v, %v and %v", from.Headers(0), from.Headers(1), from.Headers(2))
	}
	to.AppendDecoded(&from, 1, nil, []byte("row"), 5)
	to.Append(Entry{Offset: 9, Key: []byte("\x02key"), Headers: []Header{{Key: "h"}}})
	r := to.Record(0, &Split{})
	if to.Split(0) != 1 || r.Offset != 7 || to.LeaderEpoch(0) != 3 || r.TimestampMillis != 5 || r.Key != nil || string(r.Value) != "row" || to.Headers(0) != nil {
		t.Errorf("expected the row at the original position, got %+v with the headers %v", r, to.Headers(0))
	}
}
