package raftstore

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// watchLeader wakes Raft when the leader has been silent for the heartbeat
// timeout.
//
// The Raft library checks for a silent leader only when a timer fires, every one to two timeouts. Contact with the leader does not
// reset that timer, and if the silence is still too short, the timer starts over. A follower therefore notices a dead leader only
// after one to three timeouts, and in a cluster of three both followers must notice before one can win. watchLeader halves that
// delay by making Raft check as soon as the timeout expires. The timeout can therefore be long enough that a slow disk does not
// trigger an election.
func (n *Node) watchLeader() {
	timeout := n.cfg.HeartbeatTimeout
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	started := time.Now()
	var woken time.Time // the time of the leader's last contact when Raft was last woken
	patience := sentryPatience(timeout)
	for {
		select {
		case <-n.stopped:
			return
		case <-timer.C:
		}
		last := n.raft.LastContact()
		if last.IsZero() {
			last = started
		}
		// Even if the leader falls silent now, there is nothing to check until a full timeout has passed.
		timer.Reset(timeout)
		if n.raft.State() != raft.Follower || last.Equal(woken) {
			continue
		}
		if left := patience - time.Since(last); left > 0 {
			timer.Reset(left)
			continue
		}
		woken, patience = last, sentryPatience(timeout)
		n.wakeRaft()
	}
}

// sentryPatience adds random jitter to the timeout, so that followers do not all stand for election at the same moment.
func sentryPatience(timeout time.Duration) time.Duration {
	return timeout + rand.N(timeout/5)
}

// wakeRaft makes Raft check now how long the leader has been silent. Raft runs this check whenever its heartbeat timeout is
// shortened, by any amount.
func (n *Node) wakeRaft() {
	rc := n.raft.ReloadableConfig()
	shorter := rc
	rc.HeartbeatTimeout++
	rc.ElectionTimeout = max(rc.ElectionTimeout, rc.HeartbeatTimeout)
	for _, c := range []raft.ReloadableConfig{rc, shorter} {
		if err := n.raft.ReloadConfig(c); err != nil {
			n.logger.Warn("cannot wake raft", "err", err)
		}
	}
}
