// Package probe tests the resources that a node depends on, so that the leader can compare the nodes. A resource is probed only while it is
// under suspicion. docs/internals/failover.md has the rules.
package probe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Timing sets the pace of probes.
type Timing struct {
	// Timeout is how long a probe may take at first. It doubles, up to eight times as much, whenever a node that was found at fault for
	// timeouts recovers.
	Timeout time.Duration
	// Pause is the time between two probes while a resource fails for any node. Other probes follow each other more slowly.
	Pause time.Duration
}

// UsualTiming is the timing of a node.
var UsualTiming = Timing{Timeout: 2 * time.Second, Pause: time.Second}

const (
	mostTimeouts = 8
	// mostDoublings limits the pause between two refused probes.
	mostDoublings = 5
	// Successful probes are slower by slowFactor, except for the first eagerProbes of a witness. The other node may stay sick for days.
	eagerProbes, slowFactor = 10, 2
	// askedPauses is the number of pauses for which a request of the leader holds.
	askedPauses = 3
	// keptFor is how long an idle resource keeps its timeout.
	keptFor = 10 * time.Minute
)

// Config holds the dependencies of a Prober.
type Config struct {
	Timing
	// Test probes a resource once. It may hang for ever, and is not called again for that resource until it returns.
	Test func(ctx context.Context, resource string) error
	// Quick reports whether a resource starts with half the timeout. It may be nil.
	Quick func(resource string) bool
	// Refused reports whether an error says that a server has refused credentials. In an outage, the pause after such an error grows. It
	// may be nil.
	Refused func(error) bool
	// Needed reports whether a failing resource still matters.
	Needed func(Result) bool
	// Changed is called when a resource has begun or ceased to fail, or to be this node's fault.
	Changed func(Result)
	// Counted is called after the other probes that may decide a verdict, so that the leader can hear of them at once. It may be nil.
	Counted func()
}

// Result is the state of a resource.
type Result struct {
	Resource string
	// Err is the error of the last probe, and Count is the number of probes in a row that have all failed or all succeeded.
	Err   error
	Count uint32
	// AtFault is set if the leader has found that another node can use the resource.
	AtFault bool
	// Outage is set if the leader has found that no node can use the resource.
	Outage bool
	// Services has the names under which jobs use the resource.
	Services []string
	// SuspectedAt is the time of the last call of Suspect. Cleared is set if a probe has succeeded since, or if the leader has found that
	// no node can use the resource.
	SuspectedAt time.Time
	Cleared     bool
}

// Prober runs the probes of one node. It is safe for concurrent use.
type Prober struct {
	ctx context.Context
	cfg Config

	mu        sync.Mutex
	resources map[string]*resource
}

type resource struct {
	Result
	// `active` is set while a goroutine probes the resource, and `suspected` until the next probe begins.
	active, suspected bool
	askedAt, idleAt   time.Time
	// `cleared` is closed when Cleared is set. It is nil while no suspicion is open.
	cleared chan struct{}

	// These fields belong to that goroutine. `hanging` delivers the result of a test that has outlasted its timeout, or is nil.
	timeout time.Duration
	hanging chan error
}

// New returns a prober that works until ctx ends.
func New(ctx context.Context, cfg Config) *Prober {
	return &Prober{ctx: ctx, cfg: cfg, resources: map[string]*resource{}}
}

// Suspect has a resource probed once, and then for as long as it fails. `service` names it as a job does, and may be empty. The
// result is closed when this node turns out not to be at fault.
func (p *Prober) Suspect(name, service string) (cleared <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.activate(name)
	r.suspected = true
	r.SuspectedAt = time.Now()
	r.Cleared = false
	if r.cleared == nil {
		r.cleared = make(chan struct{})
	}
	if service != "" && !slices.Contains(r.Services, service) {
		r.Services = append(slices.Clone(r.Services), service)
	}
	return r.cleared
}

// endSuspicion notes that this node is not at fault. The caller holds mu.
func (r *resource) endSuspicion() {
	r.Cleared = true
	if r.cleared != nil {
		close(r.cleared)
		r.cleared = nil
	}
}

// Ask has a resource probed for a few seconds, because it fails for some node.
func (p *Prober) Ask(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.activate(name).askedAt = time.Now()
}

// Judge records the leader's verdict on a failing resource.
func (p *Prober) Judge(name string, atFault bool) {
	p.mu.Lock()
	r := p.resources[name]
	if r != nil && r.Err != nil {
		r.Outage = !atFault
	}
	if r != nil && r.Outage {
		r.endSuspicion()
	}
	if r == nil || r.Err == nil || r.AtFault == atFault {
		p.mu.Unlock()
		return
	}
	r.AtFault = atFault
	result := r.Result
	p.mu.Unlock()
	p.cfg.Changed(result)
}

// Results returns the resources that are being probed and have a result, sorted by name.
func (p *Prober) Results() (out []Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(p.resources)) {
		switch r := p.resources[name]; {
		case r.Count > 0:
			out = append(out, r.Result)
		case !r.active && time.Since(r.idleAt) > keptFor:
			delete(p.resources, name)
		}
	}
	return out
}

// Fails reports whether a resource is being probed, and has failed its last probe.
func (p *Prober) Fails(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.resources[name]
	return r != nil && r.Err != nil
}

// activate returns a resource, and starts its goroutine if necessary. The caller holds mu.
func (p *Prober) activate(name string) *resource {
	r := p.resources[name]
	if r == nil {
		r = &resource{Result: Result{Resource: name}, timeout: p.cfg.Timeout}
		if p.cfg.Quick != nil && p.cfg.Quick(name) {
			r.timeout /= 2
		}
		p.resources[name] = r
	}
	if !r.active {
		r.active = true
		go p.run(r)
	}
	return r
}

// run probes a resource until nobody cares about it.
func (p *Prober) run(r *resource) {
	for {
		began := time.Now()
		err := p.once(r)
		if p.ctx.Err() != nil {
			return
		}
		pause := p.record(r, err)
		select {
		case <-time.After(pause - time.Since(began)):
		case <-p.ctx.Done():
			return
		}
		if !p.continues(r) {
			return
		}
	}
}

// timeoutError is the result of a probe that has taken too long.
type timeoutError time.Duration

func (e timeoutError) Error() string { return fmt.Sprintf("no answer within %s", time.Duration(e)) }

// once runs one probe, but first waits for an earlier one that still hangs.
func (p *Prober) once(r *resource) error {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	late := time.After(r.timeout)
	if r.hanging != nil {
		select {
		case <-r.hanging:
		case <-late:
			return timeoutError(r.timeout)
		}
	}
	p.mu.Lock()
	r.suspected = false
	p.mu.Unlock()
	done := make(chan error, 1)
	r.hanging = done
	go func() { done <- p.cfg.Test(ctx, r.Resource) }()
	select {
	case err := <-done:
		r.hanging = nil
		return err
	case <-late:
		return timeoutError(r.timeout)
	}
}

// record notes the outcome of a probe, and returns the time from its start to the start of the next one.
func (p *Prober) record(r *resource, err error) time.Duration {
	p.mu.Lock()
	changed := (err == nil) != (r.Err == nil)
	if changed && r.AtFault && errors.As(r.Err, new(timeoutError)) {
		r.timeout = min(2*r.timeout, mostTimeouts*p.cfg.Timeout)
	}
	if changed {
		r.Count = 0
		r.AtFault, r.Outage = false, false
	}
	if err == nil && !r.suspected { // this probe began after the suspicion
		r.endSuspicion()
	}
	r.Err = err
	r.Count++
	result, asked := r.Result, p.isAsked(r)
	p.mu.Unlock()
	if changed {
		p.cfg.Changed(result)
	} else if asked && result.Count < eagerProbes && p.cfg.Counted != nil {
		p.cfg.Counted()
	}
	if result.Outage && p.cfg.Refused != nil && p.cfg.Refused(err) {
		return p.cfg.Pause << min(result.Count-1, mostDoublings)
	}
	if err != nil || asked && result.Count < eagerProbes {
		return p.cfg.Pause
	}
	return slowFactor * p.cfg.Pause
}

// continues reports whether a resource needs another probe. Otherwise the resource becomes idle.
func (p *Prober) continues(r *resource) bool {
	p.mu.Lock()
	result := r.Result
	p.mu.Unlock()
	needed := result.Err != nil && p.cfg.Needed(result)
	p.mu.Lock()
	defer p.mu.Unlock()
	if needed || r.suspected || p.isAsked(r) {
		return true
	}
	r.endSuspicion()
	r.Result = Result{Resource: r.Resource, Services: r.Services}
	r.active = false
	r.idleAt = time.Now()
	return false
}

// isAsked reports whether the leader's request still holds. The caller holds mu.
func (p *Prober) isAsked(r *resource) bool { return time.Since(r.askedAt) < askedPauses*p.cfg.Pause }
