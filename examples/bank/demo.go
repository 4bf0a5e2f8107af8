package main

import (
	"context"
	"fmt"
	"io"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A Transaction is the rows that it has written.
type Transaction struct {
	Branches []Branch
	Accounts []Account
}

// history returns the rows of setup.sql, some transfers, and a branch that moves.
func history() []Transaction {
	first := Transaction{Branches: []Branch{{0, "north"}, {1, "south"}, {2, "east"}, {3, "east"}}}
	for id := range int64(100) {
		first.Accounts = append(first.Accounts, Account{id, id % 4, 1000})
	}
	all := []Transaction{first}
	for n := range int64(6) {
		from, to := first.Accounts[n], first.Accounts[99-3*n]
		from.Cents, to.Cents = from.Cents-100*(n+1), to.Cents+100*(n+1)
		all = append(all, Transaction{Accounts: []Account{from, to}})
	}
	return append(all, Transaction{Branches: []Branch{{1, "north"}}})
}

// demo runs the query over the history, and prints the totals after each round that changes them.
func demo(to io.Writer) *stream.Topology {
	t := stream.New("bank")
	log := table.Transactions(stream.From(t, "history", stream.Slice(history()...)), "log", func(Transaction) bool { return true })
	accounts := table.From(log, "accounts", func(tx Transaction, rows *table.Editor[int64, Account]) error {
		for _, a := range tx.Accounts {
			rows.Put(a.ID, a)
		}
		return nil
	})
	branches := table.From(log, "branches", func(tx Transaction, rows *table.Editor[int64, Branch]) error {
		for _, b := range tx.Branches {
			rows.Put(b.ID, b)
		}
		return nil
	})
	changes := table.Changes(byRegion(accounts, branches), "changes")
	lines := stream.Process("lines", func() *report { return new(report) }, stream.On(changes, (*report).take))
	stream.To(lines, "print", printer{to})
	return t
}

// A report makes a line of each round.
type report struct{ cents *stream.State[string, int64] }

func (r *report) Open(c *stream.Context) (err error) {
	r.cents, err = stream.OpenState[string, int64](c, "cents")
	return err
}

func (r *report) take(_ *stream.Context, c table.Change[Total], out func(string)) error {
	if *r.cents.At(c.Row.Key) += c.N * c.Row.Value; !c.Last {
		return nil
	}
	line, sum := "", int64(0)
	for region, cents := range r.cents.All() {
		line, sum = line+fmt.Sprintf("%s %5d  ", region, cents), sum+cents
	}
	out(fmt.Sprint(line, "all ", sum))
	return nil
}

type printer struct{ to io.Writer }

func (p printer) New() stream.Writer[string] { return p }

func (p printer) Write(_ context.Context, line string) error {
	_, err := fmt.Fprintln(p.to, line)
	return err
}
