package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
)

// Snapshot returns `holdfast snapshot`.
func (a *Commands) Snapshot() *cobra.Command {
	cmd := a.ParentCommand("snapshot", core.GroupCluster, "Back up the state of a cluster, or start one from a backup",
		"  holdfast snapshot save backup.snap\n  holdfast snapshot inspect backup.snap\n  holdfast snapshot restore backup.snap --data-dir /var/lib/holdfast")
	cmd.AddCommand(a.snapshotSaveCommand(), a.snapshotListCommand(), a.snapshotInspectCommand(), a.snapshotRestoreCommand())
	return cmd
}

func (a *Commands) snapshotSaveCommand() *cobra.Command {
	var stale bool
	cmd := &cobra.Command{
		Use: "save FILE", Short: "Write the whole replicated state to a file", Args: core.Exactly("FILE"),
		Long: `The file contains the jobs, the keyed state of the memory backend and the checkpoints, as
of one index of the log, with checksums over every byte. It contains neither the files of
checkpoints nor any data in Kafka. Any node can write the file once it has caught up with the
leader. An existing file is replaced only when the new one is complete and verified.`,
		Example: "  holdfast snapshot save backup.snap\n  holdfast snapshot save backup.snap --stale --address HOST1:7070   # no leader: what this node has",
	}
	cmd.Flags().BoolVar(&stale, "stale", false, "do not wait for the leader; the file may lack the newest entries")
	cmd.RunE = a.Do(func(ctx context.Context, args []string) error {
		info, err := a.saveSnapshot(ctx, args[0], stale)
		if err != nil {
			return err
		}
		return a.printSnapshot(args[0], info)
	})
	return cmd
}

// saveSnapshot writes the snapshot to a temporary file, and renames the file once it is complete.
func (a *Commands) saveSnapshot(ctx context.Context, file string, stale bool) (info raftstore.SnapshotInfo, err error) {
	tmp, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".part-*")
	if err != nil {
		return info, fmt.Errorf("write %s: %w", file, err)
	}
	defer func() {
		_ = tmp.Close() // already closed on success
		_ = os.Remove(tmp.Name())
	}()
	err = a.WithClusterProgress("waiting for the snapshot", func(c *connect.Cluster, p *render.Progress) error {
		return c.DoWithin(ctx, memberLimit, func(ctx context.Context, conn grpc.ClientConnInterface) error {
			return receiveSnapshot(ctx, conn, stale, tmp, p)
		})
	})
	if err != nil {
		return info, err
	}
	if _, err := tmp.Seek(0, io.SeekStart); err != nil {
		return info, err
	}
	if info, err = raftstore.InspectSnapshot(tmp); err != nil {
		return info, fmt.Errorf("the snapshot arrived damaged, so %s was not changed: %w", file, err)
	}
	if err := errors.Join(tmp.Sync(), tmp.Close()); err != nil {
		return info, fmt.Errorf("write %s: %w", tmp.Name(), err)
	}
	if err := os.Rename(tmp.Name(), file); err != nil {
		return info, fmt.Errorf("write %s: %w", file, err)
	}
	return info, syncDir(filepath.Dir(file))
}

func syncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// receiveSnapshot streams a snapshot from one node. It discards anything that another node has already sent.
func receiveSnapshot(ctx context.Context, conn grpc.ClientConnInterface, stale bool, out *os.File, p *render.Progress) error {
	if err := out.Truncate(0); err != nil {
		return err
	}
	if _, err := out.Seek(0, io.SeekStart); err != nil {
		return err
	}
	stream, err := holdfastv1.NewClusterServiceClient(conn).SaveSnapshot(ctx, &holdfastv1.SaveSnapshotRequest{Stale: stale})
	if err != nil {
		return err
	}
	var got, total uint64
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		total = max(total, m.GetTotalBytes())
		if _, err := out.Write(m.GetData()); err != nil {
			return err
		}
		got += uint64(len(m.GetData()))
		p.Set(fmt.Sprintf("got %s of %s of the snapshot", humanize.IBytes(got), humanize.IBytes(total)))
	}
	if got != total {
		return fmt.Errorf("the snapshot ended after %d of %d bytes", got, total)
	}
	return nil
}

func (a *Commands) snapshotInspectCommand() *cobra.Command {
	return &cobra.Command{
		Use: "inspect FILE", Short: "Show what a snapshot contains, and check every checksum", Args: core.Exactly("FILE"),
		Example: "  holdfast snapshot inspect backup.snap",
		RunE: a.Do(func(_ context.Context, args []string) error {
			f, err := openSnapshot(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			info, err := raftstore.InspectSnapshot(f)
			if err != nil {
				return badSnapshot(args[0], err)
			}
			return a.printSnapshot(args[0], info)
		}),
	}
}

func openSnapshot(file string) (*os.File, error) {
	file = strings.TrimPrefix(file, "file://") // as `snapshot list` shows it
	info, err := os.Stat(file)
	if err == nil && info.IsDir() {
		if f, err := os.Open(filepath.Join(file, "cluster.snap")); err == nil { // the directory of a scheduled backup
			return f, nil
		}
	}
	switch {
	case err != nil && strings.Contains(file, "://"):
		return nil, exit.Errorf(exit.Usage, "%s is not on this machine; download it from its storage first", file)
	case errors.Is(err, os.ErrNotExist):
		return nil, exit.Errorf(exit.NotFound, "no file %s", file)
	case err == nil && info.IsDir():
		return nil, exit.Errorf(exit.Failure, "%s is a directory; give the file that `holdfast snapshot save` wrote", file)
	}
	return os.Open(file)
}

// plain removes package prefixes from an error message.
func plain(err error) string { return strings.ReplaceAll(err.Error(), "raftstore: ", "") }

func badSnapshot(file string, err error) error {
	if errors.Is(err, raftstore.ErrBadSnapshot) {
		return exit.Errorf(exit.Failure, "%s cannot be used: %s; use another backup", file, plain(err))
	}
	return fmt.Errorf("%s: %w", file, err)
}

type snapshotView struct {
	File      string            `json:"file"`
	ClusterID string            `json:"cluster_id"`
	Index     uint64            `json:"index"`
	Term      uint64            `json:"term"`
	Checksum  string            `json:"checksum"`
	Bytes     map[string]uint64 `json:"bytes"`
	Jobs      []snapshotJobView `json:"jobs"`
}

type snapshotJobView struct {
	view.Job
	KeyedBytes  uint64            `json:"keyed_bytes"`
	Checkpoints []view.Checkpoint `json:"checkpoints"`
	// Sinks lists the exactly-once sinks.
	Sinks []view.Sink `json:"sinks,omitempty"`
}

func (a *Commands) printSnapshot(file string, info raftstore.SnapshotInfo) error {
	v := snapshotView{
		File: file, ClusterID: info.ClusterID, Index: info.Index, Term: info.Term,
		Checksum: fmt.Sprintf("%08x", info.Sum), Bytes: info.Bytes, Jobs: []snapshotJobView{},
	}
	t := render.Table{Header: []string{"JOB", "STATUS", "CHECKPOINT", "CHECKPOINTS KEPT", "KEYED STATE", "UNPUBLISHED UNITS", "JOB ID"}}
	for _, j := range info.Jobs {
		jv := snapshotJobView{Job: view.JobOf(j.Summary), KeyedBytes: j.KeyedBytes, Checkpoints: []view.Checkpoint{}, Sinks: view.SinksOf(j.Sinks)}
		kept := 0
		for _, k := range j.Checkpoints {
			jv.Checkpoints = append(jv.Checkpoints, view.CheckpointOf(k))
			if k.GetRetained() {
				kept++
			}
		}
		v.Jobs = append(v.Jobs, jv)
		t.Add(jv.Name, jv.Status, jv.LatestCompletedCheckpoint, kept, humanize.IBytes(j.KeyedBytes), view.UnpublishedUnits(jv.Sinks), jv.JobID)
	}
	return a.Print(v, func(w io.Writer) error {
		fmt.Fprintf(w, "snapshot %s of cluster %s at index %d, term %d; checksum %s matches\n", v.File, v.ClusterID, v.Index, v.Term, v.Checksum)
		var sizes []string
		for _, kind := range slices.Sorted(maps.Keys(v.Bytes)) {
			sizes = append(sizes, fmt.Sprintf("%s %s", kind, humanize.IBytes(v.Bytes[kind])))
		}
		fmt.Fprintf(w, "bytes by kind: %s\n\n", strings.Join(sizes, ", "))
		return a.Table(w, t)
	})
}

func (a *Commands) snapshotRestoreCommand() *cobra.Command {
	var dataDir, dir, tlsDir string
	var count int
	cmd := &cobra.Command{
		Use: "restore FILE", Short: "Create the data directory of a new cluster from a snapshot", Args: core.Exactly("FILE"),
		Long: `The directory must be new or empty. Then start holdfastd on it as on any new data directory,
alone or with --initial-cluster. For a cluster of several nodes, run this command on each node
with the same file. With --dir, the command creates a local cluster of --nodes nodes for
"holdfast cluster start".

The result is a NEW cluster with its own id: nodes of the old cluster cannot connect to it,
and all attempts of the old cluster have ended. A job with checkpoints resumes from the newest
completed checkpoint in the file, provided that the checkpoint's files still exist. A job
without checkpoints on the memory backend resumes from its state in the file, and its
Kafka sources continue at the end. All other jobs are SUSPENDED with STATE_LOST.

Make sure that no node of the old cluster runs any more: operators that still reach one
would continue there. Kafka may contain more output of exactly-once sinks than the file
knows of: docs/reference/storage.md says what to do before the new cluster starts.`,
		Example: "  holdfast snapshot restore backup.snap --data-dir /var/lib/holdfast\n  holdfast snapshot restore backup.snap --dir ./hf2 --nodes 3",
	}
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "data directory to make; it must be new or empty")
	cmd.Flags().StringVar(&dir, "dir", "", "directory of a local cluster to make")
	cmd.Flags().IntVar(&count, "nodes", 3, "number of nodes, with --dir")
	tlsDirFlag(cmd, &tlsDir)
	cmd.RunE = a.Do(func(_ context.Context, args []string) error {
		if (dataDir == "") == (dir == "") {
			return exit.Errorf(exit.Usage, "give --data-dir or --dir to say where the new cluster is created")
		}
		if dir == "" {
			return a.restoreInto(args[0], []string{dataDir}, "start holdfastd with --data-dir "+dataDir+"; with --initial-cluster once every member has such a directory")
		}
		c, err := nodes.Create(dir, count, 0, tlsDir)
		if err != nil {
			return err
		}
		var dirs []string
		for _, n := range c.Nodes() {
			dirs = append(dirs, n.DataDir())
		}
		return a.restoreInto(args[0], dirs, "holdfast cluster start --dir "+dir)
	})
	return cmd
}

func (a *Commands) restoreInto(file string, dirs []string, next string) error {
	var info raftstore.SnapshotInfo
	for _, dir := range dirs {
		f, err := openSnapshot(file)
		if err != nil {
			return err
		}
		info, err = raftstore.Refound(f, dir)
		_ = f.Close() // it was only read
		switch {
		case errors.Is(err, raftstore.ErrDirNotEmpty):
			return exit.Errorf(exit.Refused, "%s", plain(err))
		case err != nil:
			return badSnapshot(file, err)
		}
	}
	v := map[string]any{"file": file, "cluster_id": info.ClusterID, "index": info.Index, "data_dirs": dirs, "next": next}
	return a.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "made %s with the state of cluster %s at index %d: %d jobs\nnext: %s\n",
			strings.Join(dirs, ", "), info.ClusterID, info.Index, len(info.Jobs), next)
		return err
	})
}
