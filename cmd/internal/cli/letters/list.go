package letters

import (
	"cmp"
	"context"
	"fmt"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/deadletters"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// cellLength is the maximum number of characters shown for a key, a value or an error in the table.
const cellLength = 60

// letterView is a line of -o json. A key or value that is not UTF-8 is in base64, and a null one is absent.
type letterView struct {
	Letter      deadletters.Place  `json:"letter"`
	Origin      *deadletters.Place `json:"origin,omitempty"`
	Status      deadletters.Status `json:"status"`
	Reason      string             `json:"reason,omitempty"`
	Unit        string             `json:"unit"`
	Operator    string             `json:"operator"`
	Exception   string             `json:"exception"`
	Message     string             `json:"message"`
	Stacktrace  string             `json:"stacktrace,omitempty"`
	TimestampMs int64              `json:"timestamp_ms"`
	Key         *string            `json:"key,omitempty"`
	KeyBase64   []byte             `json:"key_base64,omitempty"`
	Value       *string            `json:"value,omitempty"`
	ValueBase64 []byte             `json:"value_base64,omitempty"`
}

func viewOf(l deadletters.Letter) letterView {
	v := letterView{
		Letter: deadletters.Place{Topic: l.Topic, Partition: l.Partition, Offset: l.Offset}, Origin: l.Origin(), Status: l.Status, Reason: l.Reason,
		Unit: l.Unit(), Operator: l.Header("operator"), Exception: l.Header("exception"), Message: l.Header("message"), Stacktrace: l.Header("stacktrace"),
		TimestampMs: l.Timestamp.UnixMilli(),
	}
	v.Key, v.KeyBase64 = textOrBytes(l.Key)
	v.Value, v.ValueBase64 = textOrBytes(l.Value)
	return v
}

func textOrBytes(b []byte) (*string, []byte) {
	if b == nil || !utf8.Valid(b) {
		return nil, b
	}
	return new(string(b)), nil
}

func (a *Commands) listCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list JOB", Short: "List the dead letters of a job",
		Long: `Reads the job's dead-letter topics from Kafka. The status of a letter says what a replay
would do with it. -o json prints all letters in full, one on each line.`,
		Example: "  holdfast dead-letters list shop\n  holdfast dead-letters list shop --operator parse -o json",
	}
	all := cmd.Flags().BoolP("all", "a", false, "also list the letters that are replayed or obsolete")
	limit := cmd.Flags().Uint32("limit", 50, "the most rows of the table; all letters are counted")
	return a.withLetters(cmd, &deadletters.Options{}, func(ctx context.Context, job *deadletters.Job) error {
		t := render.Table{Header: []string{"RECORD", "STATUS", "OPERATOR", "ERROR", "KEY", "VALUE"}, Spare: []string{"KEY"}}
		counts, omitted := newTally(), 0
		err := job.Each(ctx, func(l deadletters.Letter) error {
			counts.add(l)
			switch {
			case (l.Status == deadletters.Replayed || l.Status == deadletters.Obsolete) && !*all:
			case a.Format == render.FormatJSON:
				return render.JSONLine(a.Stdout, viewOf(l))
			case len(t.Rows) < int(*limit):
				t.Rows = append(t.Rows, rowOf(l))
			default:
				omitted++
			}
			return nil
		})
		if err != nil || a.Format == render.FormatJSON {
			return err
		}
		if err := a.Table(a.Stdout, t); err != nil {
			return err
		}
		if omitted > 0 {
			a.Note("%d more are not shown; see --limit", omitted)
		}
		fmt.Fprintln(a.Stdout)
		return counts.write(a.Stdout, "ready")
	})
}

func rowOf(l deadletters.Letter) []string {
	row := []string{l.Unit(), string(l.Status), l.Header("operator"), cmp.Or(l.Header("message"), l.Header("exception")), string(l.Key), string(l.Value)}
	if origin := l.Origin(); origin != nil && l.Unit() == "record" {
		row[0] = origin.String()
	}
	for i, text := range row {
		row[i] = cmp.Or(values.Text(text), "-")
		if i > 0 && utf8.RuneCountInString(row[i]) > cellLength {
			row[i] = fmt.Sprintf("%.*s...", cellLength-3, row[i])
		}
	}
	return row
}
