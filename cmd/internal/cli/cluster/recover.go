package cluster

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// recoveredPoll is how often a survivor is asked whether it leads its new cluster.
	recoveredPoll = 100 * time.Millisecond
	// recoveredLimit is how long a survivor may take to restart.
	recoveredLimit = 5 * time.Minute
)

func (a *Commands) clusterRecoverCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "recover", Short: "Continue on a survivor after a majority is lost", Args: core.Exactly(),
		Long: `Use this only if a majority of the nodes cannot come back with their disks. The command
refuses while a majority answers, or writes checkpoints; it waits a few seconds to see that.
At least one surviving node must be running.

The command chooses the survivor with the newest log, shows what may be lost, and asks for
confirmation. Without a terminal it changes nothing, unless --yes is given. The survivor then
becomes the only member of a new cluster, at the same addresses. Jobs continue from their
newest checkpoints, and running programs reconnect.

The other nodes stop if they return. Start them with --join on empty data directories, and
add them with "holdfast cluster add".`,
		Example: "  holdfast cluster recover\n  holdfast cluster recover --address HOST1:7070 --yes",
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error { return a.recoverCluster(ctx, yes) })
	return cmd
}

// survivor is a running voter, with its account of a recovery.
type survivor struct {
	address string
	plan    *holdfastv1.RecoverClusterResponse
}

func (a *Commands) recoverCluster(ctx context.Context, yes bool) error {
	c, target, err := a.Open()
	if err != nil {
		return err
	}
	defer c.Close()
	progress := render.StartProgress(a.Stderr, "asking the nodes")
	s, err := chooseSurvivor(ctx, c)
	progress.Stop()
	if err != nil {
		return err
	}
	account := a.Stdout
	if a.Format == render.FormatJSON {
		account = a.Stderr
	}
	if err := a.printLosses(account, s.plan); err != nil {
		return err
	}
	if err := a.confirmRecovery(yes); err != nil {
		return err
	}
	progress = render.StartProgress(a.Stderr, "waiting until the survivor leads a new cluster")
	view, err := s.recover(ctx, c)
	progress.Stop()
	if err != nil {
		return err
	}
	next := "start new nodes with --join on empty data directories, and run `holdfast cluster add` for each"
	if target.Local != nil {
		next = "run `holdfast node add` twice"
		if err := keepOnly(target.Local.Dir, s.plan.GetSurvivor().GetName()); err != nil {
			a.Note("the old nodes are still listed in the cluster's directory: %v", err)
		}
	}
	return a.printRecovered(s.plan, view, next)
}

// chooseSurvivor asks every voter that answers what a recovery would lose, and returns the voter with the newest log. It fails if any
// of them refuses.
func chooseSurvivor(ctx context.Context, c *connect.Cluster) (best survivor, err error) {
	if _, _, err := c.BestView(ctx); err != nil {
		return best, err
	}
	asked := map[string]bool{}
	addresses := slices.Clone(c.Addresses())
	for i := 0; i < len(addresses); i++ {
		plan, err := askSurvivor(ctx, c, addresses[i], asked)
		switch {
		case err != nil:
			return best, err
		case plan == nil:
			continue
		case best.plan != nil && plan.ClusterId != best.plan.ClusterId:
			return best, exit.Errorf(exit.Refused, "nothing was recovered: %s and %s belong to different clusters; name the survivor with --address", best.address, addresses[i])
		case best.plan == nil || cmp.Or(cmp.Compare(plan.LastLogTerm, best.plan.LastLogTerm), cmp.Compare(plan.LastLogIndex, best.plan.LastLogIndex)) > 0:
			best = survivor{addresses[i], plan}
		}
		for _, m := range plan.Answering {
			if m.ClientAddress != "" && !slices.Contains(addresses, m.ClientAddress) {
				addresses = append(addresses, m.ClientAddress)
			}
		}
	}
	if best.plan == nil {
		return best, exit.Errorf(exit.Unavailable, "no voter answers at %s; start a node that still has its data directory, or else use `holdfast snapshot restore`", strings.Join(addresses, ", "))
	}
	return best, nil
}

// askSurvivor returns the account of the node at an address. It returns nil if no voter answers there, or one that is in `asked`.
func askSurvivor(ctx context.Context, c *connect.Cluster, address string, asked map[string]bool) (*holdfastv1.RecoverClusterResponse, error) {
	conn, err := connect.Dial(address, c.Client())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	view, _ := connect.View(ctx, conn) // a node that does not answer is no survivor
	isVoter := slices.ContainsFunc(view.GetMembers(), func(m *holdfastv1.Member) bool { return m.Voter && m.NodeId == view.NodeId })
	if !isVoter || view.Membership == holdfastv1.Membership_MEMBERSHIP_REMOVED || asked[view.NodeId] {
		return nil, nil
	}
	asked[view.NodeId] = true
	plan, err := callRecover(ctx, conn, "")
	return plan, exit.FromRPC(err)
}

func callRecover(ctx context.Context, conn grpc.ClientConnInterface, confirmation string) (*holdfastv1.RecoverClusterResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, memberLimit)
	defer cancel()
	return holdfastv1.NewClusterServiceClient(conn).RecoverCluster(ctx, &holdfastv1.RecoverClusterRequest{Confirmation: confirmation})
}

// recover confirms the recovery, and returns the survivor's view once the survivor leads a new cluster.
func (s survivor) recover(ctx context.Context, c *connect.Cluster) (*holdfastv1.ClusterServiceDescribeResponse, error) {
	conn, err := connect.Dial(s.address, c.Client())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// An error without a reason may mean that the answer was lost in the survivor's restart.
	_, lost := callRecover(ctx, conn, s.plan.Confirmation)
	if exit.Reason(lost) != "" {
		return nil, exit.FromRPC(lost)
	}
	limit := recoveredLimit
	if lost != nil {
		limit = c.Patience()
	}
	for end := time.Now().Add(limit); time.Now().Before(end); {
		view, err := connect.View(ctx, conn)
		if err == nil && view.ClusterId != s.plan.ClusterId && view.LeaderId != "" {
			return view, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(recoveredPoll):
		}
	}
	return nil, errors.Join(exit.Errorf(exit.Unavailable, "%s does not lead a new cluster after %s; read its log. A recovery that has begun continues when the node starts",
		s.plan.GetSurvivor().GetName(), limit), exit.FromRPC(lost))
}

// confirmRecovery returns nil only if the user has agreed, by the flag or at a terminal.
func (a *Commands) confirmRecovery(yes bool) error {
	if yes {
		return nil
	}
	if !render.IsTerminal(a.Stderr) || !render.IsTerminal(os.Stdin) {
		return exit.Errorf(exit.Refused, "nothing was changed; to recover, run the command at a terminal, or with --yes")
	}
	fmt.Fprint(a.Stderr, "Recover? [y/N] ")
	answer, err := bufio.NewReader(os.Stdin).ReadString('\n')
	if err != nil {
		fmt.Fprintln(a.Stderr)
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return exit.Errorf(exit.Refused, "nothing was changed")
	}
	return nil
}

// keepOnly stops all other nodes of a local cluster, and drops them from the cluster's file.
func keepOnly(dir, name string) error {
	c, err := nodes.Open(dir)
	if err != nil {
		return err
	}
	for _, n := range c.Nodes() {
		if n.Name == name {
			continue
		}
		if err := c.Forget(n.Name); err != nil {
			return err
		}
	}
	return core.RefreshCurrent(c)
}

// printLosses says what a recovery does, and what it may lose.
func (a *Commands) printLosses(w io.Writer, p *holdfastv1.RecoverClusterResponse) error {
	name := p.GetSurvivor().GetName()
	fmt.Fprintf(w, "Cluster %s has lost its majority. No answer from: %s.\n", p.ClusterId, strings.Join(namesOf(p.Lost), ", "))
	fmt.Fprintf(w, "%s will be the only member of a new cluster. This cannot be undone: %s can return only with empty data directories.\n\n",
		name, strings.Join(namesOf(slices.Concat(p.Lost, p.Answering)), ", "))
	fmt.Fprintf(w, "The log of %s ends at index %d. Whatever the others committed after that is lost: checkpoints, jobs, rules, and changes of state\n"+
		"on the backend memory. If they published later output, an exactly-once sink stops and asks, and other sinks repeat that output.\n\n", name, p.LastLogIndex)
	if len(p.Jobs) == 0 {
		return nil
	}
	t := render.Table{Header: []string{"JOB", "CONTINUES FROM"}}
	for _, j := range p.Jobs {
		t.Add(j.Name, continuesFrom(j))
	}
	if err := a.Table(w, t); err != nil {
		return err
	}
	for _, j := range p.Jobs {
		switch {
		case j.NewerCheckpoint != "":
			fmt.Fprintf(w, "\nwarning: %s is behind: job %s has the newer checkpoint %s. The new cluster deletes it, and the older one may be gone. "+
				"Copy the job's directory first, and start the job from the copy, as \"After the restore of a cluster\" in docs/reference/storage.md explains.\n", name, j.Name, j.NewerCheckpoint)
		case j.StorageError != "":
			fmt.Fprintf(w, "\nwarning: job %s may have a newer checkpoint, but its directory cannot be read: %s\n", j.Name, j.StorageError)
		}
	}
	_, err := fmt.Fprintln(w)
	return err
}

func continuesFrom(j *holdfastv1.RecoveredJob) string {
	switch {
	case j.StateLost:
		return "nothing: its state is lost, and it is suspended"
	case j.CheckpointId == 0:
		return "its start, or its state in the log: it has no checkpoint"
	}
	return fmt.Sprintf("checkpoint %d of %s", j.CheckpointId, render.Time(j.CheckpointMs))
}

func namesOf(members []*holdfastv1.Member) []string {
	names := []string{}
	for _, m := range members {
		names = append(names, cmp.Or(m.Name, m.PeerAddress))
	}
	slices.Sort(names)
	return names
}

type recoveredView struct {
	ClusterID     string             `json:"cluster_id"`
	LostClusterID string             `json:"lost_cluster_id"`
	Survivor      string             `json:"survivor"`
	LastLogIndex  uint64             `json:"last_log_index"`
	Dropped       []string           `json:"dropped"`
	Jobs          []recoveredJobView `json:"jobs"`
	Next          string             `json:"next"`
}

type recoveredJobView struct {
	Name            string `json:"name"`
	JobID           string `json:"job_id"`
	CheckpointID    uint64 `json:"checkpoint_id"`
	StateLost       bool   `json:"state_lost"`
	NewerCheckpoint string `json:"newer_checkpoint,omitempty"`
}

func (a *Commands) printRecovered(p *holdfastv1.RecoverClusterResponse, now *holdfastv1.ClusterServiceDescribeResponse, next string) error {
	v := recoveredView{
		ClusterID: now.ClusterId, LostClusterID: p.ClusterId, Survivor: p.GetSurvivor().GetName(), LastLogIndex: p.LastLogIndex,
		Dropped: namesOf(slices.Concat(p.Lost, p.Answering)), Jobs: []recoveredJobView{}, Next: next,
	}
	for _, j := range p.Jobs {
		v.Jobs = append(v.Jobs, recoveredJobView{j.Name, j.JobId, j.CheckpointId, j.StateLost, j.NewerCheckpoint})
	}
	return a.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "recovered: %s leads the new cluster %s, and has the only copy of its data\nnext: %s\n", v.Survivor, v.ClusterID, next)
		return err
	})
}
