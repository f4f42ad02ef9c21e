package coordinator

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/migration"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// submitRows submits a job from files to a table, as a node at a cluster version proposes it if nothing names an edition.
func submitRows(id string, version uint32) *internalv1.Command {
	spec := writingTo("postgres")
	spec.Operators[0].Source.Connector = "filesystem"
	spec.Operators[len(spec.Operators)-1].Sink.Traits = nil
	c := SubmitNormalized(spec, id)
	c.GetSubmitJob().SpecVersion = version
	return c
}

// editions checks the editions with which the nodes would run the source and the sink of the job of submitRows.
func (l *Log) editions(want string) {
	l.T.Helper()
	j := l.Named("job")
	sink := migration.SinkProperties("postgres", l.M.publicationOf(j, j.Sinks[0]).Spec.Properties)
	if source := migration.EditionOf(j.Spec.Operators[0]); source != want || (sink["parse-json-text"] == "never") != (want == migration.Release020) {
		l.T.Errorf("the source has the edition %q, and the sink the properties %v; want both of %q", source, sink, want)
	}
}

func TestDefaults_StayWhenTheClusterVersionRises(t *testing.T) {
	for want, path := range map[string][]uint32{migration.Release020: {10}, migration.Release030: {10, 11}} {
		l := NewLog(t)
		l.Must(SetVersion(path[0]))
		l.Must(submitRows("stored", path[0]))
		l.Must(SetVersion(path[len(path)-1]))
		if !migration.LacksEdition(l.Named("job").Spec) {
			t.Errorf("the job names an edition, which old nodes would not store: %v", l.Named("job").Spec)
		}
		l.Must(SetVersion(feature.NamedDefaults.Version()))
		l.editions(want)
		if r := l.Must(submitRows("restarted", feature.NamedDefaults.Version())); !r.Joined {
			t.Errorf("the restarted program did not join its job: %v", r)
		}
	}
}

func TestDefaults_OfASubmissionThatTheVersionOvertakes(t *testing.T) {
	l := NewLog(t)
	l.Must(SetVersion(feature.NamedDefaults.Version()))
	l.Must(submitRows("late", 10))
	l.editions(migration.Release020)
}

func TestDefaults_FirstAssignmentSettlesThem(t *testing.T) {
	l := NewLog(t)
	l.Must(SetVersion(feature.NamedDefaults.Version()))
	l.Must(submitRows("job", feature.NamedDefaults.Version()))
	l.Must(Splits("job", 100))
	l.editions("")
	assign := func(token uint64, edition string) uint64 {
		c := Assign("job", Target(1, token, edition))
		c.GetAssign().Defaults = edition
		return l.Must(c).FencingToken
	}
	token := assign(0, migration.Release020)
	l.editions(migration.Release020)
	if got := l.Named("job").Sinks[0].Token; got != token {
		t.Errorf("the sink has the token %d, want %d, so that its publisher starts again", got, token)
	}
	assign(token, migration.Release030)
	l.editions(migration.Release020)
}

func TestDefaults_OfAStoredJobDecideItsPartitions(t *testing.T) {
	for stored, want := range map[uint32]string{11: "written", 12: ""} {
		l := NewLog(t)
		l.Must(SetVersion(stored))
		c := submitRows("stored", stored)
		operators := c.GetSubmitJob().Spec.Operators
		sink := operators[len(operators)-1].Sink
		sink.Connector, sink.Properties = "filesystem", map[string]string{"partition-by": "price"}
		l.Must(c)
		expect := func(when, want string) {
			j := l.Named("job")
			if got := l.M.publicationOf(j, j.Sinks[0]).Spec.Properties["sink.partition.values"]; got != want {
				t.Errorf("%s, a job of version %d has the partition values %q, want %q", when, stored, got, want)
			}
		}
		l.Must(SetVersion(feature.ProgramDefaults.Version()))
		expect("after the upgrade", want)
		settle := Assign("stored")
		settle.GetAssign().JobDefaults = migration.Release030
		l.Must(settle)
		expect("with a client of 0.3.0", "written")
	}
}

func TestMigration_KeepsWhatAJobDoes(t *testing.T) {
	migrated := feature.MigratedJobs.Version()
	for name, c := range map[string]struct{ before, after []*internalv1.Command }{
		"all nodes stop":      {[]*internalv1.Command{SetVersion(10), submitRows("job", 10)}, nil},
		"a rolling upgrade":   {[]*internalv1.Command{SetVersion(10), submitRows("job", 10), SetVersion(migrated - 1)}, nil},
		"the raise overtakes": {nil, []*internalv1.Command{submitRows("job", 10)}},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			for _, command := range slices.Concat(c.before, []*internalv1.Command{SetVersion(migrated)}, c.after) {
				l.Must(command)
			}
			j := l.Named("job")
			if j.Spec.Defaults != "" || migration.EditionOf(j.Spec.Operators[0]) != "" {
				t.Errorf("the job still names an edition: %v", j.Spec)
			}
			source, sink := l.M.MigratedProperties("job", "source"), l.M.publicationOf(j, j.Sinks[0]).Spec.Properties
			if source["source.partition-columns"] != "false" || sink["parse-json-text"] != "never" {
				t.Errorf("the source has %v and the sink %v, want the defaults of 0.2.0", source, sink)
			}
			for _, version := range []uint32{migrated - 1, migrated} {
				if r := l.Must(submitRows("restarted", version)); !r.Joined {
					t.Errorf("the program did not join its job with a submission of version %d: %v", version, r)
				}
			}
		})
	}
}

func TestMigration_OnlyAnOldVersionKeepsBase64(t *testing.T) {
	migrated := feature.MigratedJobs.Version()
	l, old := NewLog(t), submitRows("job", migrated-1)
	old.GetSubmitJob().Spec.Defaults = migration.Release040
	l.Must(SetVersion(migrated - 1))
	l.Must(old)
	expect := func(want string) {
		t.Helper()
		j := l.Named("job")
		if got := l.M.publicationOf(j, j.Sinks[0]).Spec.Properties["text-as-bytes"]; got != want {
			t.Errorf("got text-as-bytes=%q, want %q", got, want)
		}
	}
	expect("base64")
	l.Must(SetVersion(migrated))
	expect("base64")
	l = NewLog(t)
	l.Must(SetVersion(migrated))
	l.Must(submitRows("job", migrated))
	expect("")
}

func TestMigration_NoEditionIsWrittenAfterIt(t *testing.T) {
	l := NewLog(t)
	l.Must(SetVersion(feature.MigratedJobs.Version()))
	l.Must(submitRows("job", feature.MigratedJobs.Version()))
	l.Must(Splits("job", 100))
	assign, settle := Assign("job", Target(1, 0, "a")), Assign("job")
	assign.GetAssign().Defaults, settle.GetAssign().JobDefaults = migration.Release020, migration.Release030
	l.Must(assign)
	l.Must(settle)
	if spec := l.Named("job").Spec; spec.Defaults != "" || migration.EditionOf(spec.Operators[0]) != "" {
		t.Errorf("the job names an edition: %v", spec)
	}
}
