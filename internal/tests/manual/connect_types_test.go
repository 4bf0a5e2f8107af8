package manual_test

import (
	"os"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// convert copies the rows of one file to another.
func convert[T any](test *testing.T, from string, read format.Format[T], to string, write format.Format[T]) {
	t := stream.New("convert")
	stream.To(stream.From(t, "in", files.Read(read, from)), "out", files.Write(write, to, files.Single()))
	must.Get(askback.Run(test.Context(), t))
}

func TestConnectTypes(test *testing.T) {
	test.Chdir(test.TempDir())
	must.Do(test, os.WriteFile("in.json", []byte(`{"customer_id":7,"total":19.90,"paid_at":null}`), 0o666))

	type Invoice struct {
		CustomerID int64           // customer_id
		Total      decimal.Decimal `avro:",decimal(12,2)" parquet:",decimal(12,2)"`
		PaidAt     *time.Time      // nil is NULL
	}

	convert(test, "in.json", format.JSON[Invoice](), "a.avro", avro.Container[Invoice](""))
	convert(test, "a.avro", avro.Container[Invoice](""), "a.parquet", parquet.Format[Invoice]())
	convert(test, "a.parquet", parquet.Format[Invoice](), "out.csv", format.CSV[Invoice]())
	const want = "CustomerID,Total,PaidAt\n7,19.90,\n"
	if got := must.Get(os.ReadFile("out.csv")); string(got) != want {
		test.Errorf("%q, want %q", got, want)
	}
}
