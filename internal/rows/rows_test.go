package rows

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestTemporal_PrinterEqualsAppend(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, temporal := range Temporals {
		printTime, n := temporal.Printer(), int64(0)
		for range 20_000 {
			switch random.IntN(8) {
			case 0:
				n = int64(random.Uint64()) >> random.IntN(40)
			case 1: // midnight
				n -= n % int64(24*time.Hour/max(temporal.Unit, 1))
			case 2:
				n = math.MaxInt64
			default:
				n += random.Int64N(3)<<random.IntN(2)*1000 + random.Int64N(3) - 1001
			}
			want, wantErr := temporal.Append([]byte("["), n)
			if got, err := printTime([]byte("["), n); string(got) != string(want) || (err == nil) != (wantErr == nil) {
				t.Fatalf("%s of %d: expected %s, %v; got %s, %v", name, n, want, wantErr, got, err)
			}
		}
	}
}

func TestNormalizer_Table(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	// Each case has a type, a value, and the result or "!" and a part of the error.
	for zone, cases := range map[*time.Location][][3]string{nil: {
		{"BIGINT", `"-9223372036854775808"`, `-9223372036854775808`}, {"BIGINT", `9223372036854775808`, "!64 bits"},
		{"TINYINT", `128`, "!8 bits"}, {"INT", `1.20e2`, `120`}, {"INT", `0.5`, "!fraction"}, {"INT", `""`, "!expected an integer"},
		{"INT NOT NULL", `null`, "!column v: expected a value"}, {"FLOAT", `1e39`, "!32 bits"}, {"DOUBLE", `"-Infinity"`, `"-Infinity"`},
		{"DOUBLE", `"0x1p2"`, "!a number"}, {"DOUBLE", `-0`, `-0.0`}, {"DECIMAL(4,2)", `99.995`, "!DECIMAL(4, 2)"},
		{"DECIMAL", `12.50`, `"12.50"`}, {"DECIMAL", `1e99999999`, "!1000 digits"}, {"VARCHAR(2)", `"\ud83d\ude00é"`, `"😀é"`},
		{"VARCHAR(2)", `"abc"`, "!longer"}, {"STRING", `"\ud83d"`, "!surrogate"}, {"STRING", `12`, `"12"`}, {"BYTES", `"\/w"`, `"/w=="`},
		{"TIMESTAMP_LTZ(3)", `"1969-12-31 23:59:59.9999+0100"`, `"1969-12-31T22:59:59.999Z"`}, {"TIMESTAMP_LTZ", `1700000000`, "!got a number"},
		{"TIMESTAMP_LTZ", `"2026-03-29T01:30"`, "!time-zone"}, {"TIMESTAMP", `"2026-03-29T01:30Z"`, "!time-zone"},
		{"DATE", `"2026-02-29"`, "!a date"}, {"DATE", `"2026-02-28T01:00"`, "!time of day"}, {"DATE", `"+12026-02-28"`, `"+12026-02-28"`},
		{"DATE", `"+5874897-12-31"`, `"+5874897-12-31"`}, {"DATE", `"+9999999-01-01"`, "!32 bits"},
		{"TIME(0)", `"01:02:03.9"`, `"01:02:03"`}, {"TIME", `"01:02:03Z"`, "!offset"}, {"MAP<INT, INT>", `{"1":1,"01":2}`, "!twice"},
		{"ARRAY<ROW<a INT, b INT>>", `[{"b":"1","a":null},{}]`, `[{"a":null,"b":1},{}]`}, {"ROW<a INT>", `{"a":1,"\u0061":1}`, "!column v.a"},
		{"ROW<name INT>", `{"Name":1}`, `!field "v.Name"`}, {"JSON", strings.Repeat("[", 100) + strings.Repeat("]", 100), "!nesting"},
	}, berlin: {
		{"TIMESTAMP_LTZ", `"2026-03-29T03:00"`, `"2026-03-29T01:00:00Z"`}, {"TIMESTAMP_LTZ", `"2026-03-29T02:30"`, "!clocks change"},
		{"TIMESTAMP_LTZ", `"2026-10-25T02:30"`, "!clocks change"}, {"TIMESTAMP", `"2026-03-29T01:30Z"`, `"2026-03-29T03:30:00"`},
	}} {
		for _, c := range cases {
			columns, err := ParseColumns("v " + c[0])
			require.NoError(t, err)
			got, err := (&Converter{Zone: zone}).RowNormalizer(columns)(nil, Value(`{"v":`+c[1]+`}`))
			if reason, fails := strings.CutPrefix(c[2], "!"); fails != (err != nil) ||
				fails && !strings.Contains(err.Error(), reason) || !fails && string(got) != `{"v":`+c[2]+`}` {
				t.Errorf("%s as %s: got %s, %v; want %s", c[1], c[0], got, err, c[2])
			}
		}
	}
}

func TestDecimal_AgreesWithBigRat(t *testing.T) {
	r, c := rand.New(rand.NewPCG(1, 2)), Converter{}
	for range 20000 {
		text, scale := fmt.Sprintf("%d.%de%d", int64(r.Uint64())>>r.IntN(64), r.IntN(1000), r.IntN(20)-10), r.IntN(6)
		exact, _ := new(big.Rat).SetString(text)
		exact.SetString(exact.FloatString(scale)) // drops the sign of zero
		n, err := c.Decimal(Value(text), 38, scale)
		require.NoError(t, err)
		back, err := AppendBinaryDecimal(nil, n.AppendBinary(nil, r.IntN(17)), scale)
		if want := exact.FloatString(scale); err != nil || string(n.AppendPlain(nil)) != want || string(back) != `"`+want+`"` {
			t.Fatalf("%s at scale %d: got %s and %s, %v; want %s", text, scale, n.AppendPlain(nil), back, err, want)
		}
	}
}

func TestInstant_AgreesWithPackageTime(t *testing.T) {
	r, c := rand.New(rand.NewPCG(1, 2)), Converter{}
	for range 20000 {
		want := time.Unix(r.Int64N(3e11)-6e10, r.Int64N(1e9)).Truncate(steps[r.IntN(10)]).In(time.FixedZone("", (r.IntN(1600)-800)*60))
		got, err := c.Instant(Quote(want.Format(time.RFC3339Nano)))
		var back time.Time
		if err != nil || back.UnmarshalJSON(AppendTime(nil, got, Instant)) != nil || !got.Equal(want) || !back.Equal(want) {
			t.Fatalf("got %v and %v, %v; want %v", got, back, err, want)
		}
	}
}

func TestBinder_DropsAndCountsWithoutAllocating(t *testing.T) {
	c := Converter{IgnoreUnknown: true}
	columns, err := ParseColumns("a DECIMAL(9,2), b TIMESTAMP_LTZ, c STRING, d DOUBLE")
	require.NoError(t, err)
	normalize, out, row := c.RowNormalizer(columns), make([]byte, 0, 200), Value(`{"d":1.5,"x":[1],"b":"2026-01-01T00:00:00Z","c":"\n","a":1}`)
	if n := testing.AllocsPerRun(9, func() { _, err = normalize(out, row) }); n != 0 || err != nil || c.Dropped != 10 {
		t.Errorf("got %v allocations, %d dropped fields, %v; want 0 and 10", n, c.Dropped, err)
	}
}

// FuzzScanner compares the scanner with encoding/json, and checks that canonical values are stable.
func FuzzScanner(f *testing.F) {
	for _, seed := range []string{`{"a":[1,-2.5e3,{"b":null}], "\n" : "é\u00e9"}`, `{"a":1,}`, `{,}`, `{"a":"2026-01-01T00:00:00.5+01:00"}`, `[01]`, `{}x`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var c Converter
		err := c.Check(text)
		if valid := json.Valid(text) && utf8.Valid(text); err == nil && !valid || valid && (errors.Is(err, errSyntax) || errors.Is(err, ErrNotUTF8)) {
			t.Fatalf("got %v, but valid is %v", err, valid)
		}
		for s := Fields(text); s.Next(); {
			for kind := range Array {
				normalize := c.Normalizer(&Type{Kind: kind})
				if once, err := normalize(nil, s.Value); err == nil {
					if twice, err := normalize(nil, once); !json.Valid(once) || err == nil && string(once) != string(twice) {
						t.Fatalf("%s as %s gives %s, then %s", s.Value, kind, once, twice)
					}
				}
			}
		}
	})
}

func FuzzParseColumns(f *testing.F) {
	f.Add("`a``b` timestamp(3) with local time zone not null, m MAP<STRING, ARRAY<ROW(x DEC(5), y DOUBLE PRECISION)>>")
	f.Fuzz(func(t *testing.T, text string) {
		columns, _ := ParseColumns(text)
		if again, err := ParseColumns(columns.String()); err != nil || !reflect.DeepEqual(columns, again) {
			t.Fatalf("%s is parsed as %s, %v", columns, again, err)
		}
	})
}

func TestParseColumns_NamesTheMistake(t *testing.T) {
	for text, want := range map[string]string{
		"a BIGNIT": "did you mean BIGINT?", "a INT, a INT": "new column", "a INT b INT": `comma at "b INT"`, "a": "a type",
		"a DECIMAL(2,3)": "from 0 to 2", "a ARRAY<INT": `">" at the end`, "a " + strings.Repeat("ARRAY<", 999): "nesting",
	} {
		if _, err := ParseColumns(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30s: got %v, want %q", text, err, want)
		}
	}
}
