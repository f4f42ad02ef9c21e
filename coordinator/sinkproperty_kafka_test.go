package coordinator

import (
	"fmt"

	"pgregory.net/rapid"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// kafkaSink is what Kafka has of a sink id: the newest epoch, the marker, and the units
// that readers see.
type kafkaSink struct {
	epoch          int
	marked, closed bool
	marker         uint64
	visible        []sinkUnit
}

// kafkaCommit is a transaction: a marker, and perhaps a unit.
type kafkaCommit struct {
	sink, job string
	epoch     int
	closed    bool
	marker    uint64
	unit      *sinkUnit
	done      bool // a broker takes it once
}

// sinkPublisher is a publisher by rules E8 to E13, for as long as it believes in itself.
type sinkPublisher struct {
	job, sink  string
	token      uint64
	epoch      int // 0: none is taken
	read, over bool
	marker     kafkaSink // as it was read
	last       Publication
	known      bool
}

func (w *sinkWorld) at(sink string) *kafkaSink {
	if w.kafka[sink] == nil {
		w.kafka[sink] = &kafkaSink{}
	}
	return w.kafka[sink]
}

// commit is applied unless a newer epoch was taken.
func (w *sinkWorld) commit(c *kafkaCommit) bool {
	k := w.at(c.sink)
	if c.epoch != k.epoch || c.done {
		return false
	}
	c.done = true
	if c.unit != nil {
		w.mayBeSeen(k, c)
		k.visible = append(k.visible, *c.unit)
	}
	k.marked, k.marker, k.closed = true, c.marker, c.closed
	return true
}

// mayBeSeen checks a unit at the moment when readers see it.
func (w *sinkWorld) mayBeSeen(k *kafkaSink, c *kafkaCommit) {
	all := w.units[c.sink]
	switch i := len(k.visible); {
	case k.closed:
		w.r.Fatalf("the unit %d of %s is seen although the sink is closed (E15)", c.unit.n, c.sink)
	case i >= len(all) || all[i] != *c.unit:
		w.r.Fatalf("behind %v the unit %v of %s is seen, completed are %v (E6)", k.visible, *c.unit, c.sink, all)
	case lineage(c.sink) == c.job:
		for id, border := range w.bordersOf(c.job) {
			if old := w.at(id); !old.closed && (!old.marked || old.marker < border) {
				w.r.Fatalf("the unit %d of %s is seen before %s is finished up to %d (E14)", c.unit.n, c.sink, id, border)
			}
		}
	}
}

func (w *sinkWorld) commitLate(string, uint64) {
	if len(w.commits) > 0 {
		w.commit(w.commits[rapid.IntRange(0, len(w.commits)-1).Draw(w.r, "commit")])
	}
}

// assignPublisher gives a sink to a node, at once or late.
func (w *sinkWorld) assignPublisher(job string, _ uint64) {
	sinks := w.M.byID[job].Sinks
	if len(sinks) == 0 {
		return
	}
	s := sinks[rapid.IntRange(0, len(sinks)-1).Draw(w.r, "sink")]
	c := assignPublishers(job, publisher(s.Id, s.Token, "node", "inc"))
	w.frames = append(w.frames, c)
	w.apply(c)
}

// redirect sends the output of a sink to another topic of the same brokers (E16): epochs and marker are those that it had.
// Two jobs that publish for one sink id would have two places.
func (w *sinkWorld) redirect(job string, _ uint64) {
	sinks := w.M.byID[job].Sinks
	if len(sinks) == 0 {
		return
	}
	s := sinks[rapid.IntRange(0, len(sinks)-1).Draw(w.r, "sink")]
	if len(w.M.sinksOfID(s.Id)) > 1 {
		return
	}
	topic := rapid.SampledFrom([]string{"out", "other"}).Draw(w.r, "topic")
	c := redirectSink(job, s.Id, topic, "", false, fmt.Sprint("redirect", w.index))
	c.GetRedirectSink().Spec.Properties = nil
	w.frames = append(w.frames, c)
	if r := w.Do(c); r.Error == nil {
		w.pubs = append(w.pubs, &sinkPublisher{job: job, sink: s.Id, token: r.FencingToken})
	}
}

func (w *sinkWorld) publish(string, uint64) {
	if len(w.pubs) == 0 {
		return
	}
	p := w.pubs[rapid.IntRange(0, len(w.pubs)-1).Draw(w.r, "publisher")]
	if v, ok := w.view().PublicationOf(p.job, p.sink, p.token); ok {
		p.last, p.known = v, true
	} else if !p.known || rapid.Bool().Draw(w.r, "told") {
		// It is told that it is over, or has not been told of it yet.
		p.over = p.over || p.known
		p.last, p.known = w.M.PublicationOf(p.job, p.sink, p.token)
	}
	if !p.over && p.known {
		w.stepPublisher(p, func(c *kafkaCommit) bool {
			switch rapid.IntRange(0, 3).Draw(w.r, "fate") {
			case 0: // it may arrive later
				w.commits = append(w.commits, c)
				return false
			case 1: // it arrived, and the answer was lost
				w.commit(c)
				return false
			}
			return w.commit(c)
		})
	}
}

// stepPublisher is the next thing that a publisher does. A commit that is not answered
// makes it begin with another epoch.
func (w *sinkWorld) stepPublisher(p *sinkPublisher, commit func(*kafkaCommit) bool) {
	k := w.at(p.sink)
	switch {
	case p.epoch == 0:
		k.epoch++
		p.epoch, p.read = k.epoch, false
	case !p.read:
		p.read, p.marker = true, *k
	default:
		w.goOn(p, func(c *kafkaCommit, said *internalv1.Command) {
			c.sink, c.job, c.epoch = p.sink, p.job, p.epoch
			if commit(c) {
				w.frames = append(w.frames, said)
			}
		})
		p.epoch = 0
	}
}

// goOn publishes what follows the marker, by what the publisher knows or, if that does not
// do, by what the leader knows.
func (w *sinkWorld) goOn(p *sinkPublisher, commit func(*kafkaCommit, *internalv1.Command)) {
	if p.marker.closed {
		w.frames = append(w.frames, sinkClosed(p.job, p.sink, p.token))
		p.over = true
		return
	}
	if !p.marker.marked {
		w.noMarker(p, commit)
		return
	}
	if w.follow(p, p.last, commit) {
		return
	}
	v, ok := w.M.PublicationOf(p.job, p.sink, p.token)
	p.last, p.known, p.over = v, ok, !ok
	if ok && !w.follow(p, v, commit) {
		w.r.Fatalf("the publisher %d of %s in job %s finds the marker %d and does not know it; it has published %d, and the units %v up to %d (E10)",
			p.token, p.sink, p.job, p.marker.marker, v.Published, v.Units, v.Newest)
	}
}

// noMarker is rule E13.
func (w *sinkWorld) noMarker(p *sinkPublisher, commit func(*kafkaCommit, *internalv1.Command)) {
	v, ok := w.M.PublicationOf(p.job, p.sink, p.token)
	switch {
	case !ok:
		p.over = true
	case !v.Opened || len(v.Units) == 0:
		commit(&kafkaCommit{marker: v.Published}, sinkOpened(p.job, p.sink, p.token))
	default:
		w.r.Fatalf("the publisher %d of %s asks a person, and no marker was ever lost: %+v", p.token, p.sink, v)
	}
}

// follow reports whether the marker is known, and does what follows.
func (w *sinkWorld) follow(p *sinkPublisher, v Publication, commit func(*kafkaCommit, *internalv1.Command)) bool {
	n := p.marker.marker
	said := SinkPublished(p.job, p.sink, p.token, n)
	if v.Border > 0 && n >= v.Border {
		if v.Close {
			commit(&kafkaCommit{marker: n, closed: true}, sinkClosed(p.job, p.sink, p.token))
		} else {
			w.frames = append(w.frames, said)
		}
		return true
	}
	known := n == v.Published
	for _, u := range v.Units {
		known = known || u.CheckpointId == n
		if u.Prev == n && v.Opened {
			w.publishUnit(p, v, u, commit)
			return true
		}
	}
	if known {
		w.frames = append(w.frames, said, sinkOpened(p.job, p.sink, p.token))
	}
	return known
}

func (w *sinkWorld) publishUnit(p *sinkPublisher, v Publication, u *holdfastv1.OutputUnit, commit func(*kafkaCommit, *internalv1.Command)) {
	content, ok := w.read(v.BaseURL, u)
	if !ok {
		return // by what it knows; check looks whether it is needed
	}
	commit(&kafkaCommit{marker: u.CheckpointId, unit: &sinkUnit{u.CheckpointId, content}}, SinkPublished(p.job, p.sink, p.token, u.CheckpointId))
}

// settle lets publishers without trouble do what is left.
func (w *sinkWorld) settle() {
	for range 100 {
		job, s := w.unfinished()
		if s == nil {
			return
		}
		if r := w.apply(assignPublishers(job, publisher(s.Id, s.Token, "node", "inc"))); r.Error != nil {
			w.r.Fatalf("the sink %s of job %s is not finished and cannot be given to anybody: %v", s.Id, job, r.Error)
		}
		p := w.pubs[len(w.pubs)-1]
		for range 40 {
			if p.over {
				break
			}
			sent := len(w.frames)
			p.last, p.known = w.M.PublicationOf(p.job, p.sink, p.token)
			if !p.known {
				break
			}
			w.stepPublisher(p, w.commit)
			for _, f := range w.frames[sent:] {
				w.apply(f)
			}
			if len(p.last.Units) == 0 && p.last.Border == 0 && p.epoch == 0 {
				break
			}
		}
	}
	job, s := w.unfinished()
	w.r.Fatalf("the sink %s of job %s does not come to its end: %v, Kafka has %+v", s.Id, job, s, w.at(s.Id))
}

// unfinished finds a sink that has something to publish now.
func (w *sinkWorld) unfinished() (string, sinkState) {
	var all []sinkState
	var of []string
	for _, job := range w.jobs {
		for _, s := range w.M.byID[job].Sinks {
			if Publishes(w.M.byID[job], s) && (IsTakenOver(s) || len(s.Units) > 0) && handedOut(w.M.byID[job], s) {
				all, of = append(all, s), append(of, job)
			}
		}
	}
	if len(all) == 0 {
		return "", nil
	}
	i := rapid.IntRange(0, len(all)-1).Draw(w.r, "unfinished")
	return of[i], all[i]
}

// allIsSeen compares what readers see with what completed: all of it, but what came behind
// a snapshot from which another job took over.
func (w *sinkWorld) allIsSeen() {
	for _, job := range w.jobs {
		j := w.M.byID[job]
		for i := range uint32(2) {
			id := SinkID(job, "sink", i)
			k, all := w.at(id), w.units[id]
			must := len(all)
			if j.OutputHeir != "" {
				for must > 0 && all[must-1].n > j.OutputBorder {
					must--
				}
			}
			if len(k.visible) < must {
				w.r.Fatalf("of %s the units %v are seen, completed are %v, the job went on up to %d as %q: output is lost", id, k.visible, all, j.OutputBorder, j.OutputHeir)
			}
		}
	}
}
