package value

import (
	"cmp"
	"strings"
	"time"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Session has the settings on which values depend. It is safe for concurrent use, unless it has a Meter.
type Session struct {
	Zone *Zone
	// Meter counts the memory of expressions. It may be nil.
	Meter *Meter
	// Clock returns the time of processing. It is nil while a query is planned.
	Clock func() int64
	// Collation is the default collation.
	Collation *planv1.Collation
	// Version is the major version of PostgreSQL whose behaviour counts.
	Version int
	// ISODates is set if PostgreSQL would print dates as AppendText does.
	ISODates      bool
	IntervalStyle string
	// RoundsFloats and EscapesBytes are set if PostgreSQL would print these types differently from AppendText.
	RoundsFloats, EscapesBytes bool
	// shadowed has the abbreviations to which the session's zone or timezone_abbreviations gives another offset.
	shadowed map[string]bool
	// hasServer is set if Version is that of a database.
	hasServer bool
	// dateOrder is MDY, DMY or YMD.
	dateOrder string
}

// defaultVersion counts for plans without a database. Stored plans depend on it.
const defaultVersion = 15

// NewSession returns the session of a plan. A nil argument gives the defaults.
func NewSession(settings *planv1.Session) (*Session, error) {
	zone, err := sessionZone(cmp.Or(settings.GetTimeZone(), "UTC"))
	if err != nil {
		return nil, err
	}
	s := &Session{
		Zone:          zone,
		Collation:     cmp.Or(settings.GetCollation(), &planv1.Collation{Name: "C.UTF-8", Provider: "c", Collate: "C.UTF-8", Ctype: "C.UTF-8"}),
		Version:       cmp.Or(int(settings.GetServerVersion()/10000), defaultVersion),
		hasServer:     settings.GetServerVersion() != 0,
		ISODates:      true,
		IntervalStyle: cmp.Or(strings.ToLower(settings.GetIntervalStyle()), "postgres"),
		dateOrder:     "MDY",
		shadowed:      map[string]bool{},
		RoundsFloats:  settings.GetRoundsFloats(),
		EscapesBytes:  settings.GetEscapesBytes(),
	}
	if s.Version >= 18 {
		s.shadowed = zone.shadowedAbbreviations()
	}
	for _, name := range settings.GetRedefinedZones() {
		s.shadowed[name] = true
	}
	for word := range strings.SplitSeq(strings.ToUpper(settings.GetDateStyle()), ",") {
		switch word = strings.TrimSpace(word); word {
		case "", "ISO":
		case "SQL", "POSTGRES", "GERMAN":
			s.ISODates = false
		case "MDY", "DMY", "YMD":
			s.dateOrder = word
		default:
			return nil, Errorf(CodeInvalidParameter, `the date style must be like "ISO, MDY", got %s`, Quote(settings.GetDateStyle()))
		}
	}
	return s, nil
}

// InfiniteIntervals reports whether the session's version of PostgreSQL has infinite intervals.
func (s *Session) InfiniteIntervals() bool { return s.Version >= 17 }

// WithAllSpellings returns a copy of the session that also reads what only later versions of PostgreSQL have: infinite intervals, and numbers
// such as 1_000.
func (s *Session) WithAllSpellings() *Session {
	other := *s
	other.Version = max(s.Version, 17)
	return &other
}

// In returns a copy of the session with another zone.
func (s *Session) In(zone *time.Location) *Session {
	other := *s
	other.Zone = &Zone{location: zone}
	if zone == time.UTC {
		other.Zone = UTC
	}
	return &other
}
