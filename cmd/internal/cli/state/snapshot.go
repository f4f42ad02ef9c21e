package state

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/cmd/internal/snapshots"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// openSnapshotState opens the state of the checkpoint or savepoint that the flags name, and sets d to the state's decoder. If the
// user gave no keys, openSnapshotState reads all keys.
func (f *stateFlags) openSnapshotState(ctx context.Context, c *connect.Cluster, d *values.Decoder, typed []string, keysOnly bool) (r *snapshots.Reader, keys [][]byte, _ error) {
	description, err := snapshots.Describe(ctx, c, f.Path())
	if err != nil {
		return nil, nil, err
	}
	if *d, err = f.selectState("the "+f.Kind()+" "+f.Path(), snapshotDecoders(description)); err != nil {
		return nil, nil, err
	}
	if keys, err = encodeKeys(d, typed); err != nil {
		return nil, nil, err
	}
	r, err = snapshots.Open(ctx, c, &holdfastv1.ReadSnapshotRequest{Path: f.Path(), OperatorUid: d.Operator.Uid, StateName: d.Value.Name, Keys: keys, KeysOnly: keysOnly})
	return r, keys, err
}

// getFromSnapshot prints keys of a checkpoint or savepoint.
func (a *Commands) getFromSnapshot(ctx context.Context, f stateFlags, texts []string) error {
	if err := f.check(); err != nil {
		return err
	}
	answer, d := &holdfastv1.GetResponse{}, &values.Decoder{}
	err := a.WithCluster("reading the "+f.Kind(), func(c *connect.Cluster) error {
		r, keys, err := f.openSnapshotState(ctx, c, d, texts, false)
		if err != nil {
			return err
		}
		defer r.Close()
		found := map[string][]*holdfastv1.StateEntry{}
		for e := r.Next(); e != nil; e = r.Next() {
			found[string(e.GetKey())] = append(found[string(e.GetKey())], e)
		}
		answer.Type, answer.StateDescriptor = r.Descriptor().GetType(), r.Descriptor()
		for _, k := range keys {
			if len(found[string(k)]) == 0 {
				answer.Entries = append(answer.Entries, &holdfastv1.StateEntry{Key: k})
			}
			answer.Entries = append(answer.Entries, found[string(k)]...)
		}
		return r.Err()
	})
	if err != nil {
		return err
	}
	return a.printGot(d, answer)
}

// listSnapshot prints the first entries of a checkpoint or savepoint.
func (a *Commands) listSnapshot(ctx context.Context, f stateFlags, limit int, keysOnly bool) error {
	answer, d, more := &holdfastv1.ScanResponse{}, &values.Decoder{}, false
	err := a.WithCluster("reading the "+f.Kind(), func(c *connect.Cluster) error {
		r, _, err := f.openSnapshotState(ctx, c, d, nil, keysOnly)
		if err != nil {
			return err
		}
		defer r.Close()
		answer.Type, answer.StateDescriptor = r.Descriptor().GetType(), r.Descriptor()
		for e := r.Next(); e != nil; e = r.Next() {
			if more = len(answer.Entries) == limit; more {
				return nil
			}
			answer.Entries = append(answer.Entries, e)
		}
		return r.Err()
	})
	if err != nil {
		return err
	}
	if err := a.printScan(d, keysOnly, answer); err != nil {
		return err
	}
	if more {
		a.Note("there are more entries; `holdfast state scan` prints all of them")
	}
	return nil
}

func (a *Commands) stateScanCommand() *cobra.Command {
	var f stateFlags
	var keysOnly bool
	cmd := &cobra.Command{
		Use: "scan JOB", Short: "Print all keys and values of one state", Args: f.Args(),
		Long: "State of any size can be printed, a line for each key; -o json prints one object on each\nline. While a job runs, a key that exists throughout is printed once.",
		Example: "  holdfast state scan CheckpointExample\n" +
			"  holdfast state scan --savepoint s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab -o json",
	}
	f.register(cmd)
	f.complete(a, cmd)
	cmd.Flags().BoolVar(&keysOnly, "keys-only", false, "leave the values out")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if err := f.check(); err != nil {
			return err
		}
		return a.WithClusterProgress("reading the state", func(c *connect.Cluster, p *render.Progress) error {
			s := scanner{app: a, flags: f, keysOnly: keysOnly, progress: p}
			defer func() { a.noteProblems(s.undecoded) }()
			if f.Path() != "" {
				return s.snapshot(ctx, c)
			}
			return s.job(ctx, c, args[0])
		})
	})
	return cmd
}

// scanner prints state entries as they arrive.
type scanner struct {
	app       *Commands
	flags     stateFlags
	keysOnly  bool
	progress  *render.Progress
	printed   uint64
	undecoded problems
}

func (s *scanner) snapshot(ctx context.Context, c *connect.Cluster) error {
	var d values.Decoder
	r, _, err := s.flags.openSnapshotState(ctx, c, &d, nil, s.keysOnly)
	if err != nil {
		return err
	}
	defer r.Close()
	for e := r.Next(); e != nil; e = r.Next() {
		if err := s.print(d.Entry(e, s.keysOnly)); err != nil {
			return err
		}
	}
	return r.Err()
}

func (s *scanner) job(ctx context.Context, c *connect.Cluster, job string) error {
	selector, d, err := s.flags.jobState(ctx, c, job)
	if err != nil {
		return err
	}
	request := &holdfastv1.ScanRequest{State: selector, PageSize: 10000, KeysOnly: s.keysOnly}
	for {
		answer, err := scanPage(ctx, c, request)
		if err != nil {
			return err
		}
		for _, e := range decodePage(d, answer, s.keysOnly) {
			if err := s.print(e); err != nil {
				return err
			}
		}
		request.PageToken = answer.GetNextPageToken()
		if len(request.PageToken) == 0 {
			return nil
		}
	}
}

func (s *scanner) print(e values.Entry) error {
	s.printed++
	if s.printed%4096 == 0 {
		s.progress.Set(fmt.Sprintf("reading the state: %d keys so far", s.printed))
	}
	if s.app.Format == render.FormatJSON {
		return render.JSONLine(s.app.Stdout, e)
	}
	s.undecoded.add(e)
	text := keyText(e)
	switch {
	case e.Timer != nil:
		text = strings.TrimSuffix(e.At()+"\t"+text+"\t"+values.Text(e.Name), "\t")
	case !s.keysOnly:
		text += "\t" + valueText(e)
	}
	_, err := fmt.Fprintln(s.app.Stdout, text)
	return err
}

// stateView describes one state of a job, checkpoint or savepoint. Figures that only the state's backend could compute are absent.
type stateView struct {
	UID  string `json:"uid"`
	Name string `json:"name"`
	Kind string `json:"kind"`
	// Mode is set for an operator state.
	Mode    string  `json:"mode,omitempty"`
	Type    string  `json:"type"`
	MapKey  string  `json:"map_key_type,omitempty"`
	TTLMs   uint64  `json:"ttl_ms,omitempty"`
	Entries *uint64 `json:"entries,omitempty"`
	Bytes   *uint64 `json:"bytes,omitempty"`

	text string
}

func viewState(uid string, d *holdfastv1.StateDescriptor, entries, bytes *uint64) stateView {
	return stateView{
		UID: uid, Name: d.GetName(), Kind: kindName(d.GetKind()), Type: d.GetType(), MapKey: d.GetMapKeyType(),
		TTLMs: d.GetTtl().GetTtlMs(), Entries: entries, Bytes: bytes, text: descriptorText(d),
	}
}

func kindName(k holdfastv1.StateKind) string {
	return strings.ToLower(strings.TrimPrefix(k.String(), "STATE_KIND_"))
}

func (a *Commands) stateStatesCommand() *cobra.Command {
	var f stateFlags
	cmd := &cobra.Command{
		Use: "states JOB", Short: "List the named states of a job, a checkpoint or a savepoint", Args: f.Args(),
		Example: "  holdfast state states CheckpointExample\n  holdfast state states --savepoint s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab",
	}
	f.RegisterPaths(cmd)
	cmd.ValidArgsFunction = a.CompleteJobs(core.AnyJob, nil)
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		var list []stateView
		err := a.WithCluster("asking for the states", func(c *connect.Cluster) (err error) {
			if f.Path() != "" {
				list, err = snapshotStates(ctx, c, f.Path())
			} else {
				list, err = jobStates(ctx, c, args[0])
			}
			return err
		})
		if err != nil {
			return err
		}
		return a.printStates(list)
	})
	return cmd
}

func snapshotStates(ctx context.Context, c *connect.Cluster, path string) ([]stateView, error) {
	list := []stateView{}
	s, err := snapshots.Describe(ctx, c, path)
	for _, o := range s.GetOperators() {
		for _, st := range o.GetStates() {
			list = append(list, viewState(o.GetOperator().GetUid(), st.GetState(), st.Entries, st.Bytes))
		}
		for _, st := range o.GetOperatorStates() {
			list = append(list, viewOperatorState(o.GetOperator().GetUid(), st.GetState(), st.Entries, st.Bytes))
		}
	}
	return list, err
}

// jobStates sums the sizes of each state over the job's subtasks.
func jobStates(ctx context.Context, c *connect.Cluster, job string) ([]stateView, error) {
	list := []stateView{}
	d, err := jobs.Describe(ctx, c, job)
	for _, o := range d.GetSpec().GetOperators() {
		for _, st := range o.GetStates() {
			list = append(list, viewState(o.GetUid(), st, nil, nil))
		}
		for _, st := range o.GetOperatorStates() {
			list = append(list, viewOperatorState(o.GetUid(), st, nil, nil))
		}
	}
	return list, err
}

func (a *Commands) printStates(list []stateView) error {
	t := render.Table{Header: []string{"OPERATOR", "STATE", "DECLARED AS", "ENTRIES", "SIZE"}}
	for _, s := range list {
		entries, size := "-", "-"
		if s.Entries != nil {
			entries = fmt.Sprint(*s.Entries)
		}
		if s.Bytes != nil {
			size = humanize.IBytes(*s.Bytes)
		}
		t.Add(s.UID, s.Name, s.text, entries, size)
	}
	return a.Print(map[string]any{"states": list}, func(w io.Writer) error { return a.Table(w, t) })
}
