package letters

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/deadletters"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

func (a *Commands) replayCommand() *cobra.Command {
	var o deadletters.Options
	cmd := &cobra.Command{
		Use: "replay JOB", Short: "Copy the records of dead letters back to their topics",
		Long: `Start the fixed program first. Each record is copied at most once, so the command is safe
to repeat. A job that reads the original record again ignores the copy. Readers other than
Holdfast get both, unless you use --to. A letter is held if its record may count twice or be late.

The exit code is 1 if letters are held; the output says why.`,
		Example: "  holdfast dead-letters replay shop\n  holdfast dead-letters replay shop --operator parse --to orders-retry",
	}
	cmd.Flags().StringVar(&o.To, "to", "", "write to this `topic`, which the job must read, instead of each record's own")
	cmd.Flags().BoolVar(&o.AcceptRepeated, "accept-repeated", false, "also replay records that an earlier operator may have processed already")
	cmd.Flags().BoolVar(&o.AcceptLate, "accept-late", false, "also replay records that a window or a join may drop as late")
	cmd.Flags().BoolVar(&o.IncludeObsolete, "include-obsolete", false, "also replay records that the job has begun to read again since they failed")
	return a.withLetters(cmd, &o, func(ctx context.Context, job *deadletters.Job) error {
		counts := newTally()
		n := counts.statuses
		if err := job.Replay(ctx, counts.add); err != nil {
			return fmt.Errorf("%w; %d replayed so far, and the command is safe to repeat", err, n[deadletters.Ready])
		}
		result := map[string]any{
			"replayed": n[deadletters.Ready], "replayed_earlier": n[deadletters.Replayed], "held": n[deadletters.Held], "unreplayable": n[deadletters.Unreplayable],
			"obsolete": n[deadletters.Obsolete],
		}
		if err := a.Print(result, func(w io.Writer) error { return counts.write(w, "replayed") }); err != nil || n[deadletters.Held] == 0 {
			return err
		}
		return &exit.Error{Code: exit.Failure} // the output already lists the reasons
	})
}
