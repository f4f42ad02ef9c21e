package kafka

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Headers and nulls come as producers wrote them, from batches of several records, too.
func TestReader_HeadersAndNulls(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	headers := []kgo.RecordHeader{{Key: "trace-id", Value: []byte("7")}, {Key: "null"}, {Key: "trace-id", Value: []byte("8")}}
	records := []*kgo.Record{
		{Value: []byte("a"), Headers: headers}, {Key: []byte("deleted"), Headers: headers[:1]}, {Headers: headers[2:]}, {Key: []byte{}, Value: []byte("b")},
	}
	if err := b.client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	got := read(t, open(t, b.source(nil), at(0, 0)), len(records))
	for i, want := range records {
		r := got.Record(i, &source.Split{Topic: testTopic})
		var h []kgo.RecordHeader
		for _, x := range r.Headers() {
			h = append(h, kgo.RecordHeader(x))
		}
		if !reflect.DeepEqual(h, want.Headers) || (r.Key == nil) != (want.Key == nil) || (r.Value == nil) != (want.Value == nil) || string(r.Value) != string(want.Value) {
			t.Errorf("record %d is %+v with the headers %q, want %+v", i, r, h, want)
		}
	}
	if v := got.Record(0, &source.Split{}).Header("trace-id"); string(v) != "8" {
		t.Errorf("the last trace-id is %q", v)
	}
}
