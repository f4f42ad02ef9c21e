package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

const (
	eventStream = "text/event-stream"
	// An open page is rendered again every leastPause. If rendering is slow, the pause grows to pauseFactor times the rendering
	// time, up to mostPause, so that a large job costs the node no more than a small job.
	leastPause, mostPause = 2 * time.Second, 10 * time.Second
	pauseFactor           = 200
	// maxStreams limits the number of live pages that are open on one node.
	maxStreams = 128
	// writeWait is how long a browser may take to accept an event.
	writeWait = 30 * time.Second
)

// follow sends a page repeatedly, as server-sent events whose data is a JSON string:
//
//	page     the content of <main>
//	same     nothing has changed
//	trouble  a sentence that says why the page is out of date
//	end      there will be no more
func (v *visit) follow(load loader) {
	defer v.streams.Add(-1)
	full := v.streams.Add(1) > maxStreams
	ctx, cancel := context.WithCancel(v.r.Context())
	defer cancel()
	defer context.AfterFunc(v.open, cancel)()
	v.r = v.r.WithContext(ctx)
	v.w.Header().Set("Content-Type", eventStream)
	v.w.Header().Set("X-Accel-Buffering", "no") // without this header, nginx would buffer the events
	if full {
		v.send("trouble", fmt.Sprintf("This node already updates %d open pages, which is its limit.", maxStreams))
		v.send("end", "")
		return
	}
	var last, next bytes.Buffer
	for pause := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = leastPause
		p, err := load(v)
		if ctx.Err() != nil || p == nil && err == nil {
			return
		}
		if err != nil && explain(err).status == http.StatusServiceUnavailable {
			if !v.send("trouble", explain(err).sentence) {
				return
			}
			continue
		}
		if err != nil {
			p = v.failed(p, err)
		}
		began := time.Now()
		next.Reset()
		if err := templates().ExecuteTemplate(&next, "main", p); err != nil {
			v.cfg.Logger.Error("a page of the console cannot be rendered", "path", v.r.URL.Path, "err", err)
			return
		}
		pause = min(max(time.Since(began)*pauseFactor, leastPause), mostPause)
		if !v.update(last.Bytes(), next.Bytes()) {
			return
		}
		if !p.Live {
			v.send("end", "")
			return
		}
		last, next = next, last
	}
}

func (v *visit) update(last, next []byte) bool {
	if bytes.Equal(last, next) {
		return v.send("same", "")
	}
	return v.send("page", string(next))
}

// `send` sends one event, and reports whether the browser is still connected.
func (v *visit) send(event, data string) bool {
	control := http.NewResponseController(v.w)
	_ = control.SetWriteDeadline(time.Now().Add(writeWait)) // fails only if the server does not support deadlines
	fmt.Fprintf(v.w, "event: %s\ndata: ", event)
	encoder := json.NewEncoder(v.w)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(data); err != nil {
		return false
	}
	fmt.Fprint(v.w, "\n")
	return control.Flush() == nil
}
