package stream

// Output goes to two destinations, each of which acknowledges its messages in order.
const (
	bySpool = iota
	byExchange
)

// outputAnswers merges the acknowledgements of the two destinations of output: the sinks and the edges. A SinkAck is cumulative, so
// it may cover only output that both destinations have acknowledged.
type outputAnswers struct {
	open    []openOutput // starts at the oldest unacknowledged output
	through [2]uint64
}

type openOutput struct {
	seq uint64
	by  int
}

// add records that an output message is waiting for an acknowledgement.
func (a *outputAnswers) add(seq uint64, by int) { a.open = append(a.open, openOutput{seq, by}) }

// `answered` records an acknowledgement. It returns the sequence number up to which all output is acknowledged, or 0 if that has
// not advanced.
func (a *outputAnswers) answered(by int, through uint64) (all uint64) {
	a.through[by] = through
	for len(a.open) > 0 && a.open[0].seq <= a.through[a.open[0].by] {
		all, a.open = a.open[0].seq, a.open[1:]
	}
	return all
}
