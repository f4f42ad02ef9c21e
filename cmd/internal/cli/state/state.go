package state

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// stateFlags say which state is meant and how its keys are written.
type stateFlags struct {
	uid, state, keyType string
	core.DirectoryFlags // here a checkpoint may also be given by its id
}

// registerState registers those that name a state.
func (f *stateFlags) registerState(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.uid, "uid", "", "uid of the operator; needed if the job has several states")
	cmd.Flags().StringVar(&f.state, "state", "", "name of the state; needed if the job has several states")
	cmd.Flags().StringVar(&f.keyType, "key-type", values.String, "type of the keys: string, int64, float64, bool, json, or bytes as hexadecimal digits")
	core.CompleteFlag(cmd, "key-type", core.FixedWords(values.String, "int64", "float64", "bool", "json", "bytes"))
}

func (f *stateFlags) register(cmd *cobra.Command) {
	f.registerState(cmd)
	cmd.Flags().StringVar(&f.Checkpoint, "checkpoint", "0", "read a completed checkpoint: its id, or its directory in place of JOB; 0 reads the live state as of its last flush")
	cmd.Flags().StringVar(&f.Savepoint, "savepoint", "", "read a savepoint: its directory, in place of JOB")
	core.CompleteFlag(cmd, "savepoint", core.FixedWords())
}

// complete lets the flags be completed from the job on the line.
func (f *stateFlags) complete(a *Commands, cmd *cobra.Command) {
	cmd.ValidArgsFunction = a.CompleteJobs(core.NotEnded, nil)
	core.CompleteFlag(cmd, "uid", a.completeStates(stateUID))
	core.CompleteFlag(cmd, "state", a.completeStates(stateName))
	core.CompleteFlag(cmd, "checkpoint", a.CompleteCheckpoints(true))
}

func (f *stateFlags) check() error {
	if !values.Known(f.keyType) {
		return exit.Errorf(exit.Usage, "--key-type must be string, int64, float64, bool, json or bytes, got %q", f.keyType)
	}
	if _, err := f.checkpointID(); err != nil {
		return err
	}
	return nil
}

// checkpointID is that of --checkpoint, 0 where it is a directory.
func (f *stateFlags) checkpointID() (uint64, error) {
	if f.Checkpoint == "" || f.Path() != "" {
		return 0, nil
	}
	id, err := strconv.ParseUint(f.Checkpoint, 10, 64)
	if err != nil {
		return 0, exit.Errorf(exit.Usage, "--checkpoint must be a whole number from 0 or a directory, got %q", f.Checkpoint)
	}
	return id, nil
}

// selector fills in the uid and the name of the state from the job, where they
// were left out and only one state fits.
func (f *stateFlags) selector(ctx context.Context, c *connect.Cluster, job string) (*holdfastv1.StateSelector, error) {
	id, err := f.checkpointID()
	if err != nil {
		return nil, err
	}
	s := &holdfastv1.StateSelector{Job: job, OperatorUid: f.uid, StateName: f.state, CheckpointId: id}
	if f.uid != "" && f.state != "" {
		return s, nil
	}
	description, err := jobs.Describe(ctx, c, job)
	if err != nil {
		return nil, err
	}
	spec := description.GetSpec()
	s.OperatorUid, s.StateName, err = onlyState(fmt.Sprintf("the job %q", spec.GetName()), spec.GetOperators(), f.uid, f.state)
	return s, err
}

func onlyState(where string, operators []*holdfastv1.Operator, uid, state string) (string, string, error) {
	var fit, timers [][2]string
	var all []string
	for _, o := range operators {
		for _, d := range everyState(o) {
			all = append(all, fmt.Sprintf("--uid %s --state %s", o.GetUid(), shellWord(d.GetName())))
			switch at := [2]string{o.GetUid(), d.GetName()}; {
			case uid != "" && uid != o.GetUid() || state != "" && state != d.GetName():
			case d.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS && state == "":
				timers = append(timers, at)
			default:
				fit = append(fit, at)
			}
		}
	}
	if len(fit) == 0 {
		fit = timers // of several states they are the one that is meant only if they are named
	}
	switch {
	case len(fit) == 1:
		return fit[0][0], fit[0][1], nil
	case len(all) == 0:
		return "", "", exit.Errorf(exit.NotFound, "%s has no state", where)
	case len(fit) == 0:
		return "", "", exit.Errorf(exit.NotFound, "no such state in %s; it has %s", where, strings.Join(all, ", "))
	default:
		return "", "", exit.Errorf(exit.Usage, "%s has several states; choose %s", where, strings.Join(all, ", or "))
	}
}

// State returns `holdfast state`.
func (a *Commands) State() *cobra.Command {
	cmd := a.ParentCommand("state", core.GroupState, "Read the state of a job, a checkpoint or a savepoint",
		"  holdfast state list CheckpointExample\n  holdfast state get CheckpointExample a b c\n  holdfast state scan --savepoint s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab")
	cmd.AddCommand(a.stateGetCommand(), a.stateListCommand(), a.stateQueryCommand(), a.stateScanCommand(), a.stateStatesCommand())
	return cmd
}

func (a *Commands) stateGetCommand() *cobra.Command {
	var f stateFlags
	cmd := &cobra.Command{
		Use: "get JOB KEY...", Short: "Read keys of one state", Args: f.Args("KEY"),
		Long: `Prints a line for each key. The exit code is 3 if a key has no value.

Operator state is read from a checkpoint or savepoint: KEY is a key of the map, or a position
in the list counted from 0, and there is a line for each subtask that has it.`,
		Example: "  holdfast state get CheckpointExample hello\n" +
			"  holdfast state get CheckpointExample --uid stateful-mapper --state CheckpointExample --key-type int64 1\n" +
			"  holdfast state get --savepoint s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab hello",
	}
	f.register(cmd)
	f.complete(a, cmd)
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if f.Path() != "" {
			return a.getFromSnapshot(ctx, f, args)
		}
		if err := f.check(); err != nil {
			return err
		}
		var answer *holdfastv1.GetResponse
		err := a.WithCluster("reading the state", func(c *connect.Cluster) error {
			selector, operator, err := f.jobState(ctx, c, args[0], !cmd.Flags().Changed("key-type"))
			if err != nil {
				return err
			}
			keys, err := f.encode(operator, args[1:])
			if err != nil {
				return err
			}
			return c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
				answer, err = holdfastv1.NewStateServiceClient(conn).Get(ctx, &holdfastv1.GetRequest{State: selector, Keys: keys})
				return err
			})
		})
		if err != nil {
			return err
		}
		return a.printGot(f.keyType, answer)
	})
	return cmd
}

// encode reads keys as --key-type says, or as an operator state declares them.
func (f *stateFlags) encode(operator *holdfastv1.OperatorStateDescriptor, texts []string) ([][]byte, error) {
	var keys [][]byte
	for _, text := range texts {
		key, err := encodeKey(f.keyType, operator, text)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "the key %w", err)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func (a *Commands) printGot(keyType string, answer *holdfastv1.GetResponse) error {
	if declared(answer).value.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS {
		return exit.Errorf(exit.Usage, "timers have no values; `holdfast state scan` prints them with their times and keys")
	}
	entries, err := viewEntries(keyType, declared(answer), answer.GetEntries(), false)
	if err != nil {
		return err
	}
	missing := 0
	for _, e := range entries {
		if !*e.Found {
			missing++
		}
	}
	err = a.Print(map[string]any{"type": answer.GetType(), "entries": entries}, func(w io.Writer) error {
		return a.writeEntries(w, entries, false)
	})
	if err == nil && missing > 0 {
		return exit.Errorf(exit.NotFound, "%d of %d keys have no value; they were encoded as %s, see --key-type", missing, len(entries), keyType)
	}
	return err
}

func (a *Commands) stateListCommand() *cobra.Command {
	var f stateFlags
	var limit uint32
	var token string
	var keysOnly bool
	cmd := &cobra.Command{
		Use: "list JOB", Short: "List keys and values of one state, a page at a time", Args: f.Args(),
		Example: "  holdfast state list CheckpointExample --limit 20\n  holdfast state list CheckpointExample --keys-only -o json",
	}
	f.register(cmd)
	f.complete(a, cmd)
	cmd.Flags().Uint32Var(&limit, "limit", 1000, "entries in a page, 1 to 10000")
	cmd.Flags().StringVar(&token, "page-token", "", "continue after the page that printed this `token`")
	cmd.Flags().BoolVar(&keysOnly, "keys-only", false, "leave the values out")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		page, err := f.page(limit, token, keysOnly)
		if err != nil {
			return err
		}
		if f.Path() != "" {
			return a.listSnapshot(ctx, f, int(limit), keysOnly)
		}
		var answer *holdfastv1.ScanResponse
		err = a.WithCluster("reading the state", func(c *connect.Cluster) error {
			page.State, err = f.selector(ctx, c, args[0])
			if err == nil {
				answer, err = scanPage(ctx, c, page)
			}
			return err
		})
		if err != nil {
			return err
		}
		return a.printScan(f.keyType, keysOnly, answer)
	})
	return cmd
}

func scanPage(ctx context.Context, c *connect.Cluster, page *holdfastv1.ScanRequest) (*holdfastv1.ScanResponse, error) {
	var answer *holdfastv1.ScanResponse
	err := c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
		answer, err = holdfastv1.NewStateServiceClient(conn).Scan(ctx, page)
		return err
	})
	return answer, err
}

func (f *stateFlags) page(limit uint32, token string, keysOnly bool) (*holdfastv1.ScanRequest, error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	if limit < 1 || limit > 10000 {
		return nil, exit.Errorf(exit.Usage, "--limit must be from 1 to 10000, got %d", limit)
	}
	if token != "" && f.Path() != "" {
		return nil, exit.Errorf(exit.Usage, "--page-token is only for jobs; `holdfast state scan` prints the whole state of a checkpoint or savepoint")
	}
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "--page-token %q is not valid; use the token that the previous page printed", token)
	}
	return &holdfastv1.ScanRequest{PageSize: limit, PageToken: raw, KeysOnly: keysOnly}, nil
}

func (a *Commands) printScan(keyType string, keysOnly bool, answer *holdfastv1.ScanResponse) error {
	entries, err := viewEntries(keyType, declared(answer), answer.GetEntries(), keysOnly)
	if err != nil {
		return err
	}
	v := map[string]any{"type": answer.GetType(), "entries": entries}
	next := base64.RawURLEncoding.EncodeToString(answer.GetNextPageToken())
	if next != "" {
		v["next_page_token"] = next
	}
	err = a.Print(v, func(w io.Writer) error { return a.writeEntries(w, entries, keysOnly) })
	if err == nil && next != "" && a.Format == render.FormatTable {
		a.Note("there are more; --page-token %s shows the next page", next)
	}
	return err
}

// entryView is a key and its value. A key that does not fit --key-type is
// given as key_hex instead.
type entryView struct {
	// Subtask is set where it is an operator state, and Place where that is a list.
	Subtask *uint32    `json:"subtask,omitempty"`
	Place   *uint64    `json:"place,omitempty"`
	Key     any        `json:"key,omitempty"`
	KeyHex  values.Hex `json:"key_hex,omitempty"`
	Value   any        `json:"value,omitempty"`
	// Updated is set where the state has a TTL.
	Updated values.Updated `json:"updated,omitempty"`
	Found   *bool          `json:"found,omitempty"`
	*timerView
}

func viewEntries(keyType string, d declaredState, entries []*holdfastv1.StateEntry, keysOnly bool) ([]entryView, error) {
	out := []entryView{}
	for _, e := range entries {
		found := e.GetFound()
		v := entryView{}
		if !keysOnly {
			v.Found = &found
		}
		if v.timerView, e = viewTimer(d.value, e); v.timerView != nil {
			v.setKey(keyType, nil, e)
			out = append(out, v)
			continue
		}
		v.setKey(keyType, d.operator, e)
		if found && !keysOnly {
			var err error
			if v.Value, v.Updated, err = values.DecodeState(d.value, e.GetValue()); err != nil {
				return nil, exit.Errorf(exit.Failure, "the value of key %x: %w", e.GetKey(), err)
			}
		}
		out = append(out, v)
	}
	return out, nil
}

func (e entryView) keyText() string {
	text := ""
	switch {
	case e.Place != nil:
		text = strconv.FormatUint(*e.Place, 10)
	case e.Key == nil:
		text = "hex:" + string(e.KeyHex)
	default:
		text = values.Text(e.Key)
	}
	if e.Subtask != nil {
		text = fmt.Sprintf("%d/%s", *e.Subtask, text)
	}
	return text
}

func (e entryView) valueText() string {
	if !*e.Found {
		return "(absent)"
	}
	return values.Text(e.Value)
}

func (a *Commands) writeEntries(w io.Writer, entries []entryView, keysOnly bool) error {
	t := render.Table{Header: []string{"KEY", "VALUE"}}
	if keysOnly {
		t.Header = t.Header[:1]
	}
	if len(entries) > 0 && entries[0].timerView != nil {
		t.Header = []string{"TIME", "KEY", "NAME"}
	}
	for _, e := range entries {
		switch {
		case e.timerView != nil:
			t.Add(e.columns()...)
		case keysOnly:
			t.Add(e.keyText())
		default:
			t.Add(e.keyText(), e.valueText())
		}
	}
	return a.Table(w, t)
}

// completeStates completes --uid or --state of the job on the line.
func (a *Commands) completeStates(pick func(o *holdfastv1.Operator, d *holdfastv1.StateDescriptor) (word, about string)) core.Completion {
	return func(_ *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if len(args) == 0 {
			return nil, core.NoFiles
		}
		return a.AskCluster(func(ctx context.Context, c *connect.Cluster) (out []string, err error) {
			job, err := jobs.Describe(ctx, c, args[0])
			seen := map[string]bool{}
			for _, o := range job.GetSpec().GetOperators() {
				for _, d := range everyState(o) {
					w, about := pick(o, d)
					if !seen[w] && strings.HasPrefix(w, word) {
						seen[w] = true
						out = append(out, cobra.CompletionWithDesc(w, about))
					}
				}
			}
			return out, err
		})
	}
}

func stateUID(o *holdfastv1.Operator, _ *holdfastv1.StateDescriptor) (string, string) {
	return o.GetUid(), o.GetName()
}

func stateName(o *holdfastv1.Operator, d *holdfastv1.StateDescriptor) (string, string) {
	return d.GetName(), d.GetType() + " of " + o.GetUid()
}
