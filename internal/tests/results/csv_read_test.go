package results

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

type options = []format.CSVOption

var (
	berlin = must.Get(time.LoadLocation("Europe/Berlin"))
	utc    = format.Zone(time.UTC)
)

// A result is what a file gives.
type result[T any] struct {
	values []T
	errs   []string // of records, and last that of the file
	ends   []int    // of the header, and of each record
}

// read reads a file as a source does, from an offset on. It is shown step more bytes whenever it
// asks.
func read[T any](f format.Format[T], text string, step, from int) (r result[T]) {
	d := must.Get(f.NewDecoder())
	file, data := d.(format.FileDecoder), []byte(text)
	at, shown := -1, 0
	for at < 0 {
		shown = min(shown+step, len(data))
		var err error
		if at, err = file.Header(data[:shown:shown], shown == len(data)); err != nil {
			return result[T]{errs: []string{"file: " + err.Error()}}
		} else if at < 0 && shown == len(data) {
			panic("Header wants more than all")
		}
	}
	at = max(at, from)
	shown = max(shown, at)
	for r.ends = []int{at}; at < len(data); {
		size, record, err := file.Split(data[at:shown:shown], shown == len(data))
		switch {
		case err != nil:
			r.errs = append(r.errs, "file: "+err.Error())
			return r
		case size == 0 && shown == len(data):
			panic("Split wants more than all")
		case size == 0:
			shown = min(shown+step, len(data))
		}
		if at += size; record != nil {
			var v T
			if err := d.Decode(context.Background(), record, &v); err != nil {
				r.errs = append(r.errs, err.Error())
			} else {
				r.values = append(r.values, v)
			}
			r.ends = append(r.ends, at)
		}
	}
	return r
}

// readAll reads a file, and expects the same if it grows byte by byte, and from behind each
// record.
func readAll[T any](t *testing.T, text string, o ...format.CSVOption) result[T] {
	t.Helper()
	f := format.CSV[T](o...)
	whole := read(f, text, len(text), 0)
	if grown := read(f, text, 1+len(text)/500, 0); !reflect.DeepEqual(grown, whole) {
		t.Fatalf("%.300q gives\n%+v, and while it grows\n%+v", text, whole, grown)
	}
	for i, end := range whole.ends[:min(len(whole.ends), 10)] {
		rest := read(f, text, len(text), end)
		if !endsWith(whole.values, rest.values) || !endsWith(whole.errs, rest.errs) || !reflect.DeepEqual(rest.ends, whole.ends[i:]) {
			t.Fatalf("%.300q gives\n%+v, and from byte %d\n%+v", text, whole, end, rest)
		}
	}
	return whole
}

func endsWith[T any](all, end []T) bool {
	return len(end) == 0 || len(end) <= len(all) && reflect.DeepEqual(all[len(all)-len(end):], end)
}

// expect compares the values of a file, as %v prints them, and its errors by parts of them.
func expect[T any](t *testing.T, text string, o options, values string, errs ...string) {
	t.Helper()
	got := readAll[T](t, text, o...)
	ok := fmt.Sprint(got.values) == values && len(got.errs) == len(errs)
	for i := 0; ok && i < len(errs); i++ {
		for part := range strings.SplitSeq(errs[i], " … ") {
			ok = ok && strings.Contains(got.errs[i], part)
		}
	}
	if !ok {
		t.Errorf("%.200q gives %.300s and the errors %q, want %.300s and %q", text, fmt.Sprint(got.values), got.errs, values, errs)
	}
}

type sale struct {
	ShopName string
	Amount   float64
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	for name, text := range map[string]string{
		"plain":               "shop name,amount\nCafé,1.5\nB,-2\n",
		"no last line end":    "shop name,amount\nCafé,1.5\nB,-2",
		"CRLF":                "shop name,amount\r\nCafé,1.5\r\nB,-2\r\n",
		"CR":                  "shop name,amount\rCafé,1.5\rB,-2\r",
		"semicolons":          "shop name;amount\nCafé;1,5\nB;-2\n",
		"tabs":                "shop name\tnote\tamount\nCafé\t\t1.5\nB\t\t-2\n",
		"pipes":               "shop name|amount\nCafé|1.5\nB|-2\n",
		"sep line":            "sep=^\r\nshop name^amount\nCafé^1.5\nB^-2\n",
		"commas in names":     "a, b, c, d;shop name;amount\n;Café;1,5\n;B;-2\n",
		"names":               " SHOP_NAME\u00a0,A-mount \nCafé,1.5\nB,-2\n",
		"order and others":    "x,amount,x,,ShopName\n1,1.5,2,,Café\n,-2,,y,B\n",
		"line break in name":  "\"Shop\r\nname\",amount\nCafé,1.5\nB,-2\n",
		"title":               "Sales, by amount\n\"Q1\nExported,today\n,\n\nshop name,amount\nCafé,1.5\nB,-2\n",
		"group names":         "who,how much\nshop name,amount\nCafé,1.5\nB,-2\n",
		"empty rows":          "\n;;\nshop name;amount\n\nCafé;1.5\n;;;\n  \n\"\";\"\"\nB;-2\n\r\n;",
		"quotes":              "\"shop name\",\"amount\"\n\"Café\",\"1,5\"\n\"B\",\" -2 \"\n",
		"spaces":              "shop name, amount\n\u00a0Café , \"1.5\"\u00a0\n\tB,\u202f-2\n",
		"trailing separators": "shop name,amount,\nCafé,1.5,\nB,-2\n",
		"only in the rows":    "shop name,amount\nCafé,1.5,\nB,-2,,\n",
		"concatenated":        "Sales\nshop name,amount\nCafé,1.5\n\ufeffSales\nshop name,amount\n\ufeff\"Shop_Name\",AMOUNT,\nB,-2\n",
	} {
		t.Run(name, func(t *testing.T) { expect[sale](t, text, nil, "[{Café 1.5} {B -2}]") })
	}
	for _, empty := range []string{"", "\n\r\n", ",,\n", "shop name,amount", "shop name,amount\n\n"} {
		expect[sale](t, empty, nil, "[]")
	}
	expect[sale](t, "shop name,amount\n\" a,\r\n\"\"b\"\"\",1\n5\" disk,2\n'=A1,3\n'tis,4\n", nil, "[{ a,\r\n\"b\" 1} {5\" disk 2} {=A1 3} {'tis 4}]")
	expect[sale](t, "shop name:amount\nA:1\n", options{format.Separator(':')}, "[{A 1}]")
	expect[struct{ Größe int }](t, "GRO\u0308ßE\n1\ngröße\n2\n", nil, "[{1} {2}]")
}

func TestCSVBadFiles(t *testing.T) {
	expect[struct{ A, B, C int }](t, "a,b,c\nb,a,x\n1,2,3\n", nil, "[]", "file: a second header")
	for text, want := range map[string]string{
		"Sales\nshop name;total;day\nA;1;2\n":             `file: no column "Amount": the header has "shop name", "total", "day" … optional`,
		"A,1\nB,2\n":                                      `no header with the columns "ShopName", "Amount" … withheld … format.Columns`,
		"shop name,amount,Amount\n":                       `columns 2 and 3, "amount" and "Amount"`,
		"A,1.234\nshop name,amount\nB,2\n":                `"A,1.234" stands above the header`,
		"s\x00h\x00o\x00p\x00\n\x00":                      "UTF-16 without a byte order mark",
		"shop name,amount,w\xe4hrung\n":                   "is not UTF-8 … format.Windows1252()",
		"\"shop name,amount\n":                            "stray quote",
		"shop name,amount,\"note\nA,1,x\nB,2,5\"\n":       `a quote in the header encloses the row "A,1,x"`,
		strings.Repeat("x\n", 50) + "shop name,amount\n":  "first 50 rows",
		"shop name,amount\namount,shop name\n1,2\n":       `file: a second header has the columns "amount", "shop name"`,
		"shop name,amount" + strings.Repeat(",x", 20_000): "more than 16384 columns",
	} {
		expect[sale](t, text, nil, "[]", want)
	}
}

func TestCSVTotals(t *testing.T) {
	const sheet = "no,shop name,amount,count\n1,Total,1,1\n,Total,2,many\n,\"Total\",3,1\n,TOTAL:,6,2\nSumme,,6,\n"
	expect[sale](t, sheet, nil, "[{Total 1} {Total 2} {Total 3}]", `"TOTAL:" … format.KeepTotals()`, `column "no": "Summe"`)
	expect[sale](t, sheet, options{format.KeepTotals()}, "[{Total 1} {Total 2} {Total 3} {TOTAL: 6} { 6}]")
	expect[sale](t, "\"shop name\",\"amount\"\n\"Total\",\"6\"\n", nil, "[]", "row of totals")

	e, v := must.Get(format.CSV[sale]().NewEncoder()), sale{"Total", 1.234}
	expect[sale](t, "shop name,amount\n"+string(must.Get(e.Append(t.Context(), nil, &v))), nil, "[{Total 1.234}]")
}

func TestFullWidthFormula(t *testing.T) {
	e, v := must.Get(format.CSV[sale]().NewEncoder()), sale{"＝1+1", 1}
	row := string(must.Get(e.Append(t.Context(), nil, &v)))
	if expect[sale](t, "shop name,amount\n"+row, nil, "[{＝1+1 1}]"); row[0] != '\'' {
		t.Errorf("%q is a formula", row)
	}
}

// A bad row costs only itself.
func TestCSVBadRows(t *testing.T) {
	for row, want := range map[string]string{
		"A":          `the row has only the cell "A", and the header has 2`,
		"A,1,5":      `the row has 3 cells, and the header has 2 … in quotes`,
		"A,":         `column "amount": "" is no value … Amount a *float64`,
		"A,n/a":      `"n/a" is no value`,
		"Total,?":    "row of totals",
		"\"A,1":      `column "shop name" begins with a quote that is not closed`,
		"A,\"1":      `column "amount" begins with a quote`,
		"\"A\" B,1":  "goes on behind its closing quote",
		"Caf\xe9,1":  `column "shop name": "Caf\xe9" is not UTF-8 … format.Windows1252()`,
		"A,1\xa0234": "is not UTF-8",
	} {
		expect[sale](t, "shop name,amount\nX,1\n"+row+"\nY,2\nZ,3\n", nil, "[{X 1} {Y 2} {Z 3}]", want)
	}
	expect[sale](t, "shop name,amount\n\"A,1\nY,2\n\"Z\",3\n", nil, "[{Y 2} {Z 3}]", "quote")
	expect[sale](t, "shop name,amount\n\"A,1\nY,2\n5\",3\nZ,4\n", nil, "[{Z 4}]", "enclose 3 lines that read as rows")
	expect[sale](t, "shop name,amount\n\"A,1\nY,2\n5\",\"3\"\n", nil, "[{A,1\nY,2\n5 3}]")
	expect[sale](t, "shop name,amount\n\"Main St, North\nTown, State\",3\n", nil, "[{Main St, North\nTown, State 3}]")
	expect[sale](t, "amount,shop name\n1,5,\n2,B,\n", nil, "[{B 2}]", `"1,5" may be one number or two cells`)
	expect[sale](t, "amount,shop name,\n1,5,\n", nil, "[{5 1}]")
	expect[sale](t, "shop name;amount;w\xe4hrung\nCaf\xe9 \x80;1\xa0234,5;\nCafé;1;\nshop name;amount;w\xe4hrung\n",
		options{format.Windows1252()}, "[{Café € 1234.5} {Café 1}]")
}

// Text has no type that would tell it from a header.
func TestTablesOfText(t *testing.T) {
	type pair struct{ Key, Value string }
	expect[pair](t, "key,value\na,b\nKEY,Value\n\"key\",\"value\"\nkey,c\n,\n\"\",\n", nil, "[{a b} {key value} {key c} { }]")
	expect[pair](t, "key,value\na,b\nvalue,key\nc,d\n", nil, "[{a b}]", "file: a second header")
	expect[pair](t, "a,b\nkey,value\n", nil, "[]", "above the header")
	expect[struct{ Word string }](t, "word\nWord\nword\n\"word\"\n", nil, "[{Word} {word}]", "or its header again")
}

func TestLimitOfARecord(t *testing.T) {
	const limit = 512 << 10
	f, long := format.CSV[sale](), strings.Repeat("x", limit-2)
	for _, step := range []int{limit / 3, 4 * limit} {
		r := read(f, "shop name,amount\n"+long+",1\r\n"+long+",12\nA,1\n", step, 0)
		if len(r.values) != 1 || fmt.Sprint(r.errs) != "[file: a row has more than 512 KiB, which is the limit]" {
			t.Errorf("%d values and %q", len(r.values), r.errs)
		}
	}
	// A file that goes on growing is not waited for beyond the limit.
	d := must.Get(f.NewDecoder()).(format.FileDecoder)
	must.Get(d.Header([]byte("shop name,amount\n"), false))
	if size, _, err := d.Split([]byte("\"A,1\n"+strings.Repeat("B,2\n", limit/4)), false); size != 5 || err != nil {
		t.Errorf("a stray quote takes %d bytes (%v)", size, err)
	}
}

// cell decodes one value, and returns it or its error as text.
func cell[V any](text string, o ...format.CSVOption) string {
	d := must.Get(format.CSV[struct{ V V }](append(o, format.Columns("v"), format.Separator('|'))...).NewDecoder())
	var v struct{ V V }
	if err := d.Decode(context.Background(), []byte(text), &v); err != nil {
		return "error: " + err.Error()
	}
	if t, ok := any(v.V).(time.Time); ok {
		return t.Format(time.RFC3339Nano)
	}
	if p := reflect.ValueOf(v.V); p.Kind() == reflect.Pointer && !p.IsNil() && p.Elem().Kind() != reflect.Struct {
		return fmt.Sprint("&", p.Elem())
	}
	return fmt.Sprint(v.V)
}

// cells expects values, or with ! before it a part of an error.
func cells[V any](t *testing.T, o options, want map[string]string) {
	t.Helper()
	for text, want := range want {
		got := cell[V](text, o...)
		if part, isErr := strings.CutPrefix(want, "!"); got != want && !(isErr && strings.HasPrefix(got, "error: ") && strings.Contains(got, part)) {
			t.Errorf("%q as %v is %s, want %s", text, reflect.TypeFor[V](), got, want)
		}
	}
}

func TestCSVNumbers(t *testing.T) {
	cells[float64](t, nil, map[string]string{
		"12": "12", "+1.5": "1.5", "1,5": "1.5", ".5": "0.5", "0.123": "0.123", "0,123": "0.123", "1234.567": "1234.567", "1.2345": "1.2345",
		"1,234.5": "1234.5", "1.234,5": "1234.5", "1 234,567": "1234.567", "1\u00a0234": "1234", "1'234.50": "1234.5",
		"1.234.567": "1.234567e+06", "1,234,567": "1.234567e+06", "1,23,456.5": "123456.5", "1.234e3": "1234", "1,5E-1": "0.15",
		"−5": "-5", "(5.25)": "-5.25", "5.25-": "-5.25", "0.1234567890123456789": "0.12345678901234568",
		"1.234":    `!column "v": "1.234" is ambiguous: '.' may stand before decimals or between thousands: give format.DecimalPoint()`,
		"-123,456": "!format.DecimalComma()", "1,2,3": "!separators", "1.234.5": "!separators", "12 34": "!separators", "5,-": "!separators",
		"1,234.567,8": "!separators", "NaN": "!no number", "inf": "!no number", "5 kg": "!no number", "$5": "!no number", "5%": "!no number",
		"0x10": "!no number", "-": "!no number", "--5": "!no number", "(-5)": "!no number", "1e": "!no number", "#DIV/0!": "!no number",
		"１２": "!full-width", "1e999": "!out of the range",
	})
	cells[float64](t, options{format.DecimalPoint()}, map[string]string{"1.234": "1.234", "1,234": "1234", "1,5": "!does not fit", "1.234.567": "!does not fit"})
	cells[float64](t, options{format.DecimalComma()}, map[string]string{"1.234": "1234", "1,234": "1.234", "1.5": "!does not fit", "1,234.5": "!does not fit"})
	cells[int64](t, nil, map[string]string{
		"007": "7", "12.0": "12", "1.2e3": "1200", "1,234,567": "1234567", "-0": "0", "0e999": "0", "1.000": "!ambiguous", "1.5": "!no whole number",
		"9223372036854775807": "9223372036854775807", "-9223372036854775808": "-9223372036854775808",
		"9223372036854775808": "!range", "-9223372036854775809": "!range", "18446744073709551617": "!range", "1.23457E+11": "!lost its last digits",
	})
	cells[uint8](t, nil, map[string]string{"255": "255", "256": "!range of uint8", "-1": "!range"})
	cells[float32](t, nil, map[string]string{"0.1": "0.1", "1e39": "!range"})
}

func TestCSVOtherValues(t *testing.T) {
	cells[bool](t, nil, map[string]string{"TRUE": "true", "Yes": "true", "1": "true", "FALSCH": "false", "n": "false", "2": "!no boolean", "": "!no value"})
	cells[*int](t, nil, map[string]string{"": "<nil>", `""`: "<nil>", "NULL": "<nil>", `\N`: "<nil>", "0": "&0", "x": "!no number"})
	cells[*string](t, nil, map[string]string{"": "<nil>", `""`: "&", "NA": "&NA"})
	cells[time.Duration](t, nil, map[string]string{"1h30m": "1h30m0s", "90": "!no duration"})
	cells[netip.Addr](t, nil, map[string]string{" 10.0.0.1 ": "10.0.0.1", "10.0.0": "!is no netip.Addr"})
	cells[*big.Int](t, nil, map[string]string{"-5": "-5", "": "<nil>"})
}

func TestCSVTimes(t *testing.T) {
	const day, noon = "2026-03-14T00:00:00Z", "2026-03-14T12:05:00Z"
	cells[time.Time](t, options{utc}, map[string]string{
		"2026-03-14": day, "2026/3/14": day, "20260314": day, "14.03.2026": day, "14/03/2026": day, "3/14/2026": day, "14-Mar-2026": day,
		"March 14, 2026": day, "Sat, 14 Mar 2026": day, "14. March 2026": day, "Mar 14, 26": day,
		"2026-03-14 12:05": noon, "2026-03-14T12:05:00": noon, "20260314T120500Z": noon, "3/14/2026, 12:05\u202fPM": noon, "14.03.2026 12:05:00,0": noon,
		"2026-03-14T13:05:00+01:00": noon, "2026-03-14 06:35:00-0530": noon, "2026-03-14 13:05:00+01": noon, "14/Mar/2026:13:05:00 +0100": noon,
		"2026-03-14 13:05:00 +0100 CET": noon, "Sat, 14 Mar 2026 12:05:00 GMT": noon, "3/14/2026 12:00 am": day,
		"2026-03-14 00:00:00.1234567891": "2026-03-14T00:00:00.123456789Z", "04.03.2026": "2026-03-04T00:00:00Z", "4/4/2026": "2026-04-04T00:00:00Z",
		"03/04/2026": `!column "v": "03/04/2026" is ambiguous: the day or the month may be first: give format.DayFirst() or format.MonthFirst()`,
		"14/03/26":   "!two digits", "14-Mar-26": "!two digits", "03.14.2026": "!format.MonthFirst()", "2026-02-29": "!no day", "2026-14-03": "!no day",
		"14/14/2026": "!no day", "46095": "!excel", "46095,5": "!excel", "1773446400": `!"unix"`, "14032026": "!is a number",
		"2026-03-14 12:05 CST": "!abbreviation", "2026-03-14 24:00": "!no date", "2026-03-14 13:05 PM": "!no date", "12:05": "!no date",
		"Mar 4 10:15:20": "!no date", "2026-03": "!no date", "2026-03-14 12:05 +1 PM": "!no date", "2026-03-14 x": "!no date",
	})
	cells[time.Time](t, nil, map[string]string{"2026-03-14T13:05:00+01:00": noon, "2026-03-14 12:05": "!format.Zone", "2026-03-14": "!format.Zone"})
	cells[time.Time](t, options{utc, format.DayFirst()}, map[string]string{
		"03/04/2026": "2026-04-03T00:00:00Z", "14/3/26": day, "14-Mar-26": day, "1.1.69": "1969-01-01T00:00:00Z", "3/14/2026": "!does not fit", "2026-03-14": day,
	})
	cells[time.Time](t, options{utc, format.MonthFirst()}, map[string]string{"03/04/2026": "2026-03-04T00:00:00Z", "3.14.26": day, "14/3/2026": "!does not fit"})
	cells[time.Time](t, options{utc, format.TimeLayout("06-02-01 15h04")}, map[string]string{"26-14-03 12h05": noon, noon: noon, "2026-03-14": "!does not fit"})
	cells[time.Time](t, options{utc, format.TimeLayout("excel")}, map[string]string{"46095": day, "46095,5034722222": noon, "2026": "!does not fit"})
	cells[time.Time](t, options{format.TimeLayout("unix")}, map[string]string{"1773446400": day, "-1.5": "1969-12-31T23:59:58.5Z", "1773446400000": "!does not fit"})
	cells[time.Time](t, options{format.TimeLayout("unixmilli")}, map[string]string{"1773446400000": day, "1773446400": "!does not fit"})

	cells[time.Time](t, options{format.Zone(berlin)}, map[string]string{
		"2026-03-29 01:59": "2026-03-29T01:59:00+01:00", "2026-03-29 02:00": "!does not exist in Europe/Berlin", "2026-03-29 03:00": "2026-03-29T03:00:00+02:00",
		"2026-10-25 02:30": "!format.EarlierTime()", "2026-10-25 02:30+01:00": "2026-10-25T02:30:00+01:00", "2026-10-25 03:00": "2026-10-25T03:00:00+01:00",
	})
	cells[time.Time](t, options{format.Zone(berlin), format.EarlierTime()}, map[string]string{"2026-10-25 02:30": "2026-10-25T02:30:00+02:00"})
	cells[time.Time](t, options{format.Zone(berlin), format.TimeLayout("2006 01 02 15")}, map[string]string{"2026 03 29 02": "!does not exist"})
	cells[time.Time](t, options{format.Zone(must.Get(time.LoadLocation("America/Santiago")))},
		map[string]string{"2026-09-06": "2026-09-06T01:00:00-03:00", "2026-09-06 00:00": "!does not exist"})
}

// What the clocks of a zone show is read as that time, or as ambiguous, by one decoder for a whole
// year.
func TestEachHourOfAYear(t *testing.T) {
	for name, want := range map[string]int{"Europe/Berlin": 2, "America/Santiago": 2, "Pacific/Auckland": 2, "Pacific/Kiritimati": 0} {
		zone := must.Get(time.LoadLocation(name))
		d := must.Get(format.CSV[struct{ At time.Time }](format.Columns("at"), format.Zone(zone)).NewDecoder())
		twice := 0
		for at := time.Date(2026, 1, 1, 0, 30, 0, 0, zone); at.Year() == 2026; at = at.Add(time.Hour) {
			var v struct{ At time.Time }
			if err := d.Decode(t.Context(), at.AppendFormat(nil, time.DateTime), &v); err != nil && strings.Contains(err.Error(), "twice") {
				twice++
			} else if !v.At.Equal(at) {
				t.Fatalf("%v is read as %v (%v)", at, v.At, err)
			}
		}
		if twice != want {
			t.Errorf("%s: %d hours are ambiguous, want %d", name, twice, want)
		}
	}
}

func TestCSVFields(t *testing.T) {
	type base struct{ ID int }
	type row struct {
		base
		Price  struct{ Net int } `csv:"Price (EUR)"`
		Note   string            `csv:"a,b,optional"`
		Cache  []int             `csv:"-"`
		hidden int
	}
	expect[row](t, "id;price (eur).net\n1;2\n", nil, "[{{1} {2}  [] 0}]")
	expect[row](t, "a,b;id;price (eur).net;cache;hidden\nx;1;2;3;4\n", nil, "[{{1} {2} x [] 0}]")
	_ = row{}.hidden
}

type (
	ownTime  struct{ _ time.Time }
	onlyText int
)

func (onlyText) MarshalText() ([]byte, error) { return nil, nil }

func csvRefusal[T any](o ...format.CSVOption) error {
	_, err := format.CSV[T](o...).NewDecoder()
	return err
}

func TestCSVRefused(t *testing.T) {
	type twice struct {
		AB int
		C  int `csv:"a_b"`
	}
	for want, err := range map[string]error{
		"want a struct":                  csvRefusal[[]string](),
		"no exported field":              csvRefusal[struct{}](),
		"field A of type []int":          csvRefusal[struct{ A []int }](),
		"field A of type results.ownTim": csvRefusal[struct{ A ownTime }](),
		"no method UnmarshalText":        csvRefusal[struct{ A onlyText }](),
		"fields AB and C":                csvRefusal[twice](),
		`Columns lacks "Amount"`:         csvRefusal[sale](format.Columns("shop name")),
		"columns 2 and 3":                csvRefusal[sale](format.Columns("shop name", "amount", "amount")),
		"given no name":                  csvRefusal[sale](format.Columns()),
		`Separator('"')`:                 csvRefusal[sale](format.Separator('"')),
		"time.Local differs":             csvRefusal[sale](format.Zone(time.Local)),
		"location is nil":                csvRefusal[sale](format.Zone(nil)),
		"abbreviation":                   csvRefusal[sale](format.TimeLayout(time.RFC1123)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestSingleRecords(t *testing.T) {
	var v sale
	if err := must.Get(format.CSV[sale]().NewDecoder()).Decode(t.Context(), []byte("A,1"), &v); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "format.Columns") {
		t.Errorf("without columns: %v", err)
	}
	f := format.CSV[sale](format.Columns("amount", "", "shop name"))
	d, record := must.Get(f.NewDecoder()), []byte("1.5,x,A\r\n")
	must.Do(t, d.Decode(t.Context(), record, &v))
	if clear(record); v != (sale{"A", 1.5}) {
		t.Errorf("%v", v)
	}
	err := errors.Join(d.Decode(t.Context(), []byte("1,,A\n2,,B"), &v), d.Decode(t.Context(), []byte("1;;A"), &v))
	if text := fmt.Sprint(err); !strings.Contains(text, "several rows") || !strings.Contains(text, "format.Separator") {
		t.Error(err)
	}
	if got := must.Get(must.Get(f.NewEncoder()).Append(t.Context(), nil, &v)); string(got) != "1.5,,A" {
		t.Errorf("%s", got)
	}
	expect[sale](t, "A,1\nshop name,amount\nB,2\n", options{format.Columns("shop name", "amount")}, "[{A 1} {B 2}]")
}

type order struct {
	At     time.Time
	ID     int64
	Shop   string
	Amount float64
	Items  int
	Paid   bool
}

// readRow returns a function that splits and decodes a row of six fields.
func readRow(t testing.TB) func() {
	d := must.Get(format.CSV[order](format.Zone(berlin)).NewDecoder())
	file, text := d.(format.FileDecoder), []byte("2026-03-14 12:05:00,1234567,\"Café Müller\",1234.50,3,true\r\n")
	must.Get(file.Header([]byte("at,id,shop,amount,items,paid\n"), true))
	var v order
	return func() {
		_, record, _ := file.Split(text, false)
		if err := d.Decode(context.Background(), record, &v); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyStringsAreAllocated(t *testing.T) {
	if n := testing.AllocsPerRun(100, readRow(t)); n != 1 {
		t.Errorf("%v allocations to read a row with one string", n)
	}
	e, v := must.Get(format.CSV[order]().NewEncoder()), order{time.Now(), 1, "=Café", 1.234, 3, true}
	var row []byte
	if n := testing.AllocsPerRun(100, func() { row, _ = e.Append(context.Background(), row[:0], &v) }); n != 0 {
		t.Errorf("%v allocations to write a row", n)
	}
}

func BenchmarkCSVRead(b *testing.B) {
	b.ReportAllocs()
	for row := readRow(b); b.Loop(); {
		row()
	}
}

// A German spreadsheet may be saved with commas between its cells, so these do not decide.
func TestPointBetweenCommas(t *testing.T) {
	const file = "shop name,amount\nA,1.234\n"
	expect[sale](t, file, nil, "[]", "ambiguous")
	expect[sale](t, file, options{format.DecimalPoint()}, "[{A 1.234}]")
	expect[sale](t, file, options{format.DecimalComma()}, "[{A 1234}]")
}
