package kafka

import (
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

func openedSpec(t *testing.T, given map[string]string) (map[string]string, error) {
	t.Helper()
	properties := map[string]string{"bootstrap.servers": "127.0.0.1:1", "group.id": "g"}
	maps.Copy(properties, given)
	src, err := Source{}.Open(t.Context(), connector.Spec{Topics: []string{"a"}, Properties: properties}, &connector.Env{})
	if err != nil {
		return nil, err
	}
	spec, err := src.Spec()
	return spec.Properties, err
}

func TestSource_OffsetsReachTheJob(t *testing.T) {
	for _, given := range []map[string]string{
		{"scan.startup.mode": "earliest-offset", "scan.bounded.mode": "latest-offset"},
		{"scan.startup.mode": "timestamp", "scan.startup.timestamp-millis": "1700000000000"},
		{"scan.startup.mode": "specific-offsets", "scan.startup.specific-offsets": "topic:a,partition:0,offset:42;topic:a,partition:1,offset:7"},
	} {
		shown, err := openedSpec(t, given)
		require.NoError(t, err)
		for name, want := range given {
			if shown[name] != want {
				t.Errorf("%s is %q in the job, want %q", name, shown[name], want)
			}
		}
	}
}

func TestSource_BadOffsetsAreNamed(t *testing.T) {
	for want, given := range map[string]map[string]string{
		"the mode of offsets must be":   {"scan.startup.mode": "soon"},
		"scan.bounded.timestamp-millis": {"scan.bounded.mode": "timestamp"},
		"each item must have the form":  {"scan.startup.mode": "specific-offsets", "scan.startup.specific-offsets": "0:42"},
	} {
		_, err := openedSpec(t, given)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v gave the error %v, want one with %q", given, err, want)
		}
	}
}
