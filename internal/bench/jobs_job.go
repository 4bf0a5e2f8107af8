package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/bench/retail"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
)

// The kinds of job of the suite jobs. Job.Whole names one of allWholeJobs.
const (
	wholeJob  = "whole"
	wholeLoop = "whole-loop"
)

type (
	purchase  = retail.Purchase
	purchases = stream.Stream[purchase]
)

// writePurchases writes n orders to two files. About one in twenty repeats an id.
func writePurchases(dir string, n int) error {
	random, first := rand.New(rand.NewPCG(1, 2)), time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for part := range 2 {
		err := writeLines(filepath.Join(dir, fmt.Sprint(part, ".json")), func(w *bufio.Writer) error {
			for i := range (n + part) / 2 {
				at := first.Add(time.Duration(i) * 10 * time.Millisecond).Format(time.RFC3339Nano)
				fmt.Fprintf(w, `{"id":"%032x","at":%q,"shop":"shop-%d","country":"DE","cents":%d,"tags":["web","new"]}`+"\n",
					random.Uint64N(uint64(10*n))*0x9e3779b97f4a7c15, at, random.IntN(2000), random.IntN(9999))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func writeLines(name string, fill func(*bufio.Writer) error) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	return errors.Join(fill(w), w.Flush(), f.Close())
}

// eachLine reads all files of a directory.
func eachLine(dir string, take func(line []byte) error) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		f, err := os.Open(filepath.Join(dir, entry.Name()))
		if err != nil {
			return err
		}
		lines := bufio.NewScanner(f)
		for err == nil && lines.Scan() {
			err = take(lines.Bytes())
		}
		if err := errors.Join(err, lines.Err(), f.Close()); err != nil {
			return err
		}
	}
	return err
}

// A whole is a job from files to files, and the same as a plain program: add takes each order, and
// end follows the last.
type whole struct {
	name   string
	onDisk bool
	build  func(in purchases, out string)
	plain  func(emit func(any)) (add func(purchase), end func())
	// compared is how many bytes of each result must equal the plain program's; 0: all. Which order of
	// an id comes first depends on how the files interleave.
	compared int
}

const idBytes = len(`{"id":""`) + 32

var wholeJobs = []whole{
	{"sums", false, sumPurchases, plainSums, 0},
	{"sums-disk", true, sumPurchases, plainSums, 0},
	{"copy", false, toParts[purchase], plainCopy(""), 0},
	{"drop", false, func(in purchases, out string) { toParts(checked(in), out) }, plainCopy(""), 0},
	{"lookup", false, func(in purchases, out string) {
		toParts(stream.LookupBy(in, "ask", shopOf, func(context.Context, string) (string, error) { return "FR", nil },
			func(p purchase, country string) purchase { p.Country = country; return p }, stream.Cache(10_000, time.Hour)), out)
	}, plainCopy("FR"), 0},
	{"dedup", false, deduplicate, plainDedup, idBytes},
	{"dedup-disk", true, deduplicate, plainDedup, idBytes},
}

// fusedJobs are some of wholeJobs with Fuse. That is no default, so they count in no mean.
var fusedJobs = []whole{
	{"copy-fused", false, func(in purchases, out string) { partsOf(in, out).Fuse() }, plainCopy(""), 0},
	{"drop-fused", false, func(in purchases, out string) { partsOf(checked(in).Fuse(), out).Fuse() }, plainCopy(""), 0},
}

var allWholeJobs = slices.Concat(wholeJobs, fusedJobs)

func wholeNamed(name string) whole {
	return allWholeJobs[slices.IndexFunc(allWholeJobs, func(w whole) bool { return w.name == name })]
}

func checked(in purchases) purchases {
	return stream.TryMap(in, "check", func(_ context.Context, p purchase) (purchase, error) { return p, nil }).Drop()
}

func shopOf(p purchase) string { return p.Shop }

func timed(in purchases) purchases {
	return stream.AssignTime(in, "time", func(p purchase) time.Time { return p.At }, time.Second)
}

func toParts[T any](s stream.Stream[T], out string) { partsOf(s, out) }

func partsOf[T any](s stream.Stream[T], out string) *stream.SinkStep[T] {
	return stream.To(s, "out", files.Write(format.JSON[T](), filepath.Join(out, "part")))
}

func sumPurchases(in purchases, out string) {
	minutes := stream.Window(stream.KeyBy(timed(in), shopOf), stream.Tumbling(time.Minute)).DropLate()
	toParts(stream.AggregateWindow(minutes, "sum", stream.Sum(func(p purchase) int64 { return p.Cents })), out)
}

func deduplicate(in purchases, out string) {
	toParts(stream.KeyBy(timed(in), func(p purchase) string { return p.ID }).
		Deduplicate("once", 24*time.Hour).DropLate(), out)
}

func plainSums(emit func(any)) (func(purchase), func()) {
	type key struct {
		shop   string
		minute time.Time
	}
	all := map[key]int64{}
	return func(p purchase) { all[key{p.Shop, p.At.Truncate(time.Minute)}] += p.Cents }, func() {
		for k, cents := range all {
			emit(stream.Result[string, int64]{Key: k.shop, Start: k.minute, End: k.minute.Add(time.Minute), Value: cents})
		}
	}
}

// plainCopy sets the country, if one is given.
func plainCopy(country string) func(emit func(any)) (func(purchase), func()) {
	return func(emit func(any)) (func(purchase), func()) {
		return func(p purchase) {
			if country != "" {
				p.Country = country
			}
			emit(p)
		}, func() {}
	}
}

func plainDedup(emit func(any)) (func(purchase), func()) {
	seen := map[string]bool{}
	return func(p purchase) {
		if !seen[p.ID] {
			seen[p.ID] = true
			emit(p)
		}
	}, func() {}
}

func (j job) whole() *stream.Topology {
	t, w := stream.New("job"), wholeNamed(j.Whole)
	if w.onDisk {
		t.OnDisk(disk.New(j.Budget))
	}
	w.build(stream.From(t, "in", files.Read(format.JSON[purchase](), filepath.Join(j.Input, "*.json"))).Parallel(2), j.Output)
	return t
}

// wholeLoop is the job as a plain program with encoding/json.
func (j job) wholeLoop() error {
	return writeLines(filepath.Join(j.Output, "plain"), func(w *bufio.Writer) (failed error) {
		out := json.NewEncoder(w)
		add, end := wholeNamed(j.Whole).plain(func(v any) {
			if err := out.Encode(v); err != nil {
				failed = err
			}
		})
		err := eachLine(j.Input, func(line []byte) error {
			var p purchase
			err := json.Unmarshal(line, &p)
			add(p)
			return err
		})
		end()
		return errors.Join(err, failed)
	})
}
