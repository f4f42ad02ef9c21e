package generated

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// deployment is a cluster, with the interpreters that connect to it.
type deployment struct {
	rig     *Rig
	cluster *harness.Cluster
	// nodeDown is held while a node is down, so that the others keep the majority.
	nodeDown sync.Mutex

	mu sync.Mutex
	// shared has the process of each language that runs all cases without a history.
	shared map[launch]*interpreter
	// spare has the processes of each language that no case uses now.
	spare map[launch]chan *interpreter
}

// launch says how an interpreter is started.
type launch struct {
	language, submission string
	// bare leaves the settings out of its environment.
	bare bool
}

// submissions has an id for each run of a case. A stopped job needs a new one to run again, such as `holdfast run` gives it.
var submissions = [...]string{"", "second", "third", "fourth", "fifth", "sixth"}

// mostSpare is how many unused processes a deployment keeps for each language.
const mostSpare = 4

// deploy starts a cluster.
func (r *Rig) deploy(nodes int) *deployment {
	d := &deployment{rig: r, shared: map[launch]*interpreter{}, spare: map[launch]chan *interpreter{}}
	for language := range r.commands {
		for _, submission := range submissions {
			for _, bare := range []bool{false, true} {
				d.spare[launch{language, submission, bare}] = make(chan *interpreter, mostSpare)
			}
		}
	}
	d.cluster = harness.InProcess(r.t, harness.Options{Size: nodes, KeepState: r.Patience, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.Connector.AllowNoLogin = true
		// The machine is always busy, and nothing but a case's history is to end an attempt.
		cfg.HeartbeatInterval, cfg.SessionTimeout, cfg.StatusInterval = time.Second, 30*time.Second, 200*time.Millisecond
		cfg.Raft.LogStoreDeadline = time.Minute
		cfg.Raft.HeartbeatTimeout, cfg.Raft.ElectionTimeout, cfg.Raft.LeaderLease = time.Second, time.Second, time.Second
		if nodes == 1 { // it waits for nobody
			cfg.Raft.HeartbeatTimeout, cfg.Raft.ElectionTimeout, cfg.Raft.LeaderLease = time.Second/5, time.Second/5, time.Second/5
		}
	}})
	r.t.Cleanup(d.checkLogs)
	r.t.Cleanup(func() {
		for _, p := range d.shared {
			p.kill()
		}
		for _, spare := range d.spare {
			for len(spare) > 0 {
				(<-spare).kill()
			}
		}
	})
	return d
}

// newRelease returns one that no process of the rig has had.
func (d *deployment) newRelease() string { return fmt.Sprint("v", d.rig.names.Add(1)) }

// start starts an interpreter whose jobs are of a release. Its log is beside those of the nodes.
func (d *deployment) start(l launch, release string) (*interpreter, error) {
	env := append(d.cluster.ClientEnv(), "HOLDFAST_RELEASE="+release, "HOLDFAST_SUBMISSION_ID="+l.submission)
	if !l.bare {
		env = append(env, "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=1 h", "HOLDFAST_RESTART_STRATEGY_TYPE=fixed-delay",
			"HOLDFAST_RESTART_STRATEGY_FIXED_DELAY_ATTEMPTS=1000", "HOLDFAST_RESTART_STRATEGY_FIXED_DELAY_DELAY=50 ms",
			"HOLDFAST_EXECUTION_RECORD_ERRORS_TOLERABLE_IN_A_ROW=100000", "HOLDFAST_EXECUTION_RECORD_ERRORS_TOLERABLE_SHARE=1")
	}
	p, err := startInterpreter(d.rig.commands[l.language], env, d.logFile(l.language+"-"+release))
	if err == nil {
		p.release = release
	}
	return p, err
}

// borrow returns a process that runs no job, of a release that no other has. Starting one costs more than a whole case.
func (d *deployment) borrow(l launch) (*interpreter, error) {
	select {
	case p := <-d.spare[l]:
		return p, nil
	default:
		return d.start(l, d.newRelease())
	}
}

// giveBack keeps a process whose job has ended for another case, if there is room.
func (d *deployment) giveBack(l launch, p *interpreter) {
	select {
	case d.spare[l] <- p:
	default:
		p.kill()
	}
}

func (d *deployment) logFile(name string) string {
	dir := filepath.Join(d.cluster.Dir(), "interpreters")
	_ = os.MkdirAll(dir, 0o700) // opening the file reports what is wrong
	return filepath.Join(dir, name+".log")
}

// sharedInterpreter returns the long-lived process of a language, and replaces it if it has ended.
func (d *deployment) sharedInterpreter(l launch) (*interpreter, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.shared[l]; p != nil {
		select {
		case <-p.ended:
		default:
			return p, nil
		}
	}
	p, err := d.start(l, "shared")
	if err == nil {
		d.shared[l] = p
	}
	return p, err
}

// killNode kills a node and starts it again.
func (d *deployment) killNode(choice int) {
	d.nodeDown.Lock()
	defer d.nodeDown.Unlock()
	node := choice % d.cluster.Size()
	d.cluster.Kill(node)
	d.cluster.Start(node)
	d.cluster.WaitCaughtUp(node)
}
