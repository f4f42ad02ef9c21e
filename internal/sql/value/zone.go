package value

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for machines without time zones
)

// Zone is a time zone. Its offsets are microseconds east of Greenwich.
type Zone struct {
	location *time.Location // nil if the offset is fixed
	offset   int64
}

// UTC is the zone without an offset.
var UTC = &Zone{}

// abbreviations has the offsets, in hours, of the common entries of PostgreSQL's default set.
var abbreviations = map[string]int64{
	"utc": 0, "uct": 0, "gmt": 0, "z": 0, "zulu": 0, "wet": 0, "bst": 1, "cet": 1, "met": 1, "cest": 2, "eet": 2, "eest": 3,
	"hkt": 8, "jst": 9, "kst": 9, "aest": 10, "aedt": 11, "nzst": 12, "nzdt": 13,
	"edt": -4, "est": -5, "cdt": -5, "cst": -6, "mdt": -6, "mst": -7, "pdt": -7, "pst": -8, "hst": -10,
}

var (
	namedZones sync.Map // from the name in the database to *Zone
	posixZone  = regexp.MustCompile(`^(?:(?i:utc|gmt)|<[-+:\w]+>)?([-+])(\d\d?)(?::([0-5]\d))?$`)
	zoneName   = regexp.MustCompile(`^[A-Z][-+\w]*(/[A-Z][-+\w]*)*$`)
	zoneWord   = regexp.MustCompile(`[a-z]+`)
)

// FindZone returns the zone that AT TIME ZONE means by a name. An abbreviation such as CET has a fixed offset there.
func (s *Session) FindZone(name string) (*Zone, error) {
	if !strings.Contains(name, "/") {
		if s.shadowed[strings.ToLower(name)] {
			return nil, Errorf(CodeUnsupported, "time zone %s is ambiguous in this database; use a name such as 'Europe/Berlin'", Quote(name))
		}
		if hours, ok := abbreviations[strings.ToLower(name)]; ok {
			return &Zone{offset: hours * Hour}, nil
		}
	}
	return namedZone(name)
}

// shadowedAbbreviations returns those that have another offset in this zone, such as CST in China. PostgreSQL 18 prefers that offset.
func (z *Zone) shadowedAbbreviations() map[string]bool {
	shadowed := map[string]bool{}
	for months := time.January; months < 140*12 && z.location != nil; months += 6 {
		name, seconds := time.Date(1900, months, 1, 0, 0, 0, 0, z.location).Zone()
		name = strings.ToLower(name)
		shadowed[name] = shadowed[name] || abbreviations[name]*3600 != int64(seconds)
	}
	return shadowed
}

// RedefinedZones returns the known abbreviations to which a database gives another offset. `seconds` has the database's offsets, by
// their abbreviations in lower case.
func RedefinedZones(seconds map[string]int64) (names []string) {
	for name, hours := range abbreviations {
		if seconds[name] != hours*3600 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func sessionZone(name string) (*Zone, error) {
	if hours, err := strconv.ParseFloat(name, 64); err == nil && math.Abs(hours) < 24 {
		return &Zone{offset: int64(hours*3600) * Second}, nil
	}
	return namedZone(name)
}

func namedZone(name string) (*Zone, error) {
	if name == "UTC" || name == "Etc/UTC" {
		return UTC, nil
	}
	if zone := loadZone(name); zone != nil {
		return zone, nil
	}
	if parts := posixZone.FindStringSubmatch(name); parts != nil {
		offset := digitsValue(parts[2])*Hour + digitsValue(parts[3])*Minute
		if parts[1] == "+" { // POSIX counts westwards
			offset = -offset
		}
		return &Zone{offset: offset}, nil
	}
	if zone := loadZone(usualSpelling(name)); zone != nil {
		return zone, nil
	}
	return nil, Errorf(CodeUnsupported, "time zone %s not recognized; use a name such as 'Europe/Berlin' or 'UTC'", Quote(name))
}

// usualSpelling guesses the case of a zone's name, which PostgreSQL ignores.
func usualSpelling(name string) string {
	return zoneWord.ReplaceAllStringFunc(strings.ToLower(name), func(word string) string {
		if _, ok := abbreviations[word]; ok || word == "us" {
			return strings.ToUpper(word)
		}
		return strings.ToUpper(word[:1]) + word[1:]
	})
}

func loadZone(name string) *Zone {
	if zone, ok := namedZones.Load(name); ok {
		return zone.(*Zone)
	}
	if name == "Local" || !zoneName.MatchString(name) {
		return nil
	}
	name = strings.Clone(name)
	location, err := time.LoadLocation(name)
	if err != nil {
		return nil
	}
	zone := &Zone{location: location}
	namedZones.Store(name, zone)
	return zone
}

// Offset returns the zone's offset at a finite instant.
func (z *Zone) Offset(instant int64) int64 {
	if z.location == nil {
		return z.offset
	}
	_, seconds := time.Unix(FloorDiv(instant, Second)-UnixEpoch/Second, 0).In(z.location).Zone()
	return int64(seconds) * Second
}

// Local returns the zone's clock at a finite instant.
func (z *Zone) Local(instant int64) int64 { return instant + z.Offset(instant) }

// Instant returns the instant at which the zone's clock shows a finite time. Where the clock skips or repeats that time, the later of
// the two readings counts.
func (z *Zone) Instant(local int64) int64 {
	after := z.Offset(local + Day)
	if z.Offset(local-after) == after {
		return local - after
	}
	return local - z.Offset(local-Day)
}

// Reached returns the latest time that the zone's clock has shown up to a finite instant. It stands still while the clock repeats an hour.
func (z *Zone) Reached(instant int64) int64 {
	offset, before := z.Offset(instant), z.Offset(instant-Day)
	if from := instant - (before - offset); before > offset && z.Offset(from) != offset {
		return z.change(from, instant) + before - 1
	}
	return instant + offset
}

// FirstInstant returns the first instant at which the zone's clock has reached a finite time.
func (z *Zone) FirstInstant(local int64) int64 {
	before := z.Offset(local - Day)
	if z.Offset(local-before) == before {
		return local - before
	}
	after := z.Offset(local + Day)
	if z.Offset(local-after) == after {
		return local - after
	}
	return z.change(local-after, local-before)
}

// change returns the instant at which the offset changes, given an earlier instant and one that is no earlier.
func (z *Zone) change(from, to int64) int64 {
	for offset := z.Offset(from); from+1 < to; {
		if middle := from + (to-from)/2; z.Offset(middle) == offset {
			from = middle
		} else {
			to = middle
		}
	}
	return to
}
