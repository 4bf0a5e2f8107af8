// Faulty is a job that gets into trouble, for a cluster's tests.
//
//	faulty -dir DIR [-with WORDS]
//
// It follows the numbers in DIR/in.jsonl. Each changes the balance of account |n| mod 7, by a rule
// in which order counts, and "n balance" appears in DIR/out-*. The words change the program:
//
//	error, panic, exit, hang   what it does at a negative number
//	audit                      a second sink, which is down while DIR/down exists
//	stub                       that sink is never down
//	check                      one more step before the accounts
//	rekeyed                    the accounts come under other keys
//	webhook                    the numbers are posted to 127.0.0.1:9090, as {"N":1}
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

var (
	dir  = flag.String("dir", "", "directory of the input and the output")
	with = flag.String("with", "", "words that change the program")
)

func has(word string) bool { return strings.Contains(*with, word) }

func account(n int64) int64 { return max(n, -n) % 7 }

func key(n int64) int64 {
	if has("rekeyed") {
		return account(n) + 7
	}
	return account(n)
}

func main() {
	flag.Parse()
	t := stream.New("faulty")
	var in stream.Stream[int64]
	if has("webhook") {
		type number struct{ N int64 }
		hook := journal.Webhook("127.0.0.1:9090", format.JSON[number]()).Token("the-token-of-a-test")
		in = stream.Map(stream.From(t, "in", hook), "number", func(n number) int64 { return n.N })
	} else {
		in = stream.From(t, "in", files.Follow(format.JSON[int64](), filepath.Join(*dir, "in.jsonl"))).Parallel(1)
	}
	if has("check") {
		in = stream.Filter(in, "check", func(n int64) bool { return n != 0 })
	}
	lines := stream.Process("accounts", func() *accounts { return new(accounts) },
		stream.OnKeyed(stream.KeyBy(in, key), (*accounts).take)).Parallel(2)
	if has("audit") {
		stream.To(lines.Global(), "audit", audit{})
	}
	stream.To(lines.Global(), "out", files.Sink[string](filepath.Join(*dir, "out")))
	askback.RunIfWorker(t)
	fmt.Fprintln(os.Stderr, "faulty: it is for clusters only")
	os.Exit(2)
}

type accounts struct{ balances *stream.State[int64, int64] }

func (a *accounts) Open(c *stream.Context) (err error) {
	a.balances, err = stream.OpenState[int64, int64](c, "balances")
	return err
}

func (a *accounts) take(_ *stream.Context, n int64, out func(string)) error {
	balance := a.balances.At(account(n))
	switch *balance = (*balance*31 + n) % 1_000_000_007; { // no state may keep this of a failed call
	case n > 0:
	case has("error"):
		return errors.New("a negative amount")
	case has("panic"):
		panic("a negative amount")
	case has("exit"):
		os.Exit(3)
	case has("hang"):
		select {}
	}
	out(fmt.Sprint(n, *balance))
	return nil
}

// audit appends its lines to DIR/audit, each at least once.
type audit struct{}

func (audit) New() stream.Writer[string] { return audit{} }

func (audit) Write(_ context.Context, line string) error {
	if _, err := os.Stat(filepath.Join(*dir, "down")); err == nil && !has("stub") {
		return bolt.Outage(errors.New("the audit service refuses connections"))
	}
	f, err := os.OpenFile(filepath.Join(*dir, "audit"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}
