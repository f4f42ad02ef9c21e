// Command nexmark measures Holdfast and other stream processors on auction events in JSON. README.md describes the method.
// Run it from the top of the repository.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
)

// bench is one run of the driver.
type bench struct {
	workshop
	plan          []group
	limit, budget time.Duration
	// steady is how long a turn is timed at least, and how long a JVM warms up before that.
	steady  time.Duration
	servers string
	// scratch has the data of Kafka and of the turns, and is removed at the end.
	scratch string
	inputs  map[inputKey]*input
	began   time.Time
	turns   []turn
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "nexmark:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	b := &bench{began: time.Now().UTC().Truncate(time.Second)}
	events := flag.Int64("events", 4_000_000, "events in the input, for groups that do not say")
	rounds := flag.Int64("rounds", 3, "rounds, for groups that do not say")
	only := flag.String("only", "", "`build` only builds the systems; run uses them as they were built before")
	out := flag.String("report", "", "`file` for the report in JSON (default DIR/report.json)")
	flag.StringVar(&b.dir, "dir", "build/nexmark", "`directory` for programs, their logs, and turns.jsonl")
	flag.StringVar(&b.servers, "kafka", "", "`address` of a broker to use instead of a new one; the topics nexmark-* stay there for later runs")
	flag.StringVar(&b.release, "release", "2099ae3b", "`commit` of the systems python-released and nodes-released")
	flag.DurationVar(&b.limit, "limit", 10*time.Minute, "time after which a turn fails")
	flag.DurationVar(&b.steady, "steady", 20*time.Second, "time for which a turn is timed after its warm-up; 0 times the second half of a single job")
	flag.DurationVar(&b.budget, "budget", 0, "time after which no further row is started (default: none)")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: nexmark [FLAGS] [SYSTEMS/ROWS[/EVENTS[/ROUNDS]]...]; see integration/nexmark/README.md")
		flag.PrintDefaults()
	}
	flag.Parse()
	if !slices.Contains([]string{"", "build", "run"}, *only) {
		return fmt.Errorf("-only must be build or run, got %q", *only)
	}
	if b.plan, err = parsePlan(flag.Args(), *events, *rounds); err != nil {
		return err
	}
	if b.root, err = output(ctx, ".", nil, "git", "rev-parse", "--show-toplevel"); err != nil {
		return err
	}
	if b.dir, err = filepath.Abs(b.dir); err != nil {
		return err
	}
	r := &report{Machine: machine.Describe(), Release: b.release}
	if r.Commit, err = output(ctx, b.root, nil, "git", "describe", "--always", "--dirty", "--exclude=*"); err != nil {
		return err
	}
	if *only != "run" {
		var all []system
		for _, g := range b.plan {
			all = append(all, g.systems...)
		}
		if err := b.build(ctx, all); err != nil || *only == "build" {
			return err
		}
	}
	err = b.run(ctx)
	if len(b.turns) == 0 {
		return errors.Join(err, errors.New("no turn has run"))
	}
	// An interrupted run still reports the turns that it has finished.
	r.summarize(b.turns)
	r.print(os.Stdout)
	if len(r.Failed) > 0 {
		err = errors.Join(err, fmt.Errorf("%d of %d turns failed", len(r.Failed), len(b.turns)))
	}
	if *out == "" {
		*out = filepath.Join(b.dir, "report.json")
	}
	text, encodeErr := json.MarshalIndent(r, "", " ")
	return errors.Join(err, encodeErr, os.WriteFile(*out, append(text, '\n'), 0o644))
}

// parsePlan reads the groups, and leaves Flink out if its jars are not given.
func parsePlan(args []string, events, rounds int64) (plan []group, err error) {
	if len(args) == 0 {
		args = defaultPlan
	}
	for _, text := range args {
		g, err := parseGroup(text, events, rounds)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(g.systems, func(s system) bool { return s.name == "flink" }); i >= 0 && os.Getenv("FLINK_LIB") == "" {
			fmt.Fprintf(os.Stderr, "%s runs without Flink, because FLINK_LIB does not name a directory with its jars\n", text)
			g.systems = slices.Delete(g.systems, i, i+1)
		}
		plan = append(plan, g)
	}
	return plan, nil
}

// run starts Kafka if the plan needs one, prepares the inputs, and takes the turns.
func (b *bench) run(ctx context.Context) (err error) {
	if b.scratch, err = os.MkdirTemp("", "nexmark"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.scratch)) }()
	queries := map[inputKey][]string{}
	for _, g := range b.plan {
		for _, r := range g.rows {
			if r.query != idle {
				queries[r.input(g.events)] = append(queries[r.input(g.events)], r.query)
			}
		}
	}
	if b.servers == "" && len(queries) > 0 {
		var stop func() error
		if b.servers, stop, err = startKafka(ctx, b.root, filepath.Join(b.scratch, "kafka")); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	b.inputs = map[inputKey]*input{}
	for key, names := range queries {
		if b.inputs[key], err = b.prepare(ctx, key, names); err != nil {
			return err
		}
	}
	debug.FreeOSMemory() // so that the oracle's garbage is not collected during a turn
	return b.takeTurns(ctx)
}

// takeTurns finishes each round of all groups before the next round, so that a run that ends early has measured every row.
func (b *bench) takeTurns(ctx context.Context) error {
	for round, more := int64(1), true; more; round++ {
		more = false
		for _, g := range b.plan {
			if round > g.rounds {
				continue
			}
			more = true
			for _, r := range g.rows {
				if b.budget > 0 && time.Since(b.began) > b.budget {
					fmt.Fprintf(os.Stderr, "the budget of %v is used up in round %d\n", b.budget, round)
					return nil
				}
				for _, s := range g.systems {
					if err := b.takeTurn(ctx, s, r, g.events, round); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// takeTurn measures and records one turn. A failure of the system is part of the record, and not an error.
func (b *bench) takeTurn(ctx context.Context, s system, r row, events, round int64) error {
	t := turn{Run: b.began, Round: round, Row: r.String(), Events: events, System: s.name, Load: machine.Describe().Load}
	if r.query == idle {
		t.Events = 0
	}
	// A turn that has failed once would probably use up its time limit in every round.
	failed := func(o turn) bool { return o.Error != "" && o.System == t.System && o.Row == t.Row }
	if !s.runs(r) || slices.ContainsFunc(b.turns, failed) {
		return nil
	}
	began, ticks := time.Now(), machine.ReadTicks()
	switch err := withFixtures(ctx, func(f *fixtures) error { return b.measure(f, s, r, &t) }); {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, errUnsupported):
		fmt.Fprintf(os.Stderr, "%s cannot run %s\n", s.name, r)
		return nil
	case err != nil:
		t.Error = err.Error()
	}
	t.Stolen = machine.ReadTicks().StolenSince(ticks)
	fmt.Fprintf(os.Stderr, "%s  (%.0f s)\n", t, time.Since(began).Seconds())
	b.turns = append(b.turns, t)
	file, err := os.OpenFile(filepath.Join(b.dir, "turns.jsonl"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(t), file.Close())
}
