package jobs

import (
	"database/sql"
	"fmt"
	"math/rand/v2"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A version is one of the programs that a history deploys.
type version struct {
	Orders   int   // which of three types the rows of orders have
	Nullable bool  // a customer's region is a pointer
	Factor   int64 // of each amount: a changed function, in the same plan
	Largest  bool  // the view totals has a third aggregate
	Lines    bool  // there is the view lines
	Refunds  bool  // there is the view refunded, of a table that no other view reads
	Tasks    int   // of the table orders
}

var basic = version{Factor: 1, Tasks: 1, Lines: true}

// changed returns a version that differs in one respect.
func (v version) changed(r *rand.Rand) version {
	switch r.IntN(9) {
	case 0, 1:
		v.Orders = (v.Orders + 1 + r.IntN(2)) % 3
	case 2:
		v.Nullable = !v.Nullable
	case 3, 4:
		v.Factor = v.Factor%3 + 1
	case 5:
		v.Largest = !v.Largest
	case 6:
		v.Lines = !v.Lines
	case 7:
		v.Refunds = !v.Refunds
	case 8:
		v.Tasks = 3 - v.Tasks
	}
	return v
}

func (v version) readsDiscount() bool { return v.Orders == 1 }

// The rows of the source.
type (
	plainOrder struct {
		ID, CustomerID int64
		Amount         decimal.Decimal
		Quantity       int64
	}
	discountedOrder struct {
		ID, CustomerID int64
		Amount         decimal.Decimal
		Quantity       int64
		Discount       *decimal.Decimal
	}
	textOrder struct {
		ID, CustomerID int32
		Amount         string
		Quantity       int32
	}
	plainCustomer struct {
		ID     int64
		Region string
	}
	nullableCustomer struct {
		ID     int64
		Region *string
	}
	refund struct {
		OrderID int64
		Amount  decimal.Decimal
	}
)

// The rows of the views.
type (
	line struct {
		ID          int64
		Region      *string
		Value, Each decimal.Decimal
	}
	total struct {
		Region  *string
		Orders  int64
		Revenue decimal.Decimal
	}
	wideTotal struct {
		Region           *string
		Orders           int64
		Revenue, Largest decimal.Decimal
	}
)

// A historyView is a table of the target, with the query that it must equal.
type historyView struct{ table, columns, query string }

// views returns those that a version keeps.
func (v version) views() []historyView {
	value := fmt.Sprintf("amount * %d", v.Factor)
	if v.readsDiscount() {
		value += " - coalesce(discount, 0)"
	}
	lines := fmt.Sprintf(`SELECT o.id, region, %[1]s AS value, round((%[1]s) / quantity, 2) AS each
		FROM orders o JOIN customers c ON c.id = o.customer_id`, value)
	totals := historyView{"totals", "region, orders, revenue", `SELECT region, count(*) AS orders,
		sum(value) AS revenue, max(each) AS largest FROM (` + lines + `) l GROUP BY region`}
	if v.Largest {
		totals.columns += ", largest"
	}
	all := []historyView{totals}
	if v.Lines {
		all = append(all, historyView{"lines", "id, region, value, each", lines})
	}
	if v.Refunds {
		all = append(all, historyView{"refunded", "order_id, amount", "TABLE refunds"})
	}
	return all
}

// topology returns the program.
func (v version) topology(name, source, target string) *stream.Topology {
	t := stream.New(name)
	db := postgres.Follow(t, "shop", postgres.FollowConfig{DSN: func() (string, error) { return source, nil }})
	lines := v.lines(db)
	if v.Largest {
		mirror(wideTotals(lines), target, "totals", "region")
	} else {
		mirror(totals(lines), target, "totals", "region")
	}
	if v.Lines {
		mirror(lines, target, "lines", "id")
	}
	if v.Refunds {
		mirror(postgres.Table[refund](db, "refunds"), target, "refunded")
	}
	return t
}

func mirror[T any](rows table.Table[T], dsn, name string, key ...string) {
	open := func() (*sql.DB, error) { return sql.Open("pgx", dsn) }
	table.To(rows, "to-"+name, postgres.Mirror[T](postgres.Config{Open: open, Table: name, Key: key}))
}

func (v version) lines(db *postgres.Database) table.Table[line] {
	joined := table.Join(v.orders(db), v.customers(db),
		func(o plainOrder) int64 { return o.CustomerID },
		func(c nullableCustomer) int64 { return c.ID }).Inner("joined")
	return table.Map(joined, "priced", func(p table.Pair[plainOrder, nullableCustomer]) line {
		each := p.Left.Amount.Div(decimal.FromInt(p.Left.Quantity)).Round(2)
		return line{p.Left.ID, p.Right.Region, p.Left.Amount, each}
	})
}

// orders returns them with the amounts that count.
func (v version) orders(db *postgres.Database) table.Table[plainOrder] {
	factor := decimal.FromInt(v.Factor)
	switch v.Orders {
	case 0:
		return readOrders(db, v.Tasks, func(o plainOrder) plainOrder {
			o.Amount = o.Amount.Mul(factor)
			return o
		})
	case 1:
		return readOrders(db, v.Tasks, func(o discountedOrder) plainOrder {
			amount := o.Amount.Mul(factor)
			if o.Discount != nil {
				amount = amount.Sub(*o.Discount)
			}
			return plainOrder{o.ID, o.CustomerID, amount, o.Quantity}
		})
	}
	return readOrders(db, v.Tasks, func(o textOrder) plainOrder {
		return plainOrder{int64(o.ID), int64(o.CustomerID), decimal.MustParse(o.Amount).Mul(factor), int64(o.Quantity)}
	})
}

func readOrders[T any](db *postgres.Database, tasks int, count func(T) plainOrder) table.Table[plainOrder] {
	return table.Map(postgres.Table[T](db, "orders").Parallel(tasks), "counted", count)
}

func (v version) customers(db *postgres.Database) table.Table[nullableCustomer] {
	if v.Nullable {
		return postgres.Table[nullableCustomer](db, "customers")
	}
	return table.Map(postgres.Table[plainCustomer](db, "customers"), "placed", func(c plainCustomer) nullableCustomer {
		return nullableCustomer{c.ID, &c.Region}
	})
}

func (l line) value() decimal.Decimal { return l.Value }
func (l line) each() decimal.Decimal  { return l.Each }

func totals(lines table.Table[line]) table.Table[total] {
	key := func(l line) total { return total{Region: l.Region} }
	return table.Aggregate(lines, "summed", key, func(r *total) table.Fields[line] {
		return table.Fields[line]{table.Count[line]().Into(&r.Orders), table.Sum(line.value).Into(&r.Revenue)}
	})
}

func wideTotals(lines table.Table[line]) table.Table[wideTotal] {
	key := func(l line) wideTotal { return wideTotal{Region: l.Region} }
	return table.Aggregate(lines, "summed", key, func(r *wideTotal) table.Fields[line] {
		return table.Fields[line]{
			table.Count[line]().Into(&r.Orders),
			table.Sum(line.value).Into(&r.Revenue),
			table.Max(line.each).Into(&r.Largest),
		}
	})
}
