// Package program has what the Go job and the plain loop share: the type of events, the arguments, and the lines that they print.
package program

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
)

// Run is one run of a program. Its methods may be called concurrently.
type Run struct {
	Servers, Topic, Query, Backend, Dir, Job string
	Events                                   int64
	Parallelism                              int

	read, count, sum atomic.Int64
}

// Read counts an event, and prints READ after every 10,000.
func (r *Run) Read() {
	if r.read.Add(1)%10_000 == 0 {
		fmt.Println("READ")
	}
}

// ReadOrder counts an order of a connector's query, and prints HALF at the first order of the second job.
func (r *Run) ReadOrder() {
	if r.read.Add(1) == r.Events/2+1 {
		fmt.Println("HALF")
	}
}

// Emit adds a number to the result.
func (r *Run) Emit(n int64) {
	r.count.Add(1)
	r.sum.Add(n)
}

// Main calls query with the arguments of the process, and prints the result. It does so again for each line of its standard input. If
// NEXMARK_PROFILE is set, it writes a CPU profile to that file.
func Main(query func(*Run) error) {
	if err := run(os.Args[1:], query); err != nil {
		log.Fatal(err)
	}
}

func run(args []string, query func(*Run) error) (err error) {
	if len(args) != 8 {
		return fmt.Errorf("expected the arguments servers, topic, query, backend, dir, job, events and parallelism, got %q", args)
	}
	r := &Run{Servers: args[0], Topic: args[1], Query: args[2], Backend: args[3], Dir: args[4], Job: args[5]}
	if r.Events, err = strconv.ParseInt(args[6], 10, 64); err != nil {
		return fmt.Errorf("read the number of events: %w", err)
	}
	if r.Parallelism, err = strconv.Atoi(args[7]); err != nil {
		return fmt.Errorf("read the parallelism: %w", err)
	}
	if path := os.Getenv("NEXMARK_PROFILE"); path != "" {
		file, createErr := os.Create(path)
		if createErr != nil {
			return createErr
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	stdin := bufio.NewScanner(os.Stdin)
	for lap := 2; ; lap++ {
		if err := query(r); err != nil {
			return err
		}
		fmt.Println("RESULT", r.count.Swap(0), r.sum.Swap(0))
		if !stdin.Scan() {
			return stdin.Err()
		}
		r.read.Store(0)
		r.Job = fmt.Sprintf("%s-%d", args[5], lap)
	}
}
