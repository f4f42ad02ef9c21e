package main

import (
	"context"
	"errors"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

// account is a row of the tables that runTables reads. Each update adds 1 to its version.
type account struct {
	ID      int64 `json:"id"`
	Version int64 `json:"version"`
}

// runTables follows the tables "small" and "large". In a schema, it keeps a copy of each, and a history with every version of
// each row. The programs of the same name in the other languages write the same rows.
func runTables(ctx context.Context, args []string) error {
	if len(args) != 2 {
		return errors.New("usage: go tables DATABASE SCHEMA")
	}
	env := holdfast.GetExecutionEnvironment()
	table := func(name string) *postgres.Sink {
		return postgres.NewSink(args[0], args[1]+"."+name).WithPassword(password)
	}
	for _, name := range []string{"small", "large"} {
		source := postgres.NewSource(args[0], name).WithPassword(password).With("chunk.max-rows", "20")
		changes := holdfast.FromSource(env, name, source, holdfast.FromRow[holdfast.Change[account]])
		holdfast.SinkTo(changes, name+"-copy", table(name+"_copy").WithKey("id").WithChangelog(), holdfast.ToRow[holdfast.Change[account]])
		versions := holdfast.FlatMap(changes, name+"-versions", holdfast.FlatMapOf(func(c holdfast.Change[account], out holdfast.Collector[account]) error {
			if c.After != nil {
				out.Collect(*c.After)
			}
			return nil
		}))
		holdfast.SinkTo(versions, name+"-history", table(name+"_history"), holdfast.ToRow[account])
	}
	return env.Execute(ctx, "tables")
}
