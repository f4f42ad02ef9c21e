package provisional

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

// TimerKind says what a timer of a window, a join or a built-in operator is for.
type TimerKind uint8

// The kinds of timers.
const (
	// PhaseTimer fires when a window or a value may enter its next phase.
	PhaseTimer TimerKind = iota
	// RevisionTimer emits pending revisions at the end of the batch.
	RevisionTimer
	// EarlyTimer emits early results.
	EarlyTimer
	// JoinTimer joins values that have arrived behind the watermark.
	JoinTimer
	// ResultTimer and ExpiryTimer are for an operator that emits and discards at unrelated times.
	ResultTimer
	ExpiryTimer
	// PackTimer only marks a pack of held values.
	PackTimer
	// inputTimer fires when the inputs of an origin are final, and dropTimer removes withdrawn inputs at the end of the batch.
	inputTimer
	dropTimer
	// waitTimer ends the longest wait of held values.
	waitTimer
)

// timerNames has the stored name of each kind. A timer's subject follows after a colon. All clients share these names.
var timerNames = [...]string{
	PhaseTimer: "", RevisionTimer: "revise", EarlyTimer: "early", JoinTimer: "join", ResultTimer: "result", ExpiryTimer: "expiry",
	PackTimer: "held", inputTimer: "input", dropTimer: "drop", waitTimer: "wait",
}

// Timer is a timer of the current key.
type Timer struct {
	Kind   TimerKind
	Domain slot.Domain
	Time   int64
	// Subject is a number by which the operator finds what the timer is about, such as the start of a window. Without HasSubject, the
	// timer is about the whole key.
	Subject    int64
	HasSubject bool
	// Pack identifies the pack of a PackTimer.
	Pack string
	// origin is set for an inputTimer and a dropTimer, and version for a dropTimer.
	origin  stamp.Origin
	version uint64
}

// Revise returns a timer for pending revisions.
func Revise() Timer { return Timer{Kind: RevisionTimer, Domain: slot.DataTime, Time: slot.Earliest} }

// About returns the timer with a subject.
func (t Timer) About(subject int64) Timer {
	t.Subject, t.HasSubject = subject, true
	return t
}

// Set sets the timer for the operator's current key. Setting a timer twice has no effect.
func (t Timer) Set(op *chain.Operator) error { return op.Time.Set(t.Domain, t.Time, t.Name(), true) }

// IsForInputs reports whether the timer only serves [Inputs].
func (t *Timer) IsForInputs() bool { return t.Kind == inputTimer || t.Kind == dropTimer }

// Name returns the name under which the timer is stored.
func (t *Timer) Name() string {
	name := timerNames[t.Kind]
	switch {
	case t.Kind == inputTimer:
		return name + ":" + hex.EncodeToString(t.origin[:])
	case t.Kind == dropTimer:
		return fmt.Sprintf("%s:%d:%x:%d", name, t.Subject, t.origin, t.version)
	case t.Kind == PackTimer:
		return name + ":" + t.Pack
	case t.HasSubject:
		return name + ":" + strconv.FormatInt(t.Subject, 10)
	case t.Kind == RevisionTimer:
		return name + ":"
	}
	return name
}

// ParseTimer decodes a stored timer.
func ParseTimer(stored chain.Timer) (Timer, error) {
	t := Timer{Domain: stored.TimeDomain, Time: stored.Timestamp}
	if stored.Name != "" && !t.parseName(stored.Name) {
		return t, fmt.Errorf("the stored timer %q is damaged, or was set by another function", stored.Name)
	}
	return t, nil
}

func (t *Timer) parseName(stored string) (valid bool) {
	name, rest, _ := strings.Cut(stored, ":")
	kind := slices.Index(timerNames[:], name)
	t.Kind = TimerKind(kind)
	switch {
	case kind < 0:
		return false
	case t.Kind == PackTimer:
		t.Pack = rest
		return true
	case t.Kind == inputTimer:
		return t.parseOrigin(rest)
	case t.Kind == dropTimer:
		fields := strings.Split(rest, ":")
		return len(fields) == 3 && t.parseSubject(fields[0]) && t.parseOrigin(fields[1]) && t.parseVersion(fields[2])
	}
	return rest == "" || t.parseSubject(rest)
}

func (t *Timer) parseSubject(text string) bool {
	subject, err := strconv.ParseInt(text, 10, 64)
	t.Subject, t.HasSubject = subject, true
	return err == nil
}

func (t *Timer) parseOrigin(text string) bool {
	b, err := hex.DecodeString(text)
	copy(t.origin[:], b)
	return err == nil && len(b) == len(t.origin)
}

func (t *Timer) parseVersion(text string) bool {
	version, err := strconv.ParseUint(text, 10, 64)
	t.version = version
	return err == nil
}

// OnTimer is like [chain.OnTimer] for an operator whose timers have kinds.
func OnTimer[K, OUT any](call func(Timer, K, *chain.Collector[OUT]) error, c *chain.Collector[OUT]) func(chain.Firing) error {
	return chain.OnTimer(func(stored chain.Timer, key K, c *chain.Collector[OUT]) error {
		timer, err := ParseTimer(stored)
		if err != nil || timer.Kind == PackTimer {
			return err
		}
		return call(timer, key, c)
	}, c)
}
