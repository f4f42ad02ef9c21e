package harness

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// flusherSlot is one slot of a flusher.
type flusherSlot struct {
	slot
	f *Flusher

	// The fields below are guarded by mu.
	quiet bool
	home  bool // begin with the list of addresses again
	stats Stats

	attempt, token uint64
	assign         *holdfastv1.Assign
	seq, acked     uint64
	ackedBefore    uint64 // in attempts that are over
	frames         []frame
	flushes        map[uint32]int64 // made, by partition
	lastBarrier    uint64
	out            outputWindow
	sent, durable  map[string]int64 // sums over the frames sent, and acked
	get            *openGet
	getID          uint64
	watchSeq       uint64
	watchAt        time.Time
	lastError      error
	full, partial  chan struct{} // closed at the moments of WaitFull and WaitPartial
}

// frame is sent and not acknowledged.
type frame struct {
	seq   uint64
	flush *holdfastv1.Flush
	ready *holdfastv1.CheckpointReady
	adds  map[string]int64
	// number is the flush's over all attempts, 0 of a Ready.
	number int64
}

func (f frame) message(token uint64) *holdfastv1.OperatorMessage {
	if f.ready != nil {
		f.ready.FencingToken = token
		return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_CheckpointReady{CheckpointReady: f.ready}}
	}
	f.flush.FencingToken = token
	return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Flush{Flush: f.flush}}
}

// openGet is a question whose answer has bounds: no less than what was durable
// when it was asked, no more than what was sent when it is answered.
type openGet struct {
	id      uint64
	key     string
	atLeast int64
}

func newFlusherSlot(f *Flusher, number int, process string) *flusherSlot {
	return &flusherSlot{
		f: f, slot: newSlot(number, process),
		flushes: map[uint32]int64{}, sent: map[string]int64{}, durable: map[string]int64{},
	}
}

func (s *flusherSlot) setQuiet(q bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quiet = q
}

func (s *flusherSlot) ackedEver() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ackedBefore + s.acked
}

// where describes the slot for messages about waiting.
func (s *flusherSlot) where() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("on %q, attempt %d token %d, sent %d acked %d, ended %v, last error %v",
		s.address, s.attempt, s.token, s.seq, s.acked, s.ended, s.lastError)
}

func (s *flusherSlot) violation(format string, args ...any) { s.note(fmt.Errorf(format, args...)) }

// run opens stream after stream until the slot is closed or the job ends.
func (s *flusherSlot) run() {
	var list []string
	backoff := 5 * time.Millisecond
	for {
		select {
		case <-s.done:
			return
		default:
		}
		if len(list) == 0 || s.takeHome() {
			list = s.f.Config.Addresses(s.number)
		}
		addr := list[0]
		list = list[1:]
		served, err := s.connect(addr, s.hello(), s.serve)
		s.mu.Lock()
		s.address, s.lastError, s.get = "", err, nil
		over := s.ended != nil || s.bad != nil
		s.mu.Unlock()
		if over {
			return
		}
		if served {
			backoff = 5 * time.Millisecond
			continue
		}
		if len(list) == 0 {
			// Every address has failed.
			select {
			case <-s.done:
				return
			case <-time.After(backoff):
			}
			backoff = min(2*backoff, 100*time.Millisecond)
		}
	}
}

// takeHome tells once after goHome.
func (s *flusherSlot) takeHome() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	home := s.home
	s.home = false
	return home
}

// goHome ends the stream and begins with the list of addresses again.
func (s *flusherSlot) goHome() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.address != "" && !s.home { // else it is on its way
		s.home = true
		s.stream.Break()
	}
}

// hello returns the first message of a new stream.
func (s *flusherSlot) hello() *holdfastv1.Hello {
	h := &holdfastv1.Hello{ClientName: "flusher", JobId: s.f.JobID, OperatorUids: s.f.uids()}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.attempt != 0 {
		h.Resume = &holdfastv1.ResumeAttempt{Attempt: s.attempt}
	}
	s.token = 0 // no token is valid on the new stream until Resume or Assign brings one
	return h
}

// serve works on one stream until it breaks.
func (s *flusherSlot) serve(st *Stream, w *holdfastv1.Welcome) error {
	s.mu.Lock()
	s.out.limit = uint64(w.Limits.GetOutputsInFlight())
	s.mu.Unlock()
	silence := time.Duration(w.SessionTimeoutMs) * time.Millisecond
	tick := time.NewTicker(time.Duration(w.HeartbeatIntervalMs) * time.Millisecond)
	defer tick.Stop()
	refill := time.NewTicker(max(s.f.Config.Pause, 10*time.Millisecond))
	defer refill.Stop()
	lastHeard, beat := time.Now(), uint64(0)
	for {
		for {
			m, err := st.TryNext()
			if errors.Is(err, errNothing) {
				break
			}
			if err != nil {
				return err
			}
			lastHeard = time.Now()
			if again := s.handle(m); !again {
				return fmt.Errorf("left the stream after %T", m.Message)
			}
		}
		if s.f.Config.Pause == 0 {
			s.fill()
		}
		select {
		case <-st.Wake():
		case <-refill.C:
			s.fill()
		case <-tick.C:
			beat++
			if time.Since(lastHeard) > silence {
				return fmt.Errorf("nothing was heard for %s", silence)
			}
			if err := heartbeat(st, beat); err != nil {
				return err
			}
		case <-s.done:
			return errors.New("closed")
		}
	}
}

// fill sends flushes until the window is full, and now and then a Get.
func (s *flusherSlot) fill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == 0 || s.quiet || s.bad != nil {
		return
	}
	for len(s.frames) < s.f.Config.Window && !s.outputFull() {
		s.sendFlush()
	}
	if s.full != nil {
		close(s.full)
		s.full = nil
	}
	if s.get == nil && s.seq%8 == 0 {
		s.sendGet()
	}
}

func (s *flusherSlot) sendFlush() {
	split := s.assign.Splits[int(s.seq)%len(s.assign.Splits)].Partition
	n := s.flushes[split]
	s.flushes[split] = n + 1
	s.stats.Flushes++
	s.seq++
	fr := frame{seq: s.seq, adds: map[string]int64{}, number: s.stats.Flushes}
	sec := &holdfastv1.FlushSection{StateId: s.stateID(), KeyGroup: s.keyGroup(split)}
	for i := range s.f.Config.Ops {
		key, delta := flusherOp(split, n, i, s.f.Config.Keys)
		fr.adds[key] += delta
		s.sent[key] += delta
		sec.Ops = append(sec.Ops, byte(holdfastv1.FlushOp_FLUSH_OP_ADD))
		sec.Keys = append(sec.Keys, key...)
		sec.KeyLengths = append(sec.KeyLengths, uint32(len(key)))
		sec.Values = binary.LittleEndian.AppendUint64(sec.Values, uint64(delta))
		sec.ValueLengths = append(sec.ValueLengths, 8)
	}
	fr.flush = &holdfastv1.Flush{Seq: s.seq, Sections: []*holdfastv1.FlushSection{sec}}
	s.f.Config.Observe.Sent(fr.number, fr.adds)
	s.putOut(split, n)
	s.send(fr)
}

func (s *flusherSlot) send(fr frame) {
	s.frames = append(s.frames, fr)
	// A broken stream shows when it is read; the frame goes again then.
	_ = s.stream.Send(fr.message(s.token))
}

func (s *flusherSlot) sendGet() {
	split := s.assign.Splits[int(s.getID)%len(s.assign.Splits)].Partition
	key, _ := flusherOp(split, int64(s.getID), 0, s.f.Config.Keys)
	s.getID++
	s.get = &openGet{id: s.getID, key: key, atLeast: s.durable[key]}
	_ = s.stream.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Get{Get: &holdfastv1.Get{
		FencingToken: s.token, RequestId: s.getID,
		Sections: []*holdfastv1.KeySection{{StateId: s.stateID(), KeyGroup: s.keyGroup(split), Keys: []byte(key), KeyLengths: []uint32{uint32(len(key))}}},
	}}})
}

func (s *flusherSlot) stateID() uint32 {
	i := slices.IndexFunc(s.assign.StateIds, func(id *holdfastv1.StateId) bool {
		return id.OperatorUid == FlusherOperator && id.StateName == FlusherState
	})
	return s.assign.StateIds[i].Id
}

func (s *flusherSlot) keyGroup(partition uint32) *uint32 {
	if !s.assign.CoPartitioned {
		return nil
	}
	return &partition
}
