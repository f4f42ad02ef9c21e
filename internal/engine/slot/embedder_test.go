package slot

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// recordingEmbedder passes on what a slot tells it.
type recordingEmbedder struct {
	calls chan string
	gone  atomic.Bool
}

func (e *recordingEmbedder) Gone() bool { return e.gone.Load() }
func (e *recordingEmbedder) Welcomed(addresses []string) {
	e.calls <- fmt.Sprint("welcomed ", addresses)
}
func (e *recordingEmbedder) Refused(_ string, err error) {
	e.calls <- fmt.Sprint("refused ", status.Code(err))
}

func (e *recordingEmbedder) SentAway(string, string) error {
	e.calls <- "sent away"
	return errors.New("the program has to leave")
}

func (e *recordingEmbedder) expect(t *testing.T, want string) {
	t.Helper()
	select {
	case got := <-e.calls:
		if got != want {
			t.Fatalf("the embedder was told %q, want %q", got, want)
		}
	case <-time.After(time.Minute):
		t.Fatalf("the embedder was not told %q", want)
	}
}

func TestEmbedder_IsToldWhatAProgramWouldActOn(t *testing.T) {
	e, other := &recordingEmbedder{calls: make(chan string, 16)}, faketest.NewHost(t)
	r := newRig(t, func(c *Config) { c.Embedder = e })
	r.host.Accept().Break()
	e.expect(t, "refused Unavailable")

	s := r.host.Accept()
	if s.Hello.GetAcceptsMoves() {
		t.Error("the slot offers to move, so the leader would pause the job in vain")
	}
	s.Welcome(&holdfastv1.Welcome{Addresses: []string{other.Address}})
	e.expect(t, "welcomed ["+other.Address+"]")
	s.MoveTo(other.Address)
	s.GoAway()
	e.expect(t, "sent away")
	r.host.Accept()
	other.NoStream()
}

func TestEmbedder_NothingIsSentForAProgramThatIsGone(t *testing.T) {
	e := &recordingEmbedder{calls: make(chan string, 16)}
	r := newRig(t, func(c *Config) { c.Embedder = e })
	s := r.host.AcceptWelcome()
	s.Assign(testAssign())
	r.deliver(100, "a")
	get := s.Get()
	e.gone.Store(true)
	s.Absent(get)
	s.Barrier(testAssign().GetFencingToken(), 1)
	s.Quiet(200 * time.Millisecond)
}
