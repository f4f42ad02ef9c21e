package rules

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestMayAccess_AReadGrantCoversTheFilesOfItsDirectory(t *testing.T) {
	grants := []*holdfastv1.PlaceGrant{
		{Place: "file:///data/sales", Jobs: "*"}, {Place: "s3://lake/in/", Jobs: "*"}, {Place: "postgres://db:5432", Jobs: "*"},
		{Place: "file:///data/sales", Jobs: "*", Write: true},
	}
	for url, want := range map[string]bool{
		"file:///data/sales/a.csv/": true, "file:///data/sales/2026/a.csv": true, "s3://lake/in/a.csv": true,
		"file:///data/salesmen/a.csv": false, "file:///data/sales/../a.csv": false, "file:///data/sales/.key": false, "postgres://db:5432/shop": false,
	} {
		if got := MayAccess(grants, "job", url, false); got != want || MayAccess(grants, "job", url, true) {
			t.Errorf("%s may be read: %t; want %t, and no writing", url, got, want)
		}
	}
}
