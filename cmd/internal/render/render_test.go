package render

import (
	"bytes"
	"strings"
	"testing"
)

func TestTable_AlignsByWidth(t *testing.T) {
	tab := Table{Header: []string{"NAME", "N", "WHY"}}
	tab.Add("é", 10, "")
	tab.Add("longer", 2, "x")
	tab.Add("東京", 3, "")
	var b bytes.Buffer
	if err := tab.Write(&b); err != nil {
		t.Fatal(err)
	}
	want := "NAME    N   WHY\né       10\nlonger  2   x\n東京    3\n"
	if b.String() != want {
		t.Fatalf("got\n%swant\n%s", b.String(), want)
	}
}

func TestTable_EmptyPrintsItsHeader(t *testing.T) {
	var b bytes.Buffer
	tab := Table{Header: []string{"A", "B"}}
	if err := tab.Write(&b); err != nil || b.String() != "A  B\n" {
		t.Fatalf("%q, %v", b.String(), err)
	}
}

func TestJSON_LeavesTextAsItIs(t *testing.T) {
	var b bytes.Buffer
	if err := JSONLine(&b, map[string]string{"a": "<&>"}); err != nil || b.String() != "{\"a\":\"<&>\"}\n" {
		t.Fatalf("%q, %v", b.String(), err)
	}
	b.Reset()
	if err := JSON(&b, []int{1}); err != nil || b.String() != "[\n  1\n]\n" {
		t.Fatalf("%q, %v", b.String(), err)
	}
}

func TestTime_ZeroIsADash(t *testing.T) {
	if Time(0) != "-" || !strings.HasSuffix(Time(1489735311249), ".249") {
		t.Fatalf("%q %q", Time(0), Time(1489735311249))
	}
}

func TestParseFormat_Values(t *testing.T) {
	for _, s := range []string{"table", "json"} {
		if f, err := ParseFormat(s); err != nil || string(f) != s {
			t.Errorf("%q: %v, %v", s, f, err)
		}
	}
	if _, err := ParseFormat("yaml"); err == nil {
		t.Error("yaml is no format")
	}
}

func TestStyle_OnlyWhereItIsOn(t *testing.T) {
	if got := StyleFor(&bytes.Buffer{}).Red("x"); got != "x" {
		t.Fatalf("a buffer is no terminal: %q", got)
	}
	if got := (Style{on: true}).Red("x"); got != Control("31m")+"x"+Control("0m") {
		t.Fatalf("%q", got)
	}
}

func TestTable_FitsTheTerminal(t *testing.T) {
	const id = "0123456789abcdef0123456789abcdef"
	for _, c := range []struct {
		width int
		want  string
	}{
		{0, "NAME     RESTARTS  WHAT                   ID\ncounter  2         a long text of a kind  " + id + "\n"},
		{54, "NAME     RESTARTS  WHAT                   ID\ncounter  2         a long text of a kind  01234567\n"},
		{45, "NAME     WHAT                   ID\ncounter  a long text of a kind  01234567\n"},
		{35, "NAME     WHAT              ID\ncounter  a long text of …  01234567\n"},
	} {
		tab := Table{Header: []string{"NAME", "RESTARTS", "WHAT", "ID"}, Spare: []string{"RESTARTS"}, Width: c.width}
		tab.Add("counter", 2, "a long text of a kind", id)
		var b bytes.Buffer
		if err := tab.Write(&b); err != nil || b.String() != c.want {
			t.Errorf("width %d, %v:\n%s\nwant\n%s", c.width, err, b.String(), c.want)
		}
	}
}

func TestWrap_BetweenWords(t *testing.T) {
	if got := Wrap("aaaa bbbb cccc dddd", 16, 4); got != "aaaa bbbb\n    cccc dddd" {
		t.Errorf("%q", got)
	}
	if got := Wrap("aaaa `bb cc dd` e", 16, 4); got != "aaaa\n    `bb cc dd` e" {
		t.Errorf("%q", got)
	}
	if got := Wrap("aaaa bbbb", 0, 4); got != "aaaa bbbb" {
		t.Errorf("without a terminal: %q", got)
	}
}

func TestHead_KeepsTheTopInSight(t *testing.T) {
	text := Style{on: true}.Bold("name") + "\n0123456789ab\nlast\n"
	for _, c := range []struct {
		columns, rows int
		want          string
		left          int
	}{
		{10, 4, text, 0},
		{10, 3, Style{on: true}.Bold("name") + "\n0123456789ab\n", 1}, // the second line takes two rows
		{10, 1, Style{on: true}.Bold("name") + "\n", 3},
		{0, 0, text, 0},
	} {
		if got, left := Head(text, c.columns, c.rows); got != c.want || left != c.left {
			t.Errorf("%d x %d: %q, %d", c.columns, c.rows, got, left)
		}
	}
}
