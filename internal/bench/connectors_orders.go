package bench

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// An order is a record of the input. Its time is in milliseconds.
type order struct {
	ID       string `json:"id"`
	Time     int64  `json:"time"`
	Shop     string `json:"shop"`
	Customer string `json:"customer"`
	Item     string `json:"item"`
	Cents    int64  `json:"cents"`
}

// A revenue is a record of the output. Its minute is the window's first millisecond.
type revenue struct {
	Shop   string `json:"shop"`
	Minute int64  `json:"minute"`
	Cents  int64  `json:"cents"`
}

const (
	epoch     = 1767225600000 // the time of order 0; order i is i milliseconds later
	perMinute = 60_000
	shops     = 1000
	lateness  = 5 * time.Second
	// tail is how many orders must follow a minute, so that each partition's watermark passes it.
	tail = 10_000
	// minRecords is the smallest input of which an endless job closes two windows.
	minRecords = 2*perMinute + tail
)

func scatter(i int) uint64 {
	x := uint64(i+1) * 0x9e3779b97f4a7c15
	return (x ^ x>>29) * 0xbf58476d1ce4e5b9
}

// shopOf gives each shop one of every thousand orders, in an order that changes.
func shopOf(i int) int    { return (i%shops*919 + int(scatter(i/shops)>>40)) % shops }
func centsOf(i int) int64 { return int64(scatter(i)>>32%50_000) + 1 }

var shopNames = func() (names [shops]string) {
	for i := range names {
		names[i] = fmt.Sprintf("shop-%03d", i)
	}
	return names
}()

// appendOrder appends order i, which has about 180 bytes.
func appendOrder(b []byte, i int) []byte {
	x := scatter(i)
	b = strconv.AppendUint(append(b, `{"id":"`...), x|1<<63, 16)
	b = strconv.AppendUint(b, scatter(^i)|1<<63, 16)
	b = strconv.AppendInt(append(b, `","time":`...), epoch+int64(i), 10)
	b = append(append(b, `,"shop":"`...), shopNames[shopOf(i)]...)
	b = strconv.AppendUint(append(b, `","customer":"customer-`...), x>>8%1_000_000, 10)
	b = strconv.AppendUint(append(b, `@example.com","item":"catalogue/kitchen/article-`...), x>>20%50_000, 10)
	b = strconv.AppendInt(append(b, `","cents":`...), centsOf(i), 10)
	return append(b, '}')
}

// indexOf returns the number of an order, or a negative one. It takes little from the job's cores.
func indexOf(order []byte) int {
	_, rest, _ := bytes.Cut(order, []byte(`"time":`))
	digits, _, _ := bytes.Cut(rest, []byte(","))
	millis, _ := strconv.ParseInt(string(digits), 10, 64)
	return int(max(-1, millis-epoch))
}

// writeOrders writes n orders to files in a directory. A shop's orders are in one file.
func writeOrders(dir string, n, files int) (err error) {
	writers := make([]*bufio.Writer, files)
	for i := range writers {
		f, failed := os.Create(filepath.Join(dir, fmt.Sprintf("orders-%d.jsonl", i)))
		if failed != nil {
			return failed
		}
		writers[i] = bufio.NewWriterSize(f, 32<<10)
		defer func() { err = errors.Join(err, writers[i].Flush(), f.Sync(), f.Close()) }()
	}
	var line []byte
	for i := range n {
		line = append(appendOrder(line[:0], i), '\n')
		_, _ = writers[shopOf(i)%files].Write(line) // Flush returns the error
	}
	return nil
}

// A tally compares results with the sums of a sequential loop.
type tally struct {
	want    [][shops]int64 // by minute
	seen    [][shops]bool
	due     int        // the minutes that the job must report
	results int        // of those minutes
	owed    [shops]int // those minutes, or fewer after cut
}

// newTally expects the results of n orders. An endless job keeps the last windows open.
func newTally(n int, endless bool) *tally {
	minutes := (n + perMinute - 1) / perMinute
	t := &tally{want: make([][shops]int64, minutes), seen: make([][shops]bool, minutes), due: minutes}
	if endless {
		t.due = (n - tail) / perMinute
	}
	for shop := range shops {
		t.owed[shop] = t.due
	}
	for i := range n {
		t.want[i/perMinute][shopOf(i)] += centsOf(i)
	}
	return t
}

// add takes a record of the output, and fails if it is wrong or repeated.
func (t *tally) add(record []byte) error {
	var r revenue
	if err := json.Unmarshal(record, &r); err != nil {
		return fmt.Errorf("the result %q: %w", record, err)
	}
	shop, _ := strconv.ParseUint(r.Shop[min(len(r.Shop), len("shop-")):], 10, 16)
	minute := (r.Minute - epoch) / perMinute
	switch {
	case shop >= shops || shopNames[shop] != r.Shop || minute < 0 || minute >= int64(len(t.want)) || r.Minute%perMinute != 0:
		return fmt.Errorf("the result %s is of no shop and minute of the input", record)
	case t.seen[minute][shop]:
		return fmt.Errorf("the result %s came twice", record)
	case r.Cents != t.want[minute][shop]:
		return fmt.Errorf("the result %s is wrong: a sequential loop has %d cents", record, t.want[minute][shop])
	}
	if t.seen[minute][shop] = true; int(minute) < t.due {
		t.results++
	}
	return nil
}

func (t *tally) complete() bool { return t.results == t.due*shops }

// cut ends a job early. Of each shop, only the results before the newest that has come are still owed.
func (t *tally) cut() {
	for shop := range shops {
		for t.owed[shop] > 0 && !t.seen[t.owed[shop]-1][shop] {
			t.owed[shop]--
		}
	}
}

// gaps fails if a result is missing that is owed.
func (t *tally) gaps() error {
	for shop, owed := range t.owed {
		for minute := range owed {
			if !t.seen[minute][shop] && t.want[minute][shop] > 0 {
				return fmt.Errorf("the result of %s in minute %d is missing", shopNames[shop], minute)
			}
		}
	}
	return nil
}
