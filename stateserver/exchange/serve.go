package exchange

import (
	"context"
	"sync"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// replies collects the acknowledgements for the senders on another node.
type replies struct {
	mu   sync.Mutex
	due  map[way]uint64
	wake chan struct{}
}

// answer implements answerer. Only the newest acknowledgement for each sender is sent.
func (r *replies) answer(w way, through uint64) {
	r.mu.Lock()
	r.due[w] = max(r.due[w], through)
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Serve receives frames from another node until the stream ends. It never waits for a receiving subtask.
func (x *Exchange) Serve(s internalv1.PeerService_ExchangeServer) error {
	x.mu.Lock()
	x.streams++
	order := x.streams
	x.mu.Unlock()
	r := &replies{due: map[way]uint64{}, wake: make(chan struct{}, 1)}
	ctx, cancel := context.WithCancel(s.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.send(ctx, s)
	}()
	defer func() {
		cancel()
		<-done
	}()
	for {
		m, err := s.Recv()
		if err != nil {
			return err
		}
		f := frameOf(m)
		if f == nil {
			continue // the next frame reveals the gap
		}
		w := way{m.Epoch, m.Sender, m.Target}
		if through := x.deliver(w, f, origin{to: r, order: order}); through > 0 {
			r.answer(w, through)
		}
	}
}

// `send` sends acknowledgements until the stream ends.
func (r *replies) send(ctx context.Context, s internalv1.PeerService_ExchangeServer) {
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		r.mu.Lock()
		due := r.due
		r.due = make(map[way]uint64, len(due))
		r.mu.Unlock()
		for w, through := range due {
			if s.Send(&internalv1.ExchangeAnswer{Epoch: w.epoch, Sender: w.sender, Target: w.target, Through: through}) != nil {
				return // the other node opens a new stream
			}
		}
	}
}
