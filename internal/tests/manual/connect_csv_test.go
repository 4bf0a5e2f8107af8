package manual_test

import (
	"os"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestConnectCSV(test *testing.T) {
	test.Chdir(test.TempDir())
	must.Do(test, os.WriteFile("sales.csv", []byte("Sold At;Amount (EUR);Discount\n03/04/2026 09:15;1.234,5;\n"), 0o666))
	berlin := must.Get(time.LoadLocation("Europe/Berlin"))
	t := stream.New("sales")

	type Sale struct {
		SoldAt   time.Time // the column "sold_at", "Sold At" or "SOLDAT"
		Amount   float64   `csv:"Amount (EUR)"`
		Discount *float64  // nil if the cell is empty
		Note     string    `csv:",optional"` // the column may be missing
	}
	csv := format.CSV[Sale](format.Zone(berlin), format.DayFirst(), format.DecimalComma())
	sales := stream.From(t, "sales", files.Read(csv, "sales.csv"))
	stream.To(sales, "out", files.Write(format.CSV[Sale](), "clean.csv", files.Single()))

	must.Get(askback.Run(test.Context(), t))
	const want = "SoldAt,Amount (EUR),Discount,Note\n2026-04-03T09:15:00+02:00,1234.5,,\n"
	if got := must.Get(os.ReadFile("clean.csv")); string(got) != want {
		test.Errorf("%q, want %q", got, want)
	}
}
