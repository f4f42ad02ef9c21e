package registry

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

func start(t *testing.T) (*registrytest.Registry, *Client) {
	r := registrytest.Start(t)
	return r, Settings{URL: URL(r.URL)}.Client(Env{
		HTTP: new(http.Client), Resolve: func(p map[string]string) (map[string]string, error) { return p, nil },
	})
}

func TestClient_LimitsTheSizeOfAnswers(t *testing.T) {
	r, client := start(t)
	for size, refused := range map[int]bool{rows.MaxSchema: false, rows.MaxSchema + 1: true, 2 * maxAnswer: true} {
		_, err := client.ByID(t.Context(), uint32(r.Register("a/b c", Avro, strings.Repeat("x", size))), "a/b c")
		if _, mismatch := errors.AsType[*rows.Mismatch](err); mismatch != refused || !refused && err != nil {
			t.Errorf("a schema of %d bytes: got %v, want a mismatch: %v", size, err, refused)
		}
	}
}

func TestClient_SubjectsKeepTheirSpelling(t *testing.T) {
	r, client := start(t)
	for _, subject := range []string{"google/type/date.proto", ":.context:orders-value", "100% é?"} {
		want := r.Register(subject, Protobuf, subject)
		if got, err := client.Latest(t.Context(), subject); err != nil || int(got) != want {
			t.Errorf("%s: got the id %d, %v; want %d", subject, got, err, want)
		}
	}
}
