package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
)

// The sales at 23:30 and 22:30 UTC are of the next day in Berlin, whose clocks change between
// them.
const sums = `Day,Shop,Amount
2026-03-28,Café Müller,1234.6
2026-03-28,"Smith, Jones",19.99
2026-03-29,Café Müller,36.75
2026-03-29,"Smith, Jones",250
2026-03-30,"Smith, Jones",7.5
2026-04-03,Café Müller,18.2
`

// run returns the output for a file, which has the path of the sample.
func run(t *testing.T, text string, options ...askback.Option) (string, *askback.Report, error) {
	t.Chdir(t.TempDir())
	const path = "examples/dailysums/sales.csv"
	must.Do(t, os.MkdirAll(filepath.Dir(path), 0o777))
	must.Do(t, os.WriteFile(path, []byte(text), 0o666))
	report, err := askback.Run(t.Context(), must.Get(build(nil)), options...)
	if err != nil {
		return "", report, err
	}
	return string(must.Get(os.ReadFile("dailysums.csv"))), report, nil
}

func TestSampleAsPeopleSaveIt(t *testing.T) {
	sample := string(must.Get(os.ReadFile("sales.csv")))
	with := func(oldnew ...string) string { return strings.NewReplacer(oldnew...).Replace(sample) }
	unicodeText := []byte{0xFF, 0xFE}
	for _, u := range utf16.Encode([]rune(with(", ", ", ", ",", "\t", "\n", "\r\n"))) {
		unicodeText = append(unicodeText, byte(u), byte(u>>8))
	}
	for name, c := range map[string]struct{ text, err string }{
		"as it is":      {text: sample},
		"German Excel":  {text: "\ufeffsep=;\r\nUmsatz;;;\r\n" + with(", ", ", ", ",", ";", "1234.", "1.234,", ".", ",", "2026-04-03", "03.04.2026", "\n", "\r\n") + ";;;\r\n"},
		"UTF-16":        {text: string(unicodeText)},
		"old Mac":       {text: with("\n", "\r", "é Müller,0", "e\u0301\u00a0Müller,0")},
		"day or month":  {with("2026-04-03", "03/04/2026"), `sales.csv:9: column "Sold at": "…" is ambiguous`},
		"Windows-1252":  {with("é", "\xe9"), "format.Windows1252()"},
		"row of totals": {sample + "Total,,1567.04,21\n", "row of totals"},
		"row of units":  {with("Items\n", "Items\n,,EUR,pieces\n"), "row of units"},
		"other column":  {with("Amount", "Price"), `no column "Amount": the header has "Sold at", "Shop", "Price", "Items"`},
	} {
		t.Run(name, func(t *testing.T) {
			got, _, err := run(t, c.text)
			if c.err == "" && got != sums || !strings.Contains(fmt.Sprint(err), c.err) {
				t.Errorf("%s%v", got, err)
			}
		})
	}
}

// A restored task reads the header again, and goes on between rows that have line breaks.
func TestKills(t *testing.T) {
	const days, perDay = 20, 3000
	var text, want strings.Builder
	text.WriteString("Sales\r\namount;shop;sold at\r\n")
	want.WriteString("Day,Shop,Amount\n")
	for d := range days {
		day := time.Date(2026, 3, 20+d, 0, 0, 0, 0, time.UTC)
		for i := range perDay {
			fmt.Fprintf(&text, "%d,25;\"North\nSide\";%s 23:%02d\r\n", d, day.Format("2.1.2006"), i%60)
		}
		fmt.Fprintf(&want, "\"%s\",\"North\nSide\",\"%d\"\n", day.Format(time.DateOnly), d*perDay+perDay/4)
	}
	got, report, err := run(t, text.String(), faults.Kill(3, 1))
	if err != nil || report.Kills != 3 || got != want.String() {
		t.Errorf("%v; %+v\n%s", err, report, got)
	}
}
