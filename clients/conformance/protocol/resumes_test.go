//go:build full

package protocol

import "fmt"

// resumes are section 7.
var resumes = []scenario{
	{"7.2", "frames that were not applied go again, as they were", func(r *rig) {
		r.run()
		r.produce("a")
		r.prints("a=1")
		r.loseFrames = true
		r.produce("a", "b")
		r.await("a flush that is lost", func() bool { return len(r.frames) > int(r.seq) })
		r.breakStream()
		r.resumes()
		r.prints("a=2", "b=1")
		r.produce("a")
		r.prints("a=3")
	}},
	{"7.2", "frames through last_seq count as acknowledged", func(r *rig) {
		r.run()
		r.holdAcks = true
		r.produce("a")
		r.await("a flush whose acknowledgement is lost", func() bool { return r.seq > 0 })
		r.printsNothing("before its flush was acknowledged")
		r.breakStream()
		r.resumes()
		r.prints("a=1")
	}},
	{"7.2", "an open Get is asked again", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.restored("a")
		r.holdGets = true
		r.assign()
		r.produce("a")
		r.await("a Get", func() bool { return len(r.gets) > 0 })
		late := r.values(r.gets[0])
		r.breakStream()
		r.gets, r.holdGets = nil, true
		r.resumes()
		r.await("the Get again", func() bool { return len(r.gets) > 0 })
		r.answer()
		r.prints("a=2")
		// The answer to the first one comes after all, under the token of its time.
		r.stream.Values(late)
		r.sync()
		r.produce("a")
		r.prints("a=3")
	}},
	{"7.2", "an unfinished cut stays", func(r *rig) {
		r.sealed()
		r.breakStream()
		r.asksToResume(r.reconnect())
		r.resume()
		r.stream.Barrier(r.token, 1)
		r.ack()
		r.cuts(1, 3)
		r.barrier(2)
		r.cuts(2, 7)
	}},
	{"7.3", "Fenced of another attempt ends the attempt", func(r *rig) {
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		r.breakStream()
		r.asksToResume(r.reconnect())
		r.stream.Fenced(0, 0)
		r.over()
		r.sync()
		r.produce("a")
		r.printsNothing("and the attempt was fenced")
		r.breakStream()
		r.want("7.3", "Hello.resume", fmt.Sprint(r.reconnect().GetResume()), "<nil>")
		r.assign()
		r.prints("a=1", "a=2")
	}},
	{"7.3", "Fenced of the own attempt is a broken stream", func(r *rig) {
		r.run()
		r.produce("a")
		r.prints("a=1")
		r.loseFrames = true
		r.produce("a")
		r.await("a flush that is lost", func() bool { return len(r.frames) > int(r.seq) })
		r.stream.Fenced(r.token+1, r.number)
		r.resumes()
		r.prints("a=2")
	}},
	{"7.4", "a stream that breaks before the answer changes nothing", func(r *rig) {
		r.run()
		r.produce("a")
		r.prints("a=1")
		r.loseFrames = true
		r.produce("a")
		r.await("a flush that is lost", func() bool { return len(r.frames) > int(r.seq) })
		r.breakStream()
		for range 3 {
			r.asksToResume(r.reconnect())
			r.breakStream()
		}
		r.resumes()
		r.prints("a=2")
	}},
}
