package watermark

// follower is what a source knows that reads what a sink of its job writes. The time of the sink is that of the source once it has
// read as far as the sink had written then.
type follower struct {
	// written is over the subtasks of the sink; nil before anything is known of them.
	written *Least
	// ahead is the newest time of the sink, short of its end: the topic has an end of its own.
	ahead int64
}

// Follow makes the time of a sink that of the source. Timestamps count no more.
func (s *Source) Follow() { s.follows = &follower{ahead: None} }

// Written takes how far time has come for what each subtask of the sink has written.
func (s *Source) Written(marks []Mark) {
	f := s.follows
	if f.written == nil {
		f.written = NewLeast(None, len(marks))
	}
	for i, m := range marks { // all at once: none is idle before another one
		f.written.inputs[i] = Mark{Time: max(m.Time, f.written.inputs[i].Time), Idle: m.Idle}
	}
	f.written.look()
	f.ahead = f.written.Mark().Before(f.ahead)
}

// AtEnd is how far time has come once everything is read that the splits have now; None: no further than it is.
func (s *Source) AtEnd() int64 {
	if s.follows == nil || s.follows.ahead <= s.least.now.Time {
		return None
	}
	return s.follows.ahead
}

// sinkIdle tells that nothing is on its way from the sink.
func (s *Source) sinkIdle() bool {
	return s.follows.written != nil && s.follows.written.Mark().Idle && s.AtEnd() == None
}
