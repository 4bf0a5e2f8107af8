// Package retail is the data of askback bench connectors: orders that follow from their numbers,
// and a Tally that checks the revenue of each shop and minute.
package retail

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

// An Order is a record of the input. Its time is in milliseconds.
type Order struct {
	ID       string `json:"id"`
	Time     int64  `json:"time"`
	Shop     string `json:"shop"`
	Customer string `json:"customer"`
	Item     string `json:"item"`
	Cents    int64  `json:"cents"`
}

// A Revenue is a record of the output. Its minute is the window's first millisecond.
type Revenue struct {
	Shop   string `json:"shop"`
	Minute int64  `json:"minute"`
	Cents  int64  `json:"cents"`
}

// The shape of the input.
const (
	epoch     = 1767225600000 // the time of order 0; order i is i milliseconds later
	PerMinute = 60_000
	Shops     = 1000
	Lateness  = 5 * time.Second
	// tail is how many orders must follow a minute, so that each partition's watermark passes it.
	tail = 10_000
	// MinRecords is the smallest input of which an endless job closes two windows.
	MinRecords = 2*PerMinute + tail
)

func scatter(i int) uint64 {
	x := uint64(i+1) * 0x9e3779b97f4a7c15
	return (x ^ x>>29) * 0xbf58476d1ce4e5b9
}

// ShopOf gives each shop one of every thousand orders, in an order that changes.
func ShopOf(i int) int    { return (i%Shops*919 + int(scatter(i/Shops)>>40)) % Shops }
func centsOf(i int) int64 { return int64(scatter(i)>>32%50_000) + 1 }

// ShopNames has the name of each shop.
var ShopNames = func() (names [Shops]string) {
	for i := range names {
		names[i] = fmt.Sprintf("shop-%03d", i)
	}
	return names
}()

// AppendOrder appends order i, which has about 180 bytes.
func AppendOrder(b []byte, i int) []byte {
	x := scatter(i)
	b = strconv.AppendUint(append(b, `{"id":"`...), x|1<<63, 16)
	b = strconv.AppendUint(b, scatter(^i)|1<<63, 16)
	b = strconv.AppendInt(append(b, `","time":`...), epoch+int64(i), 10)
	b = append(append(b, `,"shop":"`...), ShopNames[ShopOf(i)]...)
	b = strconv.AppendUint(append(b, `","customer":"customer-`...), x>>8%1_000_000, 10)
	b = strconv.AppendUint(append(b, `@example.com","item":"catalogue/kitchen/article-`...), x>>20%50_000, 10)
	b = strconv.AppendInt(append(b, `","cents":`...), centsOf(i), 10)
	return append(b, '}')
}

// IndexOf returns the number of an order, or a negative one. It takes little from the job's cores.
func IndexOf(order []byte) int {
	_, rest, _ := bytes.Cut(order, []byte(`"time":`))
	digits, _, _ := bytes.Cut(rest, []byte(","))
	millis, _ := strconv.ParseInt(string(digits), 10, 64)
	return int(max(-1, millis-epoch))
}

// WriteOrders writes n orders to files in a directory. A shop's orders are in one file.
func WriteOrders(dir string, n, files int) (err error) {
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
		line = append(AppendOrder(line[:0], i), '\n')
		_, _ = writers[ShopOf(i)%files].Write(line) // Flush returns the error
	}
	return nil
}

// A Tally compares results with the sums of a sequential loop.
type Tally struct {
	want    [][Shops]int64 // by minute
	seen    [][Shops]bool
	due     int        // the minutes that the job must report
	Results int        // of those minutes
	owed    [Shops]int // those minutes, or fewer after cut
}

// NewTally expects the results of n orders. An endless job keeps the last windows open.
func NewTally(n int, endless bool) *Tally {
	minutes := (n + PerMinute - 1) / PerMinute
	t := &Tally{want: make([][Shops]int64, minutes), seen: make([][Shops]bool, minutes), due: minutes}
	if endless {
		t.due = (n - tail) / PerMinute
	}
	for shop := range Shops {
		t.owed[shop] = t.due
	}
	for i := range n {
		t.want[i/PerMinute][ShopOf(i)] += centsOf(i)
	}
	return t
}

// Add takes a record of the output, and fails if it is wrong or repeated.
func (t *Tally) Add(record []byte) error {
	var r Revenue
	if err := json.Unmarshal(record, &r); err != nil {
		return fmt.Errorf("the result %q: %w", record, err)
	}
	shop, _ := strconv.ParseUint(r.Shop[min(len(r.Shop), len("shop-")):], 10, 16)
	minute := (r.Minute - epoch) / PerMinute
	switch {
	case shop >= Shops || ShopNames[shop] != r.Shop || minute < 0 || minute >= int64(len(t.want)) || r.Minute%PerMinute != 0:
		return fmt.Errorf("the result %s is of no shop and minute of the input", record)
	case t.seen[minute][shop]:
		return fmt.Errorf("the result %s came twice", record)
	case r.Cents != t.want[minute][shop]:
		return fmt.Errorf("the result %s is wrong: a sequential loop has %d cents", record, t.want[minute][shop])
	}
	if t.seen[minute][shop] = true; int(minute) < t.due {
		t.Results++
	}
	return nil
}

// Complete reports whether all results that are due have come.
func (t *Tally) Complete() bool { return t.Results == t.due*Shops }

// Cut ends a job early. Of each shop, only the results before the newest that has come are still owed.
func (t *Tally) Cut() {
	for shop := range Shops {
		for t.owed[shop] > 0 && !t.seen[t.owed[shop]-1][shop] {
			t.owed[shop]--
		}
	}
}

// Gaps fails if a result is missing that is owed.
func (t *Tally) Gaps() error {
	for shop, owed := range t.owed {
		for minute := range owed {
			if !t.seen[minute][shop] && t.want[minute][shop] > 0 {
				return fmt.Errorf("the result of %s in minute %d is missing", ShopNames[shop], minute)
			}
		}
	}
	return nil
}
