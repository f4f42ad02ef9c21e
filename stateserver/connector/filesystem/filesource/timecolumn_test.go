package filesource

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestTimeColumns_AreCheckedAtSubmission(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct{ property, columns, zone, want string }{
		{"paid_at", "", "", "paid_at"},
		{"paid_at", "PaidAt BIGINT", "", "PaidAt"},
		{"paid_at", "PaidAt BIGINT, paid_at BIGINT", "", "paid_at"},
		{"paid_at", "id BIGINT", "", `reads only "id"; add the column`},
		{"paid_ta", "paid_at BIGINT", "", "did you mean paid_at?"},
		{"a, b", "`a, b` BIGINT", "", "a, b"},
		{"Day, Clock", "`day` DATE, clock TIME", "UTC", "day,clock"},
		{"day,clock", "`day` DATE, clock TIME", "", "set the time-zone"},
		{"year,day,month", "`year` INT, `month` INT, `day` INT", "UTC", `names "day" right after "year"`},
	} {
		spec := r.spec("", "format", "csv", "event-time", c.property)
		for name, value := range map[string]string{"columns": c.columns, "time-zone": c.zone} {
			if value != "" {
				spec.Properties[name] = value
			}
		}
		s, err := newSource(spec, r.env)
		if err == nil && s.EventTime != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: got %v, %v", c, s, err)
		}
	}
}

func TestTimeColumns_GiveTheTimestamp(t *testing.T) {
	r := newRig(t)
	r.write("a.csv", "Date;Time\n16/12/2006;17:24:00\n;\n")
	s := r.source("", "format", "csv", "columns", "`date` DATE, `time` TIME", "event-time", "Date,Time", "time-zone", "Europe/Paris")
	opened, err := s.Open(t.Context(), r.options)
	require.NoError(t, err)
	defer opened.Close()
	var b source.Batch
	for range 2 { // the first call lists the files
		require.NoError(t, opened.Poll(t.Context(), &b, 10))
	}
	if got := fmt.Sprint(b.Len(), b.TimestampMillis(0), b.Unreadable(0)); got != "1 1166286240000 <nil>" {
		t.Errorf("got %s, want one row of 16:24 UTC", got)
	}
}
