package holdfast

import (
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSinkTo_AnUpdateNeedsTheFormerKeyOfTheSink(t *testing.T) {
	type change = Change[map[string]any]
	for text, fails := range map[string]bool{
		`{"op":"u","key":{"id":1},"after":{"id":1,"user_name":"b"}}`:                                   true,
		`{"op":"c","key":{"id":1},"after":{"id":1,"user_name":"b"}}`:                                   false,
		`{"op":"u","key":{"id":1},"before":{"id":1,"user_name":"a"},"after":{"id":1,"user_name":"b"}}`: false,
		`{"op":"u","key":{"userName":"b"},"after":{"userName":"b"}}`:                                   false,
		`{"op":"u","key":{"renamed":"b"},"after":{"user_name":"b"}}`:                                   false,
		`{"op":"u","after":{"id":1,"user_name":"b"}}`:                                                  false,
	} {
		c, err := FromRow[change](Record{Value: []byte(text)})
		require.NoError(t, err)
		if err := checkingKeys([]string{"user_name"}, ToRow[change])(c, &sink.Record{}); (err != nil) != fails {
			t.Errorf("%s gives the error %v, want one: %t", text, err, fails)
		}
	}
}
