package main

import (
	"encoding/json"
	"log"
	"os"
	"strings"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

type account struct {
	ID    int64   `json:"id"`
	N     int32   `json:"n"`
	Notes *string `json:"notes"`
}

type (
	typedChange   = holdfast.Change[account]
	untypedChange = holdfast.Change[map[string]json.RawMessage]
)

// logEntry is a change without its large value.
type logEntry struct {
	Op  holdfast.ChangeOp `json:"op"`
	Key json.RawMessage   `json:"key"`
	N   json.RawMessage   `json:"n"`
}

func asLogEntry(c untypedChange) (logEntry, error) {
	e := logEntry{Op: c.Op, Key: c.Key}
	if c.After != nil {
		e.N = (*c.After)["n"]
	}
	return e, nil
}

// follow is the job of follow_test.go. It follows the table accounts in the way that `shape` names.
func follow(shape string) {
	env, url := holdfast.GetExecutionEnvironment(), os.Getenv("DATABASE")
	source := postgres.NewSource(url, "accounts").WithPassword("${env:HOLDFAST_SECRET_PG}").With("catalog.interval", "200 ms")
	if rows := os.Getenv("CHUNK_ROWS"); rows != "" {
		source = source.With("chunk.max-rows", rows)
	}
	to := func(table string) *postgres.Sink {
		return postgres.NewSink(url, table).WithPassword("${env:HOLDFAST_SECRET_PG}")
	}
	if shape == "application" {
		followApplication(env, url)
		env.Main("follow")
		return
	}
	if shape == "join" {
		joinLines(env, url, to("wide").WithKey("id"))
		env.Main("follow")
		return
	}
	changes := holdfast.FromSource(env, "untyped", source, holdfast.FromRow[untypedChange])
	byOp := func(c untypedChange) string { return string(c.Op) }
	switch shape {
	case "window":
		seconds := holdfast.Window(holdfast.KeyBy(changes, byOp), holdfast.TumblingProcessingTimeWindows(time.Second))
		holdfast.AggregateWindow(seconds, "count", holdfast.Count[untypedChange]()).Print()
	case "rebalance":
		holdfast.SinkTo(holdfast.Rebalance(changes), "to-untyped", to("untyped").WithKey("id").WithChangelog(), holdfast.ToRow[untypedChange])
	case "both":
		typed := holdfast.FromSource(env, "typed", source, holdfast.FromRow[typedChange])
		holdfast.SinkTo(typed, "to-typed", to("typed").WithKey("id").WithChangelog(), holdfast.ToRow[typedChange])
		holdfast.SinkTo(changes, "to-untyped", to("untyped").WithKey("id").WithChangelog(), holdfast.ToRow[untypedChange])
		low := holdfast.Filter(typed, "low", holdfast.FilterOf(func(c typedChange) (bool, error) { return c.After.N == 0, nil }))
		byID := holdfast.KeyBy(low, func(c typedChange) string { return string(c.Key) })
		moved := holdfast.Map(byID, "moved", holdfast.MapOf(func(c typedChange) (typedChange, error) { return c, nil }))
		holdfast.SinkTo(moved, "to-low", to("low").WithKey("id").WithChangelog(), holdfast.ToRow[typedChange])
		events := holdfast.AsEvents(typed, "events")
		updates := holdfast.Filter(events, "updates", holdfast.FilterOf(func(c typedChange) (bool, error) { return c.After != nil && c.After.N > 0, nil }))
		counts := holdfast.Map(updates, "counts", holdfast.MapOf(func(c typedChange) (int64, error) { return int64(c.After.N), nil }))
		holdfast.Reduce(holdfast.KeyBy(counts, func(n int64) int64 { return n }), "total", holdfast.Sum[int64]()).Print()
	case "sum":
		ones := holdfast.Map(changes, "ones", holdfast.MapOf(func(untypedChange) (int64, error) { return 1, nil }))
		holdfast.Reduce(holdfast.KeyBy(ones, func(n int64) int64 { return n }), "total", holdfast.Sum[int64]()).Print()
	case "log":
		holdfast.SinkTo(holdfast.Map(changes, "entries", holdfast.MapOf(asLogEntry)), "to-log", to("log"), holdfast.ToRow[logEntry])
		byKey := holdfast.KeyBy(changes, func(c untypedChange) string { return string(c.Key) })
		same := holdfast.Map(byKey, "spread", holdfast.MapOf(func(c untypedChange) (untypedChange, error) { return c, nil }))
		holdfast.SinkTo(same, "to-untyped", to("untyped").WithKey("id").WithChangelog(), holdfast.ToRow[untypedChange])
	default:
		holdfast.SinkTo(changes, "to-untyped", to("untyped").WithKey("id").WithChangelog(), holdfast.ToRow[untypedChange])
	}
	env.Main("follow")
}

// accountLine is a row of the table lines, or that row with the n of its account.
type accountLine struct {
	ID      int64 `json:"id"`
	Account int64 `json:"account"`
	N       int32 `json:"n"`
}

// joinLines adds the n of its account to each inserted line.
func joinLines(env *holdfast.StreamExecutionEnvironment, url string, to *postgres.Sink) {
	from := func(table string) *postgres.Source {
		return postgres.NewSource(url, table).WithPassword("${env:HOLDFAST_SECRET_PG}")
	}
	changes := holdfast.FromSource(env, "untyped", from("accounts"), holdfast.FromRow[typedChange])
	accounts := holdfast.ChangesAsTable(changes, "accounts", func(a account) int64 { return a.ID })
	lines := holdfast.FromSource(env, "lines", from("lines").WithInserts(), holdfast.FromRow[accountLine])
	join := holdfast.InnerJoin(func(l accountLine, a account) (accountLine, error) { return accountLine{l.ID, l.Account, a.N}, nil })
	wide := holdfast.TableJoin(holdfast.KeyBy(lines, func(l accountLine) int64 { return l.Account }), accounts, "join", join)
	holdfast.SinkTo(wide, "to-wide", to, holdfast.ToRow[accountLine])
}

// counter is a row of the tables of application_test.go.
type counter struct {
	Table string `json:"_table"`
	ID    int64  `json:"id"`
	N     int64  `json:"n"`
}

// followApplication copies the tables in the variable TABLES into the table COPY. A negative n stalls the job until its program ends.
func followApplication(env *holdfast.StreamExecutionEnvironment, url string) {
	const secret = "${env:HOLDFAST_SECRET_PG}"
	tables := strings.Fields(os.Getenv("TABLES"))
	source := postgres.NewSource(url, tables[0], tables[1:]...).WithPassword(secret).With("catalog.interval", "200 ms")
	source = source.With("on-truncate", "ignore") // VACUUM FULL of a partition looks like a truncation
	changes := holdfast.FromSource(env, "tables", source, holdfast.FromRow[holdfast.Change[counter]])
	passed := holdfast.Map(changes, "stall", holdfast.MapOf(func(c holdfast.Change[counter]) (holdfast.Change[counter], error) {
		if c.After != nil && c.After.N < 0 {
			log.Print("the function has stalled")
			select {}
		}
		return c, nil
	}))
	to := postgres.NewSink(url, os.Getenv("COPY")).WithPassword(secret).WithKey("_table", "id").WithChangelog()
	holdfast.SinkTo(passed, "copy", to, holdfast.ToRow[holdfast.Change[counter]])
}
