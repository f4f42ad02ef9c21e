package s3

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/s3/s3test"
)

func TestStage_PartsAreEqual(t *testing.T) {
	server := s3test.New(t)
	var mu sync.Mutex
	var sizes []string
	server.Inject(s3test.On(http.MethodPut, func(_ *s3test.Server, _ http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		sizes = append(sizes, cmp.Or(r.Header.Get("X-Amz-Decoded-Content-Length"), fmt.Sprint(r.ContentLength)))
		return false
	}))
	scheme, err := NewScheme(config(server))
	require.NoError(t, err)
	dir := storage.Location{Scheme: "s3", Authority: "bucket", Path: "/out"}
	store, err := scheme.OpenData(dir, dir, t.TempDir())
	require.NoError(t, err)
	w, err := store.Stage(t.Context(), "f")
	require.NoError(t, err)
	for _, n := range []int{partSize - 1, partSize + 3, 5} {
		_, err := w.Write(make([]byte, n))
		require.NoError(t, err)
	}
	_, err = w.Finish()
	require.NoError(t, err)
	mu.Lock()
	defer mu.Unlock()
	if want := []string{fmt.Sprint(partSize), fmt.Sprint(partSize), "7"}; !slices.Equal(sizes, want) {
		t.Errorf("got parts of %s bytes, want %s", sizes, want)
	}
}
