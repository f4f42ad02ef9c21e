// Command go is what users wrote with the Go client of a release. It compiles with each later client, and runs on
// each later cluster; the tests of compat do both. Nothing here is to be changed for a new client.
//
//	go kinds       every kind of state, over generated numbers
//	go settings    everything that an environment can be told
//	go connectors  Kafka, files, and a source and a sink of the program's own
//	go pending     windows of every kind, joins and timers
//	go revisions   provisional results, final results, distinct and top
//	go tables      copies of tables of PostgreSQL
//	go plain       a job without checkpoints, a table join, and results in implicit holds
//	go manyfiles   a chain with more than 64 state files
package main

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"os"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

func main() {
	programs := map[string]func(context.Context, []string) error{
		"kinds": runKinds, "settings": runSettings, "connectors": runConnectors, "pending": runPending,
		"revisions": runRevisions, "tables": runTables, "plain": runPlain, "manyfiles": runManyFiles,
	}
	if len(os.Args) < 2 || programs[os.Args[1]] == nil {
		slog.Error("usage: go kinds|settings|connectors|pending|revisions|tables|plain|manyfiles [flags]")
		os.Exit(2)
	}
	err := programs[os.Args[1]](context.Background(), os.Args[2:])
	var status *holdfast.StatusError
	var job *holdfast.JobError
	switch {
	case errors.Is(err, flag.ErrHelp), err == nil:
	case errors.As(err, &status):
		slog.Error("refused", "reason", status.Reason, "message", status.Message, "metadata", status.Metadata)
	case errors.As(err, &job):
		slog.Error("the job ended", "status", job.Status, "reason", job.Reason.GetMessage())
	default:
		slog.Error("the program ended", "error", err)
	}
	os.Exit(holdfast.ExitCode(err))
}
