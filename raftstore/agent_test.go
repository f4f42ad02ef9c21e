package raftstore

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// An agent whose build is too old for the cluster ends and says so: trying again would not help.
func TestAgent_OfAnOlderBuildEnds(t *testing.T) {
	cfg := testConfig(t)
	cfg.Versions = newerBuild
	first := newTestNode(t, cfg)
	first.mustStart()
	mustAppend(t, toyRaise, first)
	cfg = testConfig(t)
	cfg.Join, cfg.Agent, cfg.NodeName, cfg.Versions = true, true, "agent", olderBuild
	agent := newTestNode(t, cfg)
	agent.mustStart()
	if _, err := agent.DialMember(t.Context(), first.Address()); err == nil {
		t.Error("it was let in")
	}
	if reason := agent.mustExit(); !strings.Contains(reason, "the cluster is at version 15, this build supports versions 1 to 14") {
		t.Errorf("it ended because: %s", reason)
	}
}

// An agent asks members, and no node that has no cluster itself, nor its own port.
func TestAgent_AsksMembers(t *testing.T) {
	cfg := testConfig(t)
	cfg.Join, cfg.Agent, cfg.NodeName = true, true, "agent"
	agent := newTestNode(t, cfg)
	agent.mustStart()
	if _, err := agent.DialMember(t.Context(), agent.Address()); !errors.Is(err, ErrWrongNode) {
		t.Errorf("itself: %v", err)
	}
	cfg = testConfig(t)
	cfg.Join, cfg.NodeName = true, "waiting"
	waiting := newTestNode(t, cfg)
	waiting.mustStart()
	if _, err := agent.DialMember(t.Context(), waiting.Address()); !errors.Is(err, ErrNotMember) {
		t.Errorf("a node that waits: %v", err)
	}
}

// The answer to a heartbeat that is left out is overwritten by the next real one. If it shared the header of the request, every later
// heartbeat would name the agent itself as the leader.
func TestAgent_SkippedHeartbeatLeavesTheRequestAlone(t *testing.T) {
	tr := &transport{port: &peerPort{book: newAddressBook()}, quiet: time.Hour, beaten: map[raft.ServerID]time.Time{"agent": time.Now()}}
	tr.port.book.noteAgent("agent")
	beat := raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ID: []byte("first"), Addr: []byte("there")}, Term: 2}
	var answer raft.AppendEntriesResponse
	if err := tr.AppendEntries("agent", "nowhere", &beat, &answer); err != nil || !answer.Success {
		t.Fatalf("the answer is %+v, %v", answer, err)
	}
	copy(answer.ID, "agent")
	copy(answer.Addr, "agent")
	if string(beat.ID) != "first" || string(beat.Addr) != "there" {
		t.Errorf("the next heartbeat is from %s at %s", beat.ID, beat.Addr)
	}
}
