//go:build full

package sources

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// Each test here has a job suspended, follows one piece of the advice in the message, and sees the job continue.
// suspensions_test.go lists them.

// patient is a job that watches a directory of orders, and whose program can be started again with other settings.
type patient struct {
	*rig
	steps   func(*holdfast.DataStream[order]) *holdfast.DataStream[order]
	printed *text
	before  int // how much had been printed when the job was suspended
	end     func()
	// message says why the job is suspended.
	message string
}

// A remedy is a piece of advice, as a message words it, and what a user does to follow it.
type remedy struct {
	advice string
	follow func(*patient)
}

// tryEach suspends a job for each remedy. After the remedy, the job must process the order of `last`.
func tryEach(t *testing.T, suspend func(*patient), last string, remedies []remedy, tune ...func(*daemon.Config)) {
	for _, x := range remedies {
		t.Run(x.advice, func(t *testing.T) {
			p := &patient{rig: newSerialRig(t, tune...), printed: &text{}, end: func() {}}
			p.steps = func(s *holdfast.DataStream[order]) *holdfast.DataStream[order] { return s }
			t.Cleanup(func() { p.end() })
			t.Setenv("HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL", "50 ms")
			suspend(p)
			p.message = p.cluster.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).Reason.GetMessage()
			if !strings.Contains(p.message, x.advice) {
				t.Fatalf("the job is suspended with %q, want the advice %q", p.message, x.advice)
			}
			p.before = len(p.printed.String())
			x.follow(p)
			p.awaitOrder(last)
		})
	}
}

// restart ends the program, and starts it again with the given settings, which are pairs of a variable and its value.
func (p *patient) restart(settings ...string) {
	p.end()
	for i := 0; i < len(settings); i += 2 {
		p.t.Setenv("HOLDFAST_"+settings[i], settings[i+1])
	}
	p.newProgram()
	p.steps(p.orders(p.files("*.csv*").Watch(100 * time.Millisecond))).PrintTo(p.printed)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	env := p.env
	running.Go(func() { _ = env.Execute(ctx, job) })
	p.end = func() {
		cancel()
		running.Wait()
	}
}

func (p *patient) awaitOrder(customer string) {
	p.t.Helper()
	p.cluster.WaitJob(job, "the order of "+customer, func(d *holdfastv1.JobDescription) error {
		if !strings.Contains(p.printed.String()[p.before:], "{"+customer+" ") {
			return fmt.Errorf("the job is %v: %v", d.Summary.Status, d.Reason)
		}
		return nil
	})
	p.cluster.WaitCheckpoint(job, p.cluster.Completed(job)+1)
}

// run runs the first command of the message that begins with the given words, exactly as it is written.
func (p *patient) run(words string) {
	p.t.Helper()
	found := regexp.MustCompile("`holdfast (" + words + "[^`]*)`").FindStringSubmatch(p.message)
	if found == nil {
		p.t.Fatalf("%q has no command %q", p.message, words)
	}
	p.cluster.CommandLine().Must(strings.Fields(found[1])...)
}

// keeping keeps `at` bytes in the state of each customer.
func keeping(s *holdfast.DataStream[order]) *holdfast.DataStream[order] {
	return holdfast.MapWithState(holdfast.KeyBy(s, customer), "keep", func(o order, kept *string) (order, error) {
		*kept = strings.Repeat("x", int(o.At))
		return o, nil
	})
}

// customers returns the lines of orders by the customers c0, c1 and so on.
func customers(n, at int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf("c%d,%d", i, at))
	}
	return lines
}

func TestRemedy_TooManyFailedRecords(t *testing.T) {
	var down atomic.Bool
	tryEach(t, func(p *patient) {
		down.Store(true)
		p.steps = func(s *holdfast.DataStream[order]) *holdfast.DataStream[order] {
			return holdfast.Map(s, "call", holdfast.MapOf(func(o order) (order, error) {
				if down.Load() && o.At == 0 {
					return o, errors.New("the service is down")
				}
				return o, nil
			}))
		}
		p.write("orders.csv", append(customers(150, 0), "last,1")...)
		p.restart("EXECUTION_RECORD_ERRORS_ACTION", "skip")
	}, "last", []remedy{
		{"raise that limit. Then start the program again", func(p *patient) {
			p.restart("EXECUTION_RECORD_ERRORS_TOLERABLE_SHARE", "1", "EXECUTION_RECORD_ERRORS_TOLERABLE_IN_A_ROW", "1000")
		}},
		{"restore it", func(p *patient) {
			down.Store(false)
			p.run("resume")
		}},
	})
}

func TestRemedy_UnreadableInput(t *testing.T) {
	tryEach(t, func(p *patient) {
		p.write("orders.csv", "ann,one", "bob,2")
		p.restart()
	}, "bob", []remedy{
		{"Correct the input", func(p *patient) {
			p.write("orders.csv", "ann,1", "bob,2")
			p.run("resume")
		}},
		{"then start the program again", func(p *patient) {
			p.write("orders.csv", "ann,1", "bob,2")
			p.restart()
		}},
		{"set execution.record-errors.action to skip", func(p *patient) { p.restart("EXECUTION_RECORD_ERRORS_ACTION", "skip") }},
	})
}

func TestRemedy_UnreadableInputAfterACheckpoint(t *testing.T) {
	tryEach(t, func(p *patient) {
		p.write("a.csv", "ann,1")
		p.restart()
		p.awaitOrder("ann")
		p.write("b.csv", "bob,two")
	}, "bob", []remedy{{"only `holdfast run --fresh` reads that file again", func(p *patient) {
		p.write("b.csv", "bob,2")
		p.restart("FRESH", "true", "SUBMISSION_ID", "second") // as that command does
	}}})
}

func TestRemedy_DamagedFile(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte("customer,at\n" + strings.Join(append(customers(5000, 1), "last,1"), "\n")))
	require.NoError(t, errors.Join(err, w.Close()))
	copyFile := func(p *patient, bytes int) {
		require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, "a.csv.gz"), packed.Bytes()[:bytes], 0o600))
	}
	tryEach(t, func(p *patient) {
		copyFile(p, packed.Len()/2)
		p.restart()
	}, "last", []remedy{
		{"If it is still being copied", func(p *patient) {
			copyFile(p, packed.Len())
			p.run("resume")
		}},
		{"continues without the rest of that file", func(p *patient) {
			p.write("b.csv", "last,1")
			p.run("resume job --accept-gap")
		}},
		{"`holdfast run --fresh` starts from scratch", func(p *patient) {
			copyFile(p, packed.Len())
			p.restart("FRESH", "true", "SUBMISSION_ID", "second")
		}},
	})
}

func TestRemedy_TooManyFiles(t *testing.T) {
	files := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(files, "header"), []byte("customer,at\n"), 0o600))
	tryEach(t, func(p *patient) {
		for i := range 10_240 {
			require.NoError(p.t, os.Link(filepath.Join(files, "header"), filepath.Join(p.dir, fmt.Sprint(i, ".csv"))))
		}
		p.write("last.csv", "last,1")
		p.restart("STATE_BACKEND_TYPE", "memory")
	}, "last", []remedy{
		{"move finished files away", func(p *patient) {
			require.NoError(p.t, os.Remove(filepath.Join(p.dir, "0.csv")))
			p.run("resume")
		}},
		{"raise the parallelism", func(p *patient) { p.restart("PARALLELISM_DEFAULT", "2", "SUBMISSION_ID", "second") }},
		{"use a state backend other than memory", func(p *patient) { p.restart("STATE_BACKEND_TYPE", "filesystem") }},
	})
}

func TestRemedy_StateTooLarge(t *testing.T) {
	tryEach(t, func(p *patient) {
		p.steps = keeping
		p.write("orders.csv", customers(40, 10_000)...)
		p.restart("STATE_BACKEND_TYPE", "memory", "STATE_MEMORY_MAX_SIZE", "100 kb")
	}, "c39", []remedy{
		{"a larger state.memory.max-size", func(p *patient) { p.restart("STATE_MEMORY_MAX_SIZE", "1 mb") }},
		{"state.backend.type: rocksdb", func(p *patient) { p.restart("STATE_BACKEND_TYPE", "rocksdb") }},
	})
}

func TestRemedy_KeyTooLarge(t *testing.T) {
	tryEach(t, func(p *patient) {
		p.steps = keeping
		p.write("orders.csv", strings.Repeat("k", 5000)+",1", "last,1")
		p.restart("STATE_BACKEND_TYPE", "filesystem", "RELEASE", "1")
	}, "last", []remedy{{"start a version of the program that stays within the limit", func(p *patient) {
		p.steps = func(s *holdfast.DataStream[order]) *holdfast.DataStream[order] {
			return keeping(holdfast.Map(s, "shorten", holdfast.MapOf(func(o order) (order, error) { return order{fmt.Sprintf("%.10s", o.Customer), o.At}, nil })))
		}
		p.restart("RELEASE", "2")
	}}})
}

func TestRemedy_NodeWithoutMemory(t *testing.T) {
	var budget int64
	tryEach(t, func(p *patient) {
		budget = 24 << 20
		p.cluster.Restart(0)
		p.steps = keeping
		p.write("orders.csv", customers(32, 1<<20)...)
		p.restart("STATE_BACKEND_TYPE", "filesystem", "EXECUTION_CHECKPOINTING_DIR", p.cluster.CheckpointDir("checkpoints"))
	}, "last", []remedy{{"give the node more memory", func(p *patient) {
		budget = 512 << 20
		p.cluster.Restart(0)
		p.write("z.csv", "last,1")
		p.run("resume")
	}}}, func(cfg *daemon.Config) { cfg.MemoryBudget = budget })
}

func TestRemedy_OutputTooLargeForTheLog(t *testing.T) {
	tryEach(t, func(p *patient) {
		p.steps = func(s *holdfast.DataStream[order]) *holdfast.DataStream[order] {
			wide := holdfast.FlatMap(s, "widen", holdfast.FlatMapOf(func(_ order, out holdfast.Collector[order]) error {
				for range 48 {
					out.Collect(order{Customer: strings.Repeat("x", 128<<10)})
				}
				return nil
			}))
			holdfast.SinkCommitted(wide, "out", func(context.Context, holdfast.Committed[order]) error { return nil })
			return s
		}
		p.write("orders.csv", "last,1")
		p.restart("STATE_BACKEND_TYPE", "filesystem")
	}, "last", []remedy{{"set execution.checkpointing.dir", func(p *patient) {
		p.restart("EXECUTION_CHECKPOINTING_DIR", p.cluster.CheckpointDir("checkpoints"))
	}}})
}

func TestRemedy_DamagedCheckpoint(t *testing.T) {
	var savepoint string
	// flip damages or repairs the files that hold the state.
	flip := func(p *patient) {
		require.NoError(p.t, filepath.WalkDir(strings.TrimPrefix(p.cluster.CheckpointDir("checkpoints"), "file://"), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || d.Name() == "_metadata" {
				return err
			}
			content, err := os.ReadFile(path)
			if len(content) > 0 {
				content[len(content)/2] ^= 1
			}
			return errors.Join(err, os.WriteFile(path, content, 0o600))
		}))
	}
	tryEach(t, func(p *patient) {
		p.steps = keeping
		p.write("a.csv", "ann,100000")
		p.restart("STATE_BACKEND_TYPE", "filesystem", "EXECUTION_CHECKPOINTING_DIR", p.cluster.CheckpointDir("checkpoints"), "EXECUTION_CHECKPOINTING_DATA_INLINE_THRESHOLD", "1 b")
		p.awaitOrder("ann")
		savepoint = p.cluster.Savepoint(job, p.cluster.CheckpointDir("savepoints"))
		p.cluster.WaitCheckpoint(job, p.cluster.Completed(job))
		p.end()
		p.cluster.Kill(0)
		flip(p)
		p.cluster.Start(0)
		p.write("b.csv", "last,1")
		p.restart()
	}, "last", []remedy{
		{"if the checkpoint can be repaired", func(p *patient) {
			flip(p)
			p.run("resume")
		}},
		{"start the program from a savepoint", func(p *patient) {
			p.run("cancel")
			p.restart("EXECUTION_STATE_RECOVERY_PATH", savepoint, "SUBMISSION_ID", "second")
		}},
	})
}
