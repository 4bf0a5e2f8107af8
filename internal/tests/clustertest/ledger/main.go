// Ledger is a job with large keyed state, for a cluster's tests: accounts of about 100 bytes.
//
//	ledger -out DIR -gate DIR -keys N [-standby step|all] [-disk MIB]
//
// Its source emits 0, 1, 2 … in passes. The first has N values and comes at full speed; each later
// one has 100, ten times a second. That is slow enough for a busy machine, though each value misses the
// cache of a disk and has a running savepoint write its account again. The gate ends the input as
// that of program counter does. Value i changes account i·7919 mod N, by a rule in which order
// counts. The output is the number of accounts and the sum of all their words.
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
)

var (
	out     = flag.String("out", "", "directory in which the file sum appears")
	gate    = flag.String("gate", "", "directory of the links that end the input")
	keys    = flag.Uint64("keys", 1000, "accounts; a multiple of 1000")
	onDisk  = flag.Int64("disk", 0, "keep the accounts on disk, with so many MiB of memory")
	standby = flag.String("standby", "", `"step" for the accounts, or "all"`)
)

type account [12]uint64

type total struct{ Accounts, Sum uint64 }

func main() {
	flag.Parse()
	t := stream.New("ledger")
	values := stream.From(t, "values", source{}).Parallel(1)
	accounts := stream.Aggregate(stream.KeyBy(values, func(i uint64) uint64 { return i * 7919 % *keys }), "accounts", func(a *account, i uint64) {
		for n := range a {
			a[n] = (a[n] + i + uint64(n)) * 0x9e3779b97f4a7c15
		}
	}).Parallel(2)
	sums := stream.Map(accounts, "words", func(e stream.Entry[uint64, account]) (sum uint64) {
		for _, word := range e.Value {
			sum += word
		}
		return sum
	})
	all := stream.Aggregate(stream.KeyBy(sums, func(uint64) int { return 0 }), "total", func(t *total, sum uint64) {
		t.Accounts, t.Sum = t.Accounts+1, t.Sum+sum
	}).Parallel(1)
	text := stream.Map(all, "text", func(e stream.Entry[int, total]) string { return fmt.Sprint(e.Value.Accounts, e.Value.Sum) })
	stream.To(text.Global(), "result", files.Sink[string](filepath.Join(*out, "sum"), files.Single()))
	if *onDisk > 0 {
		accounts.OnDisk(disk.New(*onDisk << 20))
	}
	switch *standby {
	case "step":
		accounts.Standby()
	case "all":
		t.Standby()
	}
	askback.RunIfWorker(t)
	fmt.Fprintln(os.Stderr, "ledger: it is for clusters only")
	os.Exit(2)
}

type source struct{}

func (source) New() stream.Reader[uint64] { return &reader{} }

type reader struct {
	next uint64
	due  time.Time
}

func (r *reader) Next(ctx context.Context, out func(uint64)) error {
	const batch = 100
	if r.next >= *keys {
		done := 1 + (r.next-*keys)/batch
		// A restored source hurries through the passes that have a link, and no further.
		if _, err := os.Readlink(link(done)); err != nil && time.Now().Before(r.due) {
			reading.TaskOf(ctx).Rest(time.Until(r.due), true)
			return spout.ErrIdle
		}
		r.due = time.Now().Add(100 * time.Millisecond)
		if target, _ := os.Readlink(link(done - 1)); target == "last" {
			return io.EOF
		}
		if err := os.Symlink("more", link(done)); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	for range batch {
		out(r.next)
		r.next++
	}
	return nil
}

func link(pass uint64) string { return filepath.Join(*gate, strconv.FormatUint(pass, 10)) }

func (r *reader) Position(dst []byte) []byte { return binary.BigEndian.AppendUint64(dst, r.next) }

func (r *reader) Seek(position []byte) error {
	r.next = binary.BigEndian.Uint64(position)
	return nil
}
