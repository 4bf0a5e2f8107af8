package results

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
)

// A note prints what its pointers refer to.
type note struct {
	Name string
	Text *string
	N    *int
}

func (n note) String() string {
	text, number := "nil", "nil"
	if n.Text != nil {
		text = fmt.Sprintf("<%s>", *n.Text)
	}
	if n.N != nil {
		number = fmt.Sprint(*n.N)
	}
	return fmt.Sprintf("{%s %s %s}", n.Name, text, number)
}

var (
	tabs, spaces  = format.Separator('\t'), format.Separator(' ')
	bare, csvHash = format.Quotes(false), format.Comment("#")
	escapes       = format.BackslashEscapes(true)
	noteColumns   = format.Columns("name", "text", "n")
)

// A spreadsheet pads a title with separators. It is no record, also if the numbers may be empty.
func TestPaddedTitleAboveHeader(t *testing.T) {
	expect[note](t, "Payments of March,,\nPeriod:,Q1,\nname,text,n\nMill,,12\n", nil, "[{Mill nil 12}]")
	expect[note](t, "Payments of March\nname,text,n\nMill\n", options{format.ShortRows()}, "[{Mill nil nil}]")
	expect[note](t, "Bakery,,7\nname,text,n\n", nil, "[]", "above the header")
}

func TestCSVComments(t *testing.T) {
	file := strings.Repeat("# it's \"open\n", 60) + "#a,b,1\nname,text,n\n#b,c,2\r\n\"#c\",\"x\n# y\",3\n\ufeff# next\nd,#,4\n#"
	expect[note](t, file, options{csvHash}, "[{#c <x\n# y> 3} {d <#> 4}]")
	expect[note](t, "// x\na,b,1\n/,c,2\n", options{format.Comment("//"), noteColumns}, "[{a <b> 1} {/ <c> 2}]")
	expect[note](t, "# only\n", options{csvHash}, "[]")
	expect[note](t, "name,text,n\n# note\n", nil, "[]", `format.Comment("#")`)
	expect[note](t, "name,text,n\n# a,b,1\n# note\n", nil, "[{# a <b> 1}]", `format.Comment("#")`)
	cells[string](t, options{csvHash}, map[string]string{"# x": "!is a comment"})
}

func TestCSVShortRows(t *testing.T) {
	const file = "name,text,n\na\nb,x\n\"c\nd\",y,1\ne,z,2,3\n"
	expect[note](t, file, options{format.ShortRows()}, "[{a nil nil} {b <x> nil} {c\nd <y> 1}]", "4 cells")
	expect[note](t, file, nil, "[{c\nd <y> 1}]", "format.ShortRows()", "format.ShortRows()", "4 cells")
	expect[sale](t, "shop name,amount\na\n", options{format.ShortRows()}, "[]", "is no value")
	expect[struct {
		A int
		B int `csv:",optional"`
	}](t, "a,b\n1\n2,3\n", options{format.ShortRows()}, "[{1 0} {2 3}]")
}

// Amazon adds fields to the end of a load balancer's log lines.
func TestLogLinesWithANewLastField(t *testing.T) {
	type hit struct{ Status int }
	const log = "https 200 \"GET / HTTP/1.1\"\nhttps 404 \"GET /a HTTP/1.1\" TID_1 \"a b\"\n"
	o := options{spaces, format.Columns("type", "status", "request")}
	expect[hit](t, log, append(o, format.LongRows()), "[{200} {404}]")
	expect[hit](t, log, o, "[{200}]", "5 cells … format.LongRows()")
	ragged := options{format.LongRows(), format.ShortRows()}
	expect[note](t, "name,text,n\na\nb,x,1,2,3\n", ragged, "[{a nil nil} {b <x> 1}]")

	d := must.Get(format.CSV[hit](o...).NewDecoder())
	err := d.Decode(rules.NewContext(t.Context(), rules.Seventh), []byte("a 1 b c"), new(hit))
	if err == nil || strings.Contains(err.Error(), "LongRows") {
		t.Errorf("the dead letter of release 0.3 has the reason %v", err)
	}
}

// An empty cell too many may be the last column's, pushed aside by a separator in a text.
func TestShiftedRowIsRefused(t *testing.T) {
	type address struct{ Name, City, Note string }
	type priced struct {
		Name  string
		Price int
		Note  string
	}
	const shifted = "4 cells … format.LongRows()"
	expect[address](t, "name,city,note\nSmith, John,Leeds,\n", nil, "[]", shifted)
	expect[address](t, "name,city,note,\nAda,York,x,\nBo,Hull,,\nA, B,Leeds,,\n", nil,
		"[{Ada York x} {Bo Hull }]", "5 cells")
	expect[note](t, "Mill,Ann,7,", options{noteColumns}, "[]", shifted)
	expect[note](t, "Mill,Ann,7,", options{noteColumns, format.LongRows()}, "[{Mill <Ann> 7}]")
	expect[note](t, `"Mill","Ann",7,`, options{noteColumns}, "[{Mill <Ann> 7}]")
	expect[sale](t, "shop name,amount\nMill,7,\n", nil, "[{Mill 7}]")
	expect[priced](t, "name,price,note\nMill,7,fine,\n", nil, "[{Mill 7 fine}]")
}

func TestEmptyCellIsZeroOnlyByTag(t *testing.T) {
	type row struct {
		A int       `csv:"a,omitempty"`
		B time.Time `csv:",omitzero,optional"`
		C int
	}
	expect[row](t, "a,c\n,1\nNA,2\n3,\n", nil, fmt.Sprint([]row{{C: 1}, {C: 2}}), "is no value")
}

func TestTextFormulasAndSingleQuotes(t *testing.T) {
	type row struct{ ID, Name string }
	expect[row](t, "id;name\n=\"000417\";\"=\"\"0\"\"\"\n", nil, "[{000417 0}]")
	expect[row](t, "id;name\n=\"1\"&\"2\";'=\"3\"\n", nil, `[{="1"&"2" ="3"}]`)
	expect[row](t, "id;name\n=\"1\";a\n", options{format.NoFormulaGuard()}, `[{="1" a}]`)
	expect[sale](t, "shop name;amount\na;=\"007\"\n", nil, "[{a 7}]")
	expect[row](t, "id, name\n1, 'Ada'\nx,'Allo 'Allo'\n2,'tis\n", nil,
		"[{x 'Allo 'Allo'} {2 'tis}]", "format.Quotes(true)")
	expect[row](t, "id, name\n1, 'Ada'\n", options{format.Quotes(true)}, "[{1 'Ada'}]")
}

func TestNumbersNeedNoGuard(t *testing.T) {
	type row struct{ V string }
	for text, want := range map[string]string{
		"+4930123": "+4930123", "-1.5e3": "-1.5e3", "+1+1": "'+1+1", "-": "'-", "'+1": "''+1", "'a'": `"'a'"`,
	} {
		got := must.Get(write(nil, row{text}))
		if expect[row](t, got, nil, "[{"+text+"}]"); got != "V\n"+want+"\n" {
			t.Errorf("%s is written as %q", text, got)
		}
	}
}

// The log of release 0.4 is replayed with the values and the bytes of that release.
func TestCSVOfRelease04(t *testing.T) {
	type row struct{ A, B string }
	f, ctx := format.CSV[row](format.Columns("a", "b")), rules.NewContext(t.Context(), rules.Eighth)
	for record, want := range map[string]row{`="1",\N`: {`="1"`, `\N`}, "a,b,": {"a", "b"}, "1,'a'": {"1", "'a'"}} {
		var got row
		if err := must.Get(f.NewDecoder()).Decode(ctx, []byte(record), &got); err != nil || got != want {
			t.Errorf("%s is read as %q, %v", record, got, err)
		}
	}
	if got := must.Get(must.Get(f.NewEncoder()).Append(ctx, nil, &row{"+49", `\N`})); string(got) != `'+49,\N` {
		t.Errorf("the row is written as %s", got)
	}
}

func TestCSVSeparators(t *testing.T) {
	for _, sep := range "\x01\x1f=@+ §¦、" {
		expect[note](t, strings.ReplaceAll("name,text,n\n©,\"a b\",1\n", ",", string(sep)), options{format.Separator(sep)}, "[{© <a b> 1}]")
	}
	expect[note](t, "name   text\tn\n  a   \"\"  1  \n \nb  2\n", options{spaces}, "[{a <> 1}]", "2 cells")
}

func TestLogsWithFields(t *testing.T) {
	type hit struct {
		Date   time.Time
		Path   string `csv:"cs-uri-stem"`
		Agent  string `csv:"cs(User-Agent)"`
		Status int    `csv:"sc-status"`
	}
	const head = "#Software: IIS\r\n#Date: 2026-03-14 00:00:01\r\n#Fields: date cs-uri-stem cs(User-Agent) sc-status\r\n"
	const rows, want = "2026-03-14 /a \"odd 200\r\n2026-03-14 /b - 404\r\n", `[{2026-03-14 00:00:00 +0000 UTC /a "odd 200} {2026-03-14 00:00:00 +0000 UTC /b  404}]`
	o, tabbed := options{csvHash, format.HeaderPrefix("#Fields:"), format.Null("-"), bare, utc}, strings.ReplaceAll(rows, " ", "\t")
	expect[hit](t, head+head+rows+head, o, want)
	expect[hit](t, head+tabbed, o, want) // CloudFront
	expect[hit](t, head+tabbed+head, append(o, tabs), want)
	expect[hit](t, "#fields\tdate\tcs-uri-stem\tcs(User-Agent)\tsc-status\n#types\n"+tabbed, append(o, format.HeaderPrefix("#fields")), want) // Zeek
	expect[hit](t, head+rows+"#Fields: date cs(User-Agent) cs-uri-stem sc-status\n"+rows, o, want, "file: a second header")
	expect[hit](t, "#Fields: date sc-status\n", o, "[]", `file: no column "cs-uri-stem"`)
	expect[hit](t, rows, o, "[]", `file: none of the first 50 rows begins with "#Fields:"`)
	expect[hit](t, head+rows, nil, "[]", "format.Comment … format.HeaderPrefix")
}

func TestNullQuotesAndEscapes(t *testing.T) {
	expect[note](t, "NULL,NULL,NULL\na,\"NULL\",\nb,,1\n", options{format.Null("NULL"), noteColumns}, "[{ nil nil} {a <NULL> nil} {b <> 1}]")
	expect[sale](t, "shop name,amount\na,-999\n", options{format.Null("-999")}, "[]", `"-999" is no value`)
	expect[note](t, "name\ttext\tn\n\"Heroes\"\t\"open\t1\n '=x \t\\N\t\\N\n", options{bare, format.Null(`\N`)}, `[{"Heroes" <"open> 1} { '=x  nil nil}]`)
	expect[note](t, "name\ttext\tn\n\"a\" b\t\t1\n", nil, "[]", "format.Quotes(false)")

	mysql := options{tabs, bare, escapes, noteColumns}
	expect[note](t, "a\\\tb\\\nc\rd\t\\\\N\t\\N\n\\0\\Z\\t\\\\\t\\N\t1\r\n\t\t\n", mysql, "[{a\tb\nc\rd <\\N> nil} {\x00\x1a\t\\ nil 1} { <> nil}]")
	expect[note](t, "\\x41\t\t\n\\101\t\t\na\t\t1\\", mysql, "[]", "no known escape", "no known escape", "no known escape")
	const enclosed = `"a\"b\\","c""d",\N` + "\n"
	expect[note](t, enclosed, options{escapes, noteColumns}, `[{a"b\ <c"d> nil}]`)
	expect[note](t, enclosed, options{noteColumns}, "[]", "format.BackslashEscapes(true)")
	if _, err := write(options{bare}, struct{ A, B string }{"b", "a"}); err == nil {
		t.Error("a row like a header is written without quotes")
	}
	expect[struct{ A string }](t, "x\n\na\n", options{escapes, format.Columns("a")}, "[{x} {} {a}]")
}

func TestNoFormulaGuard(t *testing.T) {
	o := options{format.NoFormulaGuard()}
	got := must.Get(write(o, sale{"+4930123", 1}, sale{"'=x", 2}))
	if expect[sale](t, got, o, "[{+4930123 1} {'=x 2}]"); got != "ShopName,Amount\n+4930123,1\n'=x,2\n" {
		t.Errorf("%q", got)
	}
}

func TestIncompleteDates(t *testing.T) {
	for layout, c := range map[string][2]string{
		time.Stamp: {"Mar  4 10:15:20", "!has no year"}, "02.01.": {"04.03.", "!has no year"}, "January": {"March", "!has no day and no year"},
		"2006 02": {"2026 04", "!has no month"}, "2006-01 15:04": {"2026-03 10:15", "!has no day"},
		"15:04": {"10:15", "0000-01-01T10:15:00Z"}, "2006-01": {"2026-03", "2026-03-01T00:00:00Z"}, "2006": {"2026", "2026-01-01T00:00:00Z"},
		"06 002": {"26 063", "2026-03-04T00:00:00Z"},
	} {
		cells[time.Time](t, options{utc, format.TimeLayout(layout)}, map[string]string{c[0]: c[1], "2026-03-14T12:05:00Z": "2026-03-14T12:05:00Z"})
	}
}

// The log of release 0.2 is replayed with the same values, and the same words in its dead letters.
func TestCSVEarlierRules(t *testing.T) {
	type row struct {
		At time.Time
		N  int
	}
	for _, r := range []rules.Rules{rules.Sixth, rules.Latest} {
		d := must.Get(format.CSV[row](utc, format.TimeLayout("02.01."), format.Columns("at", "n")).NewDecoder())
		ctx := rules.NewContext(t.Context(), r)
		date, short := d.Decode(ctx, []byte("04.03.,1"), new(row)), d.Decode(ctx, []byte("x"), new(row))
		if old := r == rules.Sixth; (date == nil) != old || bolt.IsPermanent(date) == old || strings.HasSuffix(short.Error(), "or remove it") != old {
			t.Errorf("rules %d: %v; %v", r, date, short)
		}
	}
}

func TestErrorsNameTheDialect(t *testing.T) {
	columns := options{tabs, noteColumns}
	for _, word := range []string{`\N`, "NULL"} {
		record := "a\t" + word + "\t1"
		expect[note](t, record, columns, "[]", "format.Null(`"+word+"`)")
		expect[note](t, record, append(columns, format.Null(word)), "[{a nil 1}]")
		expect[note](t, record, append(columns, format.Null("")), "[{a <"+word+"> 1}]")
	}
	expect[note](t, "NULL\tC:\\temp\t1\n# a\t\"b\"\t2\n", columns, `[{NULL <C:\temp> 1} {# a <b> 2}]`)
	expect[note](t, "# a\n", append(columns, format.ShortRows()), "[]", `format.Comment("#")`)

	w3c := options{format.HeaderPrefix("#Fields:"), format.ShortRows(), bare}
	const log = "#Fields: name text n\n#Date: 2026-01-31\n"
	expect[note](t, log, w3c, "[]", `format.Comment("#")`)
	expect[note](t, log, append(w3c, format.Comment("")), "[{#Date: <2026-01-31> nil}]")
	expect[note](t, "#Fields: name text n\na b 1 c\n", w3c, "[]", "let no value have")
}

var pieces = []string{
	"a", "name", "Text", "n", "NULL", "-", "#", "#Fields:", `\N`, `\`, `\.`, `"`, "'", "=1", " ", "\t", "\n", "\r", ",", "§", "©", "\u00a0", "0", "\b", "\x1a",
}

func randomText(r *rand.Rand) (text string) {
	for range r.IntN(4) {
		text += pieces[r.IntN(len(pieces))]
	}
	return text
}

func randomNote(r *rand.Rand) note {
	return note{randomText(r), []*string{nil, new(randomText(r))}[min(r.IntN(4), 1)], []*int{nil, new(r.IntN(9) - 4)}[r.IntN(2)]}
}

// In each dialect a value is refused or read back, and any text is read alike while it grows.
func TestDialectsReadBack(t *testing.T) {
	type texts struct{ Name, Text string }
	seeds, written := nightly.Seeds(1000, 50_000), 0
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		o := options{format.Separator([]rune(",\t §")[r.IntN(4)])}
		for _, choice := range []options{
			{bare}, {escapes}, {csvHash}, {format.ShortRows()}, {format.NoFormulaGuard()},
			{noteColumns, format.HeaderPrefix("#Fields:")}, {format.Null("NULL"), format.Null("-"), format.Null("")},
		} {
			if r.IntN(2) == 0 {
				o = append(o, choice[r.IntN(len(choice))])
			}
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			written += readsBack(t, o, randomNote(r)) + readsBack(t, o, texts{randomText(r), randomText(r)})
			head := must.Get(write[note](o))
			readAll[note](t, head+randomText(r)+randomText(r)+randomText(r)+randomText(r), o...)
		})
	}
	if written < seeds*3/2 {
		t.Errorf("only %d of %d values were written", written, 2*seeds)
	}
}

func readsBack[T any](t *testing.T, o options, v T) int {
	text, err := write(o, v, v)
	if err != nil {
		return 0
	}
	if got := readAll[T](t, text, o...); !reflect.DeepEqual(got.values, []T{v, v}) || got.errs != nil {
		t.Errorf("%q is written as %q, and read as %q, %q", fmt.Sprint(v), text, fmt.Sprint(got.values), got.errs)
	}
	return 1
}
