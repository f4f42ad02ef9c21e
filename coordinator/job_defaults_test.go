package coordinator

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/defaults"
	"github.com/holdfast-io/holdfast/coordinator/feature"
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
	sink, err := defaults.Expand(defaults.Sink, "postgres", l.M.publicationOf(j, j.Sinks[0]).Spec.Properties)
	if err != nil {
		l.T.Fatal(err)
	}
	if source := l.M.DefaultsOf("job", "source"); source != want || (sink["parse-json-text"] == "never") != (want == defaults.Release020) {
		l.T.Errorf("the source has the edition %q, and the sink the properties %v; want both of %q", source, sink, want)
	}
}

// Rules D4 and D5.
func TestDefaults_StayWhenTheClusterVersionRises(t *testing.T) {
	for want, path := range map[string][]uint32{defaults.Release020: {10}, defaults.Release030: {10, 11}} {
		l := NewLog(t)
		l.Must(SetVersion(path[0]))
		l.Must(submitRows("stored", path[0]))
		l.Must(SetVersion(path[len(path)-1]))
		l.editions(want)
		if !defaults.Open(l.Named("job").Spec) {
			t.Errorf("the job names an edition, which old nodes would not store: %v", l.Named("job").Spec)
		}
		l.Must(SetVersion(feature.NamedDefaults.Version()))
		l.editions(want)
		if r := l.Must(submitRows("restarted", feature.NamedDefaults.Version())); !r.Joined {
			t.Errorf("the restarted program did not join its job: %v", r)
		}
	}
}

// Rule D4.
func TestDefaults_OfASubmissionThatTheVersionOvertakes(t *testing.T) {
	l := NewLog(t)
	l.Must(SetVersion(feature.NamedDefaults.Version()))
	l.Must(submitRows("late", 10))
	l.editions(defaults.Release020)
}

// Rule D3.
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
	token := assign(0, defaults.Release020)
	l.editions(defaults.Release020)
	if got := l.Named("job").Sinks[0].Token; got != token {
		t.Errorf("the sink has the token %d, want %d, so that its publisher starts again", got, token)
	}
	assign(token, defaults.Release030)
	l.editions(defaults.Release020)
}

// Rule D6.
func TestDefaults_AreInSnapshotsWhileTheVersionIsHeld(t *testing.T) {
	l := NewLog(t)
	l.Must(SetVersion(10))
	l.Must(submitRows("job", 10))
	l.Must(Splits("job", 100))
	token := l.Must(Assign("job", Target(1, 0, "a"))).FencingToken
	n := l.Must(Begin("job")).CheckpointId
	l.Must(Ready(1, token, 1, n, 100))
	l.Must(AckOutput(1, token, n, InlineOutput("sink", 1, "row")))
	snap, ok := l.M.SnapshotOf("job", n)
	if !ok || defaults.Of(snap.Spec.Operators[0]) != defaults.Release020 {
		t.Fatalf("the snapshot %v does not name the edition 0.2.0", snap)
	}
	if named := snap.Sinks[0].Spec.Properties[defaults.Property]; named != "" {
		t.Errorf("the unfinished sink names the edition %s, which nodes of 0.2.0 would refuse after a downgrade", named)
	}
}

// Rules D8 and D9.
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
		expect("before the upgrade", want)
		l.Must(SetVersion(feature.ProgramDefaults.Version()))
		expect("after the upgrade", want)
		settle := Assign("stored")
		settle.GetAssign().JobDefaults = defaults.Release030
		l.Must(settle)
		expect("with a client of 0.3.0", "written")
	}
}
