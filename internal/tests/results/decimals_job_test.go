package results

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

type decimalSale struct {
	ID    int
	Price decimal.Decimal
}

func (s decimalSale) id() int                { return s.ID }
func (s decimalSale) price() decimal.Decimal { return s.Price }

var sales = []decimalSale{{1, decimal.MustParse("0.1")}, {2, decimal.MustParse("0.10")}, {3, decimal.MustParse("0.100")}}

func TestKeysAndStateOfStreamsSurviveKills(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[decimalSale](h, "in")
		byPrice := stream.KeyBy(in.Stream(), decimalSale.price)
		sums := streamtest.Out(h, "sums-out", stream.Reduce(byPrice, "sums", func(a, b decimalSale) decimalSale {
			return decimalSale{b.ID, a.Price.Add(b.Price)}
		}).Parallel(2))
		different := stream.AggregateLast(byPrice, "prices", 3, 3, stream.Distinct(decimalSale.price))
		prices := streamtest.Out(h, "prices-out", different)
		for _, s := range sales {
			in.Send(s)
			h.Checkpoint()
		}
		h.Finish()
		got := fmt.Sprint(sums.Values(), prices.Values())
		if got != "[{0.1 {3 0.300}}] [{0.1 1}]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestStateIsReadable(t *testing.T) {
	suite.System(t)
	top := stream.New("shop")
	rows := table.Load(stream.From(top, "in", stream.Slice(sales...)), "sales", decimalSale.id)
	table.Group(rows, "prices", decimalSale.price, table.Count[decimalSale]())
	total := table.Total(rows, "total", table.Sum(decimalSale.price))
	table.Compare(total, table.Clock(top, "now", time.Hour), // keeps the job running
		func(decimal.Decimal) bool { return true }, func(time.Time) bool { return true }).AtLeast("always")

	ctx, cancel := context.WithCancel(t.Context())
	job, ended := new(askback.Job), make(chan error)
	go func() {
		_, err := askback.Run(ctx, top, askback.WithJob(job))
		ended <- err
	}()
	want := []string{`sales {"ID":2,"Price":"0.10"}`, `prices 3`, `total "0.300"`}
	var got []string
	suite.Eventually(20*time.Millisecond, func() bool {
		got = nil
		for _, query := range [][]string{{"sales", "2"}, {"prices", "0.1"}, {"total"}} {
			for entry, err := range job.State(ctx, query[0], query[1:]...) {
				got = append(got, query[0]+" "+string(entry.Value))
				if err != nil {
					got = append(got, err.Error())
				}
			}
		}
		return slices.Equal(got, want)
	})
	cancel()
	err := <-ended
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q; the job has ended with %v", got, want, err)
	}
}

// A foreign decimal hides its digits and scale, as those of libraries do.
type foreign struct{ digits, scale int }

func (f foreign) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%de-%d", f.digits, f.scale), nil
}

func (f *foreign) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "%de-%d", &f.digits, &f.scale)
	return err
}

func TestMaxOfForeignDecimalsIsRefused(t *testing.T) {
	top := stream.New("prices")
	rows := table.Load(stream.From(top, "in", stream.Slice(sales...)), "sales", decimalSale.id)
	table.Total(rows, "most", table.Max(func(decimalSale) foreign { return foreign{} }))
	_, err := askback.Plan(top)
	if err == nil || !strings.Contains(err.Error(), "no order") || !strings.Contains(err.Error(), "decimal.Decimal") {
		t.Errorf("got %v", err)
	}
}
