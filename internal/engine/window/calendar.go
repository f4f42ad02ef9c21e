package window

import (
	"fmt"
	"time"
)

const (
	week = 7 * 24 * time.Hour
	// firstMonday is the time from the start of 1970 to the first Monday of that year.
	firstMonday = 4 * 24 * time.Hour
	// shortestMonth is the length of the shortest month. The offset of monthly windows must be smaller, so that each window begins
	// in its own month.
	shortestMonth = 28 * 24 * time.Hour
)

// Weeks returns windows that begin on Mondays.
func Weeks() Assigner { return Assigner{size: week, slide: week, weeks: true} }

// Months returns windows of the given number of calendar months, counted from January.
func Months(months int, processing bool) Assigner {
	return Assigner{months: months, processing: processing}
}

// newMonths returns monthly windows in the given time zone, or in UTC if `zone` is nil. `offset` shifts the windows' start in local
// time.
func newMonths(months int, offset time.Duration, zone *time.Location) (*Aligned, error) {
	switch {
	case months != 1 && months != 3 && months != 12:
		return nil, fmt.Errorf("calendar windows must have 1, 3 or 12 months, got %d", months)
	case offset < 0 || offset >= shortestMonth:
		return nil, fmt.Errorf("the offset of a monthly, quarterly or yearly window must be at least 0 and less than 28 days, got %v", offset)
	case zone == nil:
		zone = time.UTC
	}
	size := time.Duration(months) * shortestMonth // only for times beyond the calendar
	a, err := NewAligned(size, size, offset, zone)
	if err == nil {
		a.months = time.Month(months)
	}
	return a, err
}

// monthsAt returns the window of months that contains t. Like a day, such a window begins when the local clock first shows the
// window's start time, or skips over that time.
func (a *Aligned) monthsAt(t int64) Window {
	year, month, _ := time.UnixMilli(t + a.utcOffset(t) - a.offset).UTC().Date()
	begin := func(month time.Month) int64 {
		return a.shows(time.Date(year, month, 1, 0, 0, 0, 0, time.UTC).UnixMilli() + a.offset)
	}
	month -= (month - time.January) % a.months
	if begin(month+a.months) <= t { // the clock was set back into the previous window
		month += a.months
	}
	return Window{begin(month), begin(month + a.months)}
}
