package version

import "testing"

func TestCheckClient_RefusesOnlyOwnOldClients(t *testing.T) {
	for _, c := range []struct {
		name, version string
		refused       bool
	}{
		{"holdfast-python", "0.5.0", true}, {"holdfast-java", "0.2.0", true}, {"holdfast-go", "0.6.0", false}, {"holdfast-go", Version, false},
		{"holdfast-typescript", "0.10.0", false}, {"holdfast-go", "dev", false}, {"minimal.rb", "", false}, {"ruby", "0.1.0", false},
	} {
		if err := CheckClient(c.name, c.version); (err != nil) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
