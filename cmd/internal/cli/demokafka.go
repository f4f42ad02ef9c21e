package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/demo"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (a *app) demoKafkaCommand() *cobra.Command {
	return &cobra.Command{
		Use: "kafka ADDRESS TOPIC...", Short: "Run a simulated Kafka broker for your first jobs", Args: core.AtLeast("ADDRESS", "TOPIC"),
		Long: `Serves the topics at a loopback address until the command is interrupted. Each
topic has one partition. The records are kept in memory, and are lost when the
command ends.`,
		Example: "  holdfast demo kafka localhost:9192 words counts",
		RunE: a.Do(func(ctx context.Context, args []string) error {
			return demo.ServeBroker(ctx, args[0], args[1:], func(address string) { a.Note("a simulated Kafka broker listens on %s", address) })
		}),
	}
}

func (a *app) demoWriteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "write ADDRESS TOPIC VALUE...", Short: "Write a record for each value to a Kafka topic", Args: core.AtLeast("ADDRESS", "TOPIC", "VALUE"),
		Long:    "The topic must exist, and the broker at ADDRESS must need neither TLS nor a login.",
		Example: "  holdfast demo write localhost:9192 words kelp reef kelp",
		RunE: a.Do(func(ctx context.Context, args []string) error {
			return a.demoTopic(args).Write(ctx, args[2:])
		}),
	}
}

func (a *app) demoReadCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "read ADDRESS TOPIC", Short: "Print the first records of a Kafka topic", Args: core.Exactly("ADDRESS", "TOPIC"),
		Long: `Prints the value of each committed record as text. The command waits for --count
records, and fails if they do not arrive within --timeout. The broker at ADDRESS
must need neither TLS nor a login.`,
		Example: "  holdfast demo read localhost:9192 counts -n 3",
	}
	count := cmd.Flags().IntP("count", "n", 1, "`number` of records to print")
	cmd.RunE = a.Do(func(ctx context.Context, args []string) error {
		if *count < 1 {
			return exit.Errorf(exit.Usage, "--count must be at least 1, got %d", *count)
		}
		return a.demoTopic(args).Read(ctx, *count, render.ForData(a.Stdout))
	})
	return cmd
}

func (a *app) demoTopic(args []string) demo.Topic {
	return demo.Topic{Broker: args[0], Name: args[1], Patience: a.Patience}
}
