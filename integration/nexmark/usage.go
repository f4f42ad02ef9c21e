package main

import (
	"github.com/holdfast-io/holdfast/internal/machine"
)

// peaks has the highest resident memory of each process, in bytes.
type peaks map[int]int64

// sample notes the peaks of the processes and their descendants. The kernel forgets a peak when the process ends.
func (p peaks) sample(pids ...int) {
	for _, pid := range machine.Family(pids...) {
		p[pid] = max(p[pid], machine.PeakMemory(pid))
	}
}

func (p peaks) sum() (bytes int64) {
	for _, n := range p {
		bytes += n
	}
	return bytes
}
