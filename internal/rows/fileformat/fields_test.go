package fileformat

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
)

func TestJSON_WarnsOfAFieldThatNoObjectHas(t *testing.T) {
	for data, want := range map[string]string{
		`{"id":1,"home_score":2}`:                            `no field "home_goals", but they have ["home_score"]`,
		"[\n{\n\"id\": 1,\n\"homeGaols\": 2\n}\n]":           `["homeGaols"]`,
		`{"id":1,"home_score":2}` + "\n" + `{"HomeGoals":1}`: "",
		`{"number":1,"home_goals":2}`:                        `no field "id", but they have ["number"]`,
		`{"id":1,"remark":"none"}`:                           "",
	} {
		r, err := source(t, "json&columns=id INT NOT NULL, home_goals INT").NewReader(file([]byte(data)), nil)
		require.NoError(t, err)
		if _, got := r.(rows.Warner).Warning(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got the warning %q, want %q", data, got, want)
		}
		r.Close()
	}
}

func TestColumns_WarnOfAnAbsentOneWhileOthersAreUnread(t *testing.T) {
	for _, name := range []string{"csv", "parquet"} {
		data := write(t, name+"&columns=year INT, temp INT", []string{`{"year":1,"temp":2}`})
		for columns, want := range map[string]string{
			"year INT, anomaly INT":                       "absent-field",
			"year INT, anomaly INT&unknown-fields=ignore": "",
			"year INT, temp INT, anomaly INT":             "",
			"year INT":                                    "",
		} {
			r, err := source(t, name+"&columns="+columns).NewReader(file(data), nil)
			require.NoError(t, err)
			if got, _ := r.(rows.Warner).Warning(); got != want {
				t.Errorf("%s with %s: got the warning %q, want %q", name, columns, got, want)
			}
			r.Close()
		}
	}
}

func TestJSON_RespellsTheDatesOfAProgramsType(t *testing.T) {
	for data, want := range map[string]string{
		`{"Release Date":"Jun 12 1998","n":"NA"}`:                              `{"release_date":"1998-06-12","n":"NA"}`,
		`{"release_date":"25/06/1998"}` + "\n" + `{"release_date":"1/2/1999"}`: `{"release_date":"1998-06-25"} {"release_date":"1999-02-01"}`,
		`{"release_date": "1998-06-12"}`:                                       `{"release_date": "1998-06-12"}`,
	} {
		f := source(t, "json")
		require.NoError(t, SetRowType(f, "release_date DATE, n INT"))
		if got := strings.Join(read(f, []byte(data), 1), " "); got != want {
			t.Errorf("%s: got %s, want %s", data, got, want)
		}
	}
}

func TestJSON_GivesTheLocalTimesOfAProgramsTypeTheirZone(t *testing.T) {
	f := source(t, "json&time-zone=Europe/Berlin")
	require.NoError(t, SetRowType(f, "at TIMESTAMP_LTZ(6)"))
	got := strings.Join(read(f, []byte(`{"at":"2009-06-01"}`+"\n"+`{"at":"2009-06-01T12:00:00+09:00"}`), 1), " ")
	if want := `{"at":"2009-05-31T22:00:00Z"} {"at":"2009-06-01T12:00:00+09:00"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
