package console

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// `absent` is the text that is shown for an unknown value.
const absent = "–"

func text(s string) cell { return cell{Text: cmp.Or(s, absent)} }

func textf(format string, args ...any) cell { return cell{Text: fmt.Sprintf(format, args...)} }

// `code` returns a cell that shows user-supplied text.
func code(s string) cell {
	if s == "" {
		return text("")
	}
	return cell{Text: plain(s), Code: true}
}

func (c cell) noted(note string) cell {
	c.Note = note
	return c
}

// `known` returns a cell for a value that may be nil.
func known[T any](value *T, format func(T) string) cell {
	if value == nil {
		return text("")
	}
	return text(format(*value))
}

// `plain` returns a user's text unchanged or, if it has invisible characters, quoted with escapes as on the command line.
func plain(s string) string {
	if utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return s
	}
	return strconv.Quote(s)
}

// `lines` returns a message or a stack trace, with invisible characters escaped.
func lines(s string) string {
	var b strings.Builder
	for _, r := range strings.ReplaceAll(s, "\r\n", "\n") {
		if unicode.IsPrint(r) || r == '\n' || r == '\t' {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// `cut` truncates s to at most `most` characters.
func cut(s string, most int) string {
	if utf8.RuneCountInString(s) <= most {
		return s
	}
	return string([]rune(s)[:most-1]) + "…"
}

type integer interface {
	~int | ~int64 | ~uint32 | ~uint64
}

// count formats a number with commas between thousands.
func count[T integer](n T) string {
	digits := fmt.Sprint(n)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func number[T integer](n T) cell { return text(count(n)) }

// id returns a cell for a numeric id, where 0 means none.
func id(n uint64) cell {
	if n == 0 {
		return text("")
	}
	return text(strconv.FormatUint(n, 10))
}

func plural[T integer](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return count(n) + " " + noun + "s"
}

// `short` formats a number with three significant digits.
func short(n float64) string {
	for _, unit := range []string{"", " k", " M", " G"} {
		if n < 999.5 {
			return strconv.FormatFloat(math.Round(n*100)/100, 'g', 3, 64) + unit
		}
		n /= 1000
	}
	return fmt.Sprintf("%.0f T", n)
}

func perSecond(n float64) string {
	if n > 0 && n < 10 {
		return fmt.Sprintf("%.1f", n)
	}
	return count(int64(math.Round(n)))
}

func percent[T integer](n T) string { return fmt.Sprintf("%d %%", n) }

// span formats a duration in its two largest units.
func span[T integer](milliseconds T) string {
	ms := max(int64(milliseconds), 0)
	two := func(n int64, unit string, rest int64, restUnit string) string {
		if rest == 0 {
			return fmt.Sprintf("%d %s", n, unit)
		}
		return fmt.Sprintf("%d %s %d %s", n, unit, rest, restUnit)
	}
	switch s := ms / 1000; {
	case s == 0:
		return fmt.Sprintf("%d ms", ms)
	case s < 10:
		return strconv.FormatFloat(float64(ms/100)/10, 'f', -1, 64) + " s"
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return two(s/60, "min", s%60, "s")
	case s < 86400:
		return two(s/3600, "h", s/60%60, "min")
	default:
		return two(s/86400, "d", s/3600%24, "h")
	}
}

func micros(us uint64) string {
	if us < 10_000 {
		return fmt.Sprintf("%.1f ms", float64(us)/1000)
	}
	return span(us / 1000)
}

// `moment` formats a time in UTC. Zero means that there is no time.
func moment(ms int64) string {
	if ms == 0 {
		return absent
	}
	return time.UnixMilli(ms).UTC().Format(time.DateTime)
}

func clock(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.TimeOnly) }

func since(ms int64) string { return span(nowMs() - ms) }

// eventTime formats a watermark or the time of a timer, which may be outside the range of any calendar.
func eventTime(ms int64) string {
	switch at := time.UnixMilli(ms).UTC(); {
	case ms == math.MaxInt64:
		return "end of time"
	case at.Year() < 0 || at.Year() > 9999:
		return strconv.FormatInt(ms, 10)
	default:
		return at.Format("2006-01-02 15:04:05.000")
	}
}

// `word` returns the name of an enum value without the given prefix.
func word(value fmt.Stringer, prefix string) string {
	return strings.ReplaceAll(strings.TrimPrefix(value.String(), prefix), "_", " ")
}

func lowerWord(value fmt.Stringer, prefix string) string { return strings.ToLower(word(value, prefix)) }

var tones = map[string]tone{
	"RUNNING": good, "COMPLETED": good, "CURRENT": good, "FINISHED": primary, "IN PROGRESS": primary, "CREATED": primary, "CANDIDATE": primary,
	"RESTARTING": warn, "SUSPENDED": warn, "WAITING": warn, "ON TRIAL": warn, "LOST": warn,
	"FAILED": bad, "USER": bad, "EXTERNAL": bad, "INTERNAL": bad,
	"BUILDING": primary, "DELAYED": warn, "ALTERED": bad,
	"EXACTLY ONCE": good, "MAY REPEAT RECORDS": warn, "MAY LOSE RECORDS": bad,
	"RELEASE": primary, "RESCALE": primary, "RESTART": warn, "FAILURE": bad, "WARN": warn, "ERROR": bad,
}

func badge(word string) cell { return cell{Text: word, Tone: cmp.Or(tones[word], quiet)} }

func yesNo(yes bool) cell {
	if yes {
		return text("yes")
	}
	return text("no")
}
