//go:build full

package console

import (
	"context"
	"io"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// usage is that of a node: processor time in seconds, memory in MiB.
type usage struct{ seconds, resident, heap float64 }

func (r *rig) usage(node int) usage {
	m := r.Metrics(node)
	if m["process_cpu_seconds_total"] == 0 || m["go_memstats_next_gc_bytes"] == 0 {
		r.t.Fatal("the node has no metrics of its process")
	}
	// The goal of the collector follows what is alive, and not when it ran last.
	return usage{m["process_cpu_seconds_total"], m["process_resident_memory_bytes"] / (1 << 20), m["go_memstats_next_gc_bytes"] / (1 << 20)}
}

// TestConsole_Cost leaves the page of a busy job open at one of two agents. They apply the same log and host nothing, so the page
// is all that they differ in.
func TestConsole_Cost(t *testing.T) {
	length, err := time.ParseDuration(os.Getenv("HOLDFAST_TEST_CONSOLE_COST"))
	if err != nil {
		t.Skip("HOLDFAST_TEST_CONSOLE_COST says how long, such as 1h")
	}
	r, b := startRig(t, harness.Options{}), startBrowser(t)
	r.run("payments", r.payments)
	with, without := r.MustAddAgent(), r.MustAddAgent()
	b.open(r.console(with) + "/jobs/payments")

	const parts, looks = 6, 10
	var more [parts]usage // at the node with the page, on average in each part
	for part := range more {
		began, first, second := time.Now(), r.usage(with), r.usage(without)
		var a, z usage
		for range looks {
			shown := b.text(".about")
			time.Sleep(length / parts / looks) // the measurement
			b.until(".about", "an update", func(text string) bool { return text != shown })
			a, z = r.usage(with), r.usage(without)
			more[part].resident += (a.resident - z.resident) / looks
			more[part].heap += (a.heap - z.heap) / looks
		}
		share := 100 / time.Since(began).Seconds()
		more[part].seconds = (a.seconds - first.seconds - z.seconds + second.seconds) * share
		t.Logf("part %d: %.2f %% of a core with the page, %.2f %% without; resident %.0f and %.0f MiB, on average %+.1f; heap goal %.0f and %.0f MiB, on average %+.1f", part+1,
			(a.seconds-first.seconds)*share, (z.seconds-second.seconds)*share, a.resident, z.resident, more[part].resident, a.heap, z.heap, more[part].heap)
	}
	cost := 0.0
	for _, m := range more {
		cost += m.seconds / parts
	}
	grown := more[parts-1].heap - more[1].heap
	t.Logf("in %s the page cost %.2f %% of a core; from the second part to the last its heap goal changed by %+.1f MiB", length, cost, grown)
	if cost >= 1 || grown > 8 {
		t.Error("want less than 1 % of a core, and less than 8 MiB")
	}
	b.do("open", r.console(with)+"/sign-in")
	if cost := r.costAtLeader(); cost >= 1 {
		t.Errorf("a page at the leader costs %.2f %% of a core", cost)
	}
}

// costAtLeader is that of a page in percent of a core where the node also has to describe the job. One page would be lost in what
// else a leader does, so it opens many.
func (r *rig) costAtLeader() float64 {
	const pages, rounds, each = 40, 3, 20 * time.Second
	leader := r.Leader().Index
	measure := func(pages int) float64 {
		ctx, cancel := context.WithTimeout(r.t.Context(), each)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.console(leader)+"/jobs/payments", nil)
		if err != nil {
			r.t.Fatal(err)
		}
		request.Header.Set("Accept", "text/event-stream")
		before := r.usage(leader)
		var wg sync.WaitGroup
		for range pages {
			wg.Go(func() {
				answer, err := http.DefaultClient.Do(request.Clone(ctx))
				if err != nil {
					r.t.Error(err)
					return
				}
				defer answer.Body.Close()
				if n, _ := io.Copy(io.Discard, answer.Body); n == 0 { // it ends with its time
					r.t.Error("a page got no event")
				}
			})
		}
		<-ctx.Done()
		wg.Wait()
		return (r.usage(leader).seconds - before.seconds) * 100 / each.Seconds() / rounds
	}
	var with, without float64
	for range rounds {
		with, without = with+measure(pages), without+measure(0)
	}
	r.t.Logf("the leader: %.1f %% of a core with %d pages, %.1f %% without: %.2f %% a page", with, pages, without, (with-without)/pages)
	return (with - without) / pages
}
