//go:build full

package sicknode

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// A need says how the nodes must be started for a fault.
type need int

const (
	nothing need = iota
	proxies
	ownGroups
	ownDisks
	ownLogDisks
	ownMounts
	ownPaths
)

// A fault strikes one node for good.
type fault struct {
	name  string
	needs need
	// `findings` has the codes with which the status may report it.
	findings []string
	cause    func(r *rig, node int)
}

var (
	away   = []string{"UNREACHABLE", "AGENT_SILENT"}
	cutOff = []string{"CUT_OFF", "LEADERLESS"}
)

var faults = []fault{
	{"killed", nothing, away, func(r *rig, node int) { r.c.Kill(node) }},
	{"frozen", nothing, away, func(r *rig, node int) { r.c.Freeze(node) }},
	{"isolated", proxies, cutOff, func(r *rig, node int) {
		for _, other := range others(node) {
			r.c.CutBoth(node, other)
		}
	}},
	{"deaf", proxies, cutOff, func(r *rig, node int) { r.c.Deafen(node) }},
	{"mute", ownGroups, cutOff, func(r *rig, node int) {
		peers := others(node)
		r.filter(node, "drop", r.c.Node(peers[0]).PeerAddress, r.c.Node(peers[1]).PeerAddress)
	}},
	{"no-clients", proxies, away, func(r *rig, node int) { r.c.CutBoth(harness.Clients, node) }},
	{"split", proxies, []string{"PEER"}, func(r *rig, _ int) {
		followers := r.c.Followers()
		r.c.CutBoth(followers[0], followers[1])
	}},
	{"service-hangs", ownGroups, []string{"SERVICE"}, func(r *rig, node int) { r.filter(node, "drop", r.service) }},
	{"service-refuses", ownGroups, []string{"SERVICE"}, func(r *rig, node int) { r.filter(node, "reject with tcp reset", r.service) }},
	{"disk-full", ownDisks, []string{"DISK"}, func(r *rig, node int) { r.disks[node].Fill() }},
	{"disk-hangs", ownDisks, []string{"DISK"}, (*rig).hangDisk},
	{"log-hangs", ownLogDisks, []string{"DISK"}, (*rig).hangDisk},
	{"disk-emptied", ownPaths, []string{"DISK"}, func(r *rig, node int) {
		state := filepath.Join(homeOf(r.c.Node(node)), "state")
		require.NoError(r.t, errors.Join(os.Rename(state, state+"-away"), os.Mkdir(state, 0o700)))
	}},
	{"storage-missing", ownPaths, ofStorage, func(r *rig, node int) { require.NoError(r.t, os.Remove(mountOf(r.c.Node(node)))) }},
	{"storage-emptied", ownPaths, ofStorage, func(r *rig, node int) { r.cover(node, r.t.TempDir()) }},
	{"storage-copied", ownPaths, ofStorage, func(r *rig, node int) {
		stale := r.t.TempDir()
		r.c.Until("a moment in which no file vanishes", func() error { return run("cp", "-a", mountOf(r.c.Node(node))+"/.", stale) })
		r.cover(node, stale)
	}},
	{"no-descriptors", nothing, []string{"LIMIT", "UNREACHABLE"}, func(r *rig, node int) {
		require.NoError(r.t, run("prlimit", "--pid", fmt.Sprint(r.c.Pid(node)), "--nofile=3"))
	}},
	{"storage-read-only", ownMounts, []string{"STORAGE"}, func(r *rig, node int) {
		r.c.Until("a moment in which no file is open for writing", func() error {
			return run("nsenter", "--mount", "--target", fmt.Sprint(r.c.Pid(node)), "mount", "-o", "remount,bind,ro", checkpoints(r.c.Node(node)))
		})
	}},
}

func (r *rig) hangDisk(node int) {
	r.disks[node].Hang()
	r.t.Cleanup(r.disks[node].Unhang) // or the node cannot be killed
}
