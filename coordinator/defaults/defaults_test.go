package defaults

import (
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func files(uid, edition string) *holdfastv1.Operator {
	return &holdfastv1.Operator{Uid: uid, Source: &holdfastv1.SourceSpec{Connector: "filesystem", Properties: With(nil, edition)}}
}

func TestExpand_OwnPropertiesComeFirst(t *testing.T) {
	given := map[string]string{Property: Release020, "parse-json-text": "always"}
	got, err := Expand(Sink, "postgres", given)
	require.NoError(t, err)
	want := map[string]string{"parse-json-text": "always", "bytes-as-text": "base64", "interval-numbers": "seconds"}
	if !maps.Equal(got, want) || len(given) != 2 {
		t.Errorf("got %v from %v, want %v, and the given properties unchanged", got, given, want)
	}
}

func TestExpand_KafkaWithoutAFormatGetsNothing(t *testing.T) {
	got, err := Expand(Sink, "kafka", With(nil, Release020))
	require.NoError(t, err)
	if len(got) > 0 {
		t.Errorf("Kafka's producer would get %v", got)
	}
}

func TestCheck_NamesTheMistake(t *testing.T) {
	for _, c := range []struct {
		edition string
		cluster uint32
		want    string
	}{
		{"0.2", 12, `must be one of 0.2.0, 0.3.0, got "0.2"`},
		{"", 12, `got ""`},
		{Release020, 11, "needs cluster version 12, but the cluster is at version 11"},
	} {
		if err := Check(map[string]string{Property: c.edition}, c.cluster); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q at version %d: got %v, want %q", c.edition, c.cluster, err, c.want)
		}
	}
}

func TestOfClient_IsTheEditionOfItsRelease(t *testing.T) {
	for client, want := range map[string]string{
		"holdfast-go 0.1.0": Release020, "holdfast-python 0.2.0": Release020, "holdfast-java 0.2.0": Release020, "holdfast-typescript 0.2.9": Release020,
		"holdfast-python 0.3.0": Release030, "holdfast-go 0.3.1-next": Release030,
		"holdfast-go 0.4.0": Release030, "holdfast-python 0.4.0": Release030, "holdfast-java 0.4.0": Release030, "holdfast-typescript 0.4.0": Release030,
		"holdfast-go 0.5.0": Release030, "holdfast-python 0.5.0": Release030, "holdfast-java 0.5.0": Release030, "holdfast-typescript 0.5.0": Release030,
		"holdfast-go 0.6.0": Release030, "holdfast-python 0.6.0": Release030, "holdfast-java 0.6.0": Release030, "holdfast-typescript 0.6.0": Release030,
		"ruby 0.1.0": Unnamed, "holdfast-go dev": Unnamed, "": Unnamed,
	} {
		if got := OfClient(client); got != want {
			t.Errorf("the client %q gets %s, want %s", client, got, want)
		}
	}
}

// Rule D6.
func TestOfSnapshot_IsNamedOrThatOfTheWriter(t *testing.T) {
	for _, c := range []struct{ writer, named, want string }{
		{"0.1.0", "", Release020}, {"0.2.0", "", Release020}, {"0.3.0", "", Release030}, {"9.0.0", "", Release030}, {"9.0.0", Release020, Release020},
		{"0.4.0", "", Release030}, {"0.4.0", Release020, Release020},
	} {
		m := &holdfastv1.CheckpointMetadata{HoldfastVersion: c.writer, Operators: []*holdfastv1.OperatorSnapshot{{Operator: files("in", c.named)}}}
		if got := OfSnapshot(m); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// Rule D2.
func TestInherit_ByUIDAndElseTheOldest(t *testing.T) {
	kafka := &holdfastv1.Operator{Uid: "topic", Source: &holdfastv1.SourceSpec{Connector: "kafka"}}
	spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{files("old", ""), files("new", ""), files("added", ""), files("chosen", Release030), kafka}}
	Inherit(spec, []*holdfastv1.Operator{files("new", Release030), files("old", Release020), files("chosen", Release020)})
	for i, want := range []string{Release020, Release030, Release020, Release030, ""} {
		if got := spec.Operators[i].Source.Properties[Property]; got != want {
			t.Errorf("the source %s has the edition %q, want %q", spec.Operators[i].Uid, got, want)
		}
	}
}
