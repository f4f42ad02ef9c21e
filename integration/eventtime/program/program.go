// Package program is what the programs of eventtime and those who judge them agree on.
package program

import (
	"flag"
	"time"
)

// Shape is one kind of program, by what it computes.
type Shape string

// The shapes. What each emits is written where its results are computed.
const (
	Counts   Shape = "counts"
	Sliding  Shape = "sliding"
	Sessions Shape = "sessions"
	Totals   Shape = "totals"
	Unpaid   Shape = "unpaid"
	Joined   Shape = "joined"
)

// Shapes returns all of them.
func Shapes() []Shape { return []Shape{Counts, Sliding, Sessions, Totals, Unpaid, Joined} }

// HasPayments reports whether a program reads the payments, too.
func (s Shape) HasPayments() bool { return s == Unpaid || s == Joined }

// The lengths that programs of all languages have, in ms.
const (
	// WindowSize is that of Counts and Totals. Windows of Sliding are SlidingSize long, and begin every WindowSize.
	WindowSize  = 5000
	SlidingSize = 15_000
	// SessionGap is odd and all times are even, so no session ends in the ms in which another begins: whether these
	// are one depends on the watermark.
	SessionGap = 1501
	// PaymentDue is how long an order may be unpaid.
	PaymentDue = 10_000
	// A payment belongs to the orders of its customer from JoinBefore before their time to JoinAfter behind it, both inclusive.
	JoinBefore = 1000
	JoinAfter  = 2000
)

// OutOfOrder is by how much a record may be older than the newest one before it in its partition.
const OutOfOrder = 2 * time.Second

// Program is what a program is told beside job.Job, whose input are the orders.
type Program struct {
	Shape    Shape
	Payments string
	// Idle and Quiet are those of the watermark strategy, 0: its defaults.
	Idle, Quiet time.Duration
}

// Flags declares the flags of a program.
func (p *Program) Flags(set *flag.FlagSet) {
	set.StringVar((*string)(&p.Shape), "shape", "", "what the program computes")
	set.StringVar(&p.Payments, "payments", "", "topic of the payments")
	set.DurationVar(&p.Idle, "idle", 0, "when a split at its end holds back no time")
	set.DurationVar(&p.Quiet, "quiet", 0, "when time goes on by the clock")
}

// Args returns the flags that say what p is.
func (p Program) Args() []string {
	return []string{"-shape=" + string(p.Shape), "-payments=" + p.Payments, "-idle=" + p.Idle.String(), "-quiet=" + p.Quiet.String()}
}
