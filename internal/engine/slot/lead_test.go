package slot

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLead_WaitsOnlyForAWatermarkThatIsExpected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lead
		expect := func(when string, records uint64, want bool) {
			t.Helper()
			if _, waits := l.waits(records); waits != want {
				t.Errorf("%s, the source waits: %t, want %t", when, waits, want)
			}
		}
		l.told(10, 0)
		expect("soon after a report", mostLead-1, false)
		l.told(20, mostLead-1)
		expect("long after the first report", mostLead, true)
		l.answered()
		expect("after the watermark", mostLead, false)

		l.told(20, mostLead)
		expect("while time stands still", 9*mostLead, false)

		l.told(30, 9*mostLead)
		time.Sleep(leadPatience) // advances synctest's fake clock
		expect("after a wait in vain", 10*mostLead, false)
		l.told(40, 10*mostLead)
		expect("while no watermarks come", 11*mostLead, false)
	})
}
