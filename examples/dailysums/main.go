// Dailysums adds up the sales in CSV files by shop and by day in Berlin, and writes the sums to
// dailysums.csv. Without arguments it reads the sample beside this file:
//
//	go run ./examples/dailysums
package main

import (
	"math"
	"strings"
	"time"
	_ "time/tzdata"

	"golang.org/x/text/unicode/norm"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A Sale is a row of the input. Other columns are ignored.
type Sale struct {
	SoldAt time.Time
	Shop   string
	Amount float64
}

// A Sum is a row of the output.
type Sum struct {
	Day, Shop string
	Amount    float64
}

type group struct{ Day, Shop string }

func build(paths []string) (topology.Topology, error) {
	if len(paths) == 0 {
		paths = []string{"examples/dailysums/sales.csv"}
	}
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		return nil, err
	}
	t := stream.New("dailysums")
	sales := stream.From(t, "sales", files.Read(format.CSV[Sale](format.Zone(berlin)), paths...))
	groups := stream.KeyBy(sales, func(s Sale) group { // no windows, so the rows may be in any order
		shop := strings.ReplaceAll(norm.NFC.String(s.Shop), "\u00a0", " ") // one encoding of é, one of a space
		return group{s.SoldAt.Format(time.DateOnly), shop}
	})
	cents := stream.Aggregate(groups, "cents", func(sum *int64, s Sale) { *sum += int64(math.Round(s.Amount * 100)) })
	sums := stream.Map(cents, "sums", func(e stream.Entry[group, int64]) Sum {
		return Sum{e.Key.Day, e.Key.Shop, float64(e.Value) / 100}
	})
	stream.To(sums, "out", files.Write(format.CSV[Sum](), "dailysums.csv", files.Single()))
	return t, nil
}

func main() { cli.Program{Args: "[file ...]", Build: build}.Main() }
