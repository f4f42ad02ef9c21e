package edgecodec

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/require"
	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
)

// Strings near the end of a value share one copy. No string may refer to the message itself.
func TestDecode_StringsOfAnyLengthOutliveTheMessage(t *testing.T) {
	type value struct {
		First string
		Inner struct {
			N    int
			More []string
		}
		Last string
	}
	codec, err := New[value]()
	require.NoError(t, err)
	text := rapid.OneOf(rapid.String(), rapid.StringN(sharedBytes/4, sharedBytes, -1))
	rapid.Check(t, func(t *rapid.T) {
		want := value{First: text.Draw(t, "first"), Last: text.Draw(t, "last")}
		want.Inner.N, want.Inner.More = rapid.Int().Draw(t, "n"), rapid.SliceOf(text).Draw(t, "more")
		message, err := codec.Encode([]byte{}, want)
		require.NoError(t, err)
		got, err := codec.Decode(message)
		clear(message)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v; want %+v", got, err, want)
		}
	})
}
