package stream

// Output goes to two places, each of which answers what it got in its order.
const (
	bySpool = iota
	byExchange
)

// outputAnswers joins their answers: SinkAck covers everything through a number.
type outputAnswers struct {
	open    []openOutput // from the first without an answer on
	through [2]uint64
}

type openOutput struct {
	seq uint64
	by  int
}

// add notes that an output waits for an answer.
func (a *outputAnswers) add(seq uint64, by int) { a.open = append(a.open, openOutput{seq, by}) }

// answered takes an answer, and returns through which number all output is answered; 0: that is not news.
func (a *outputAnswers) answered(by int, through uint64) (all uint64) {
	a.through[by] = through
	for len(a.open) > 0 && a.open[0].seq <= a.through[a.open[0].by] {
		all, a.open = a.open[0].seq, a.open[1:]
	}
	return all
}
