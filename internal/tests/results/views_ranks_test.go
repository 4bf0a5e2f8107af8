package results

import (
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The views of this file need the order of rows: ranks, lists, window functions and percentiles.
func init() {
	register("latest_order", latestOrder, "customer_id")
	register("monthly_growth", monthlyGrowth, "month")
	register("payment_shares", paymentShares, "method")
	register("order_documents", orderDocuments, "id")
	register("typical_order", typicalOrder, "channel")
	register("quarter_chart", quarterChart, "day")
}

// whole puts all rows into one group.
func whole[T any](T) bool { return true }

func dayOf(t time.Time) time.Time { return t.UTC().Truncate(24 * time.Hour) }

func monthOf(t time.Time) time.Time { return dayOf(t).AddDate(0, 0, 1-t.UTC().Day()) }

type LatestOrder struct {
	CustomerID *int64
	OrderID    int64
	Status     string
	PlacedAt   time.Time
}

func latestOrder(s shop) table.Table[LatestOrder] {
	type recency struct {
		At time.Time
		ID int64
	}
	known := table.FlatMap(s.orders, "latest-known", func(o Order, out func(LatestOrder)) {
		if o.CustomerID != nil {
			out(LatestOrder{o.CustomerID, o.ID, o.Status, o.PlacedAt})
		}
	})
	return table.Top(known, "latest", 1, func(o LatestOrder) *int64 { return o.CustomerID },
		func(o LatestOrder) recency { return recency{o.PlacedAt, o.OrderID} })
}

type Growth struct {
	Month          time.Time
	Revenue, SoFar decimal.Decimal
	Growth         *decimal.Decimal
}

func monthlyGrowth(s shop) table.Table[Growth] {
	type month = stream.Entry[time.Time, decimal.Decimal]
	kept := table.Filter(s.orders, "growth-kept", Order.stands)
	months := table.Group(kept, "growth-months", func(o Order) time.Time { return monthOf(o.PlacedAt) },
		table.Sum(Order.total))
	return table.Over(months, "growth", whole, func(m month) time.Time { return m.Key },
		func(months []month, out func(Growth)) {
			var last Growth
			for i, m := range months {
				last = Growth{m.Key, m.Value, last.SoFar.Add(m.Value), table.OrNil(m.Value.Sub(last.Revenue), i > 0)}
				out(last)
			}
		})
}

type Share struct {
	Method          string
	Amount, Percent decimal.Decimal
	Popularity      int64
}

func paymentShares(s shop) table.Table[Share] {
	type method struct {
		Name   string
		Amount decimal.Decimal
		Uses   int64
	}
	paid := table.Filter(s.payments, "shares-paid", func(p Payment) bool { return p.Amount.Sign() > 0 })
	methods := table.Aggregate(paid, "shares-methods", func(p Payment) method { return method{Name: p.Method} },
		func(m *method) table.Fields[Payment] {
			return table.Fields[Payment]{
				table.Sum(func(p Payment) decimal.Decimal { return p.Amount }).Into(&m.Amount),
				table.Count[Payment]().Into(&m.Uses),
			}
		})
	return table.Over(methods, "shares", whole, func(m method) int64 { return -m.Uses },
		func(methods []method, out func(Share)) {
			var all decimal.Decimal
			for _, m := range methods {
				all = all.Add(m.Amount)
			}
			rank := 0
			for i, m := range methods {
				if m.Uses != methods[rank].Uses {
					rank = i
				}
				out(Share{m.Name, m.Amount, m.Amount.Mul(decimal.FromInt(100)).Div(all).Round(2), int64(rank + 1)})
			}
		})
}

type (
	OrderDocument struct {
		ID       int64
		Document Document
	}
	Document struct {
		Status string          `json:"status"`
		Total  decimal.Decimal `json:"total"`
		Items  []DocumentItem  `json:"items"`
	}
	DocumentItem struct {
		Product  string `json:"product"`
		Quantity int64  `json:"quantity"`
	}
)

func orderDocuments(s shop) table.Table[OrderDocument] {
	type named = table.Pair[Item, Product]
	type line = table.Pair[Order, named]
	items := table.Join(s.items, s.products, func(i Item) int64 { return i.ProductID }, Product.id).
		Inner("documents-items")
	lines := table.Join(s.orders, items, func(o Order) int64 { return o.ID },
		func(i named) int64 { return i.Left.OrderID }).Inner("documents-lines")
	return table.Over(lines, "documents", func(l line) int64 { return l.Left.ID },
		func(l line) int64 { return l.Right.Left.Line },
		func(lines []line, out func(OrderDocument)) {
			o := lines[0].Left
			d := Document{Status: o.Status, Total: o.Total}
			for _, l := range lines {
				d.Items = append(d.Items, DocumentItem{l.Right.Right.Name, l.Right.Left.Quantity})
			}
			out(OrderDocument{o.ID, d})
		})
}

type Typical struct {
	Channel   string
	Median    float64
	Deviation *decimal.Decimal
}

func typicalOrder(s shop) table.Table[Typical] {
	known := table.Filter(s.orders, "typical-known", func(o Order) bool { return o.Channel != nil })
	return table.Over(known, "typical", func(o Order) string { return *o.Channel }, Order.total,
		func(orders []Order, out func(Typical)) {
			n := len(orders)
			low, high := orders[(n-1)/2].Total.Float64(), orders[n/2].Total.Float64()
			out(Typical{*orders[0].Channel, low + (high-low)/2, deviation(orders)})
		})
}

// deviation is round(stddev(total), 2).
func deviation(orders []Order) *decimal.Decimal {
	m := moments{N: int64(len(orders))}
	for _, o := range orders {
		m.Sum = m.Sum.Add(o.Total)
		m.Squares = m.Squares.Add(o.Total.Mul(o.Total))
	}
	return m.deviation()
}

type ChartDay struct {
	Day      time.Time
	Orders   int64
	Smoothed decimal.Decimal
}

func quarterChart(s shop) table.Table[ChartDay] {
	type day = table.Pair[time.Time, stream.Entry[time.Time, int64]]
	var quarter []time.Time
	for d := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC); d.Month() <= time.March; d = d.AddDate(0, 0, 1) {
		quarter = append(quarter, d)
	}
	counts := table.Group(s.orders, "chart-counts", func(o Order) time.Time { return dayOf(o.PlacedAt) },
		table.Count[Order]())
	days := table.Join(table.Constant(s.job, "chart-quarter", quarter...), counts, dayOf,
		func(e stream.Entry[time.Time, int64]) time.Time { return e.Key }).Left("chart-days")
	date := func(d day) time.Time { return d.Left }
	return table.Over(days, "chart", whole, date, func(days []day, out func(ChartDay)) {
		for i, d := range days {
			week, sum := days[max(0, i-6):i+1], int64(0)
			for _, d := range week {
				sum += d.Right.Value
			}
			out(ChartDay{d.Left, d.Right.Value, decimal.FromInt(sum).Div(decimal.FromInt(len(week))).Round(2)})
		}
	})
}
