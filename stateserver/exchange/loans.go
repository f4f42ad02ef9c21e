package exchange

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// `loans` holds the batches in a queue whose values are lent and that no checkpoint has, with the function that gives the values back.
type loans map[*holdfastv1.OutputBatch]func(values []byte)

func (l *loans) add(f *frame) {
	if *l == nil {
		*l = loans{}
	}
	(*l)[f.batch] = f.giveBack
}

// `end` gives the values of a batch back, if they are lent.
func (l *loans) end(b *holdfastv1.OutputBatch) {
	if giveBack := (*l)[b]; giveBack != nil {
		delete(*l, b)
		giveBack(b.Values)
	}
}
