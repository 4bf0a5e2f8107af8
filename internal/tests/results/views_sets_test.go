package results

import (
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The views of this file combine, split and filter sets of rows.
func init() {
	register("order_sizes", orderSizes, "from_value")
	register("bought_together", boughtTogether, "product", "other")
	register("ledger", ledger)
	register("complaints", complaints, "id")
	register("colours_on_offer", coloursOnOffer, "category_id", "colour")
	register("sales_subtotals", salesSubtotals, "country", "channel", "level")
}

type OrderSize struct{ FromValue, Orders int64 }

func orderSizes(s shop) table.Table[OrderSize] {
	return table.Aggregate(s.orders, "sizes", func(o Order) OrderSize {
		hundreds, _ := o.Total.Div(decimal.FromInt(100)).Floor().Int64()
		return OrderSize{FromValue: min(100*hundreds, 1000)}
	}, func(r *OrderSize) table.Fields[Order] {
		return table.Fields[Order]{table.Count[Order]().Into(&r.Orders)}
	})
}

type Together struct{ Product, Other, Orders int64 }

func boughtTogether(s shop) table.Table[Together] {
	type pair = table.Pair[Item, Item]
	order := func(i Item) int64 { return i.OrderID }
	pairs := table.Join(s.items, s.items, order, order).
		Where(func(a, b Item) bool { return a.ProductID < b.ProductID }).Inner("together-pairs")
	all := table.Aggregate(pairs, "together",
		func(p pair) Together { return Together{Product: p.Left.ProductID, Other: p.Right.ProductID} },
		func(r *Together) table.Fields[pair] {
			return table.Fields[pair]{table.CountDistinct(func(p pair) int64 { return p.Left.OrderID }).Into(&r.Orders)}
		})
	return table.Filter(all, "together-often", func(t Together) bool { return t.Orders >= 2 })
}

type Booking struct {
	Day        time.Time
	Kind       string
	CustomerID *int64
	Amount     decimal.Decimal
}

func ledger(s shop) table.Table[Booking] {
	charges := table.FlatMap(s.orders, "ledger-charges", func(o Order, out func(Booking)) {
		if o.stands() {
			out(Booking{dayOf(o.PlacedAt), "charge", o.CustomerID, o.Total})
		}
	})
	paid := table.Join(s.payments, s.orders, func(p Payment) int64 { return p.OrderID },
		func(o Order) int64 { return o.ID }).Inner("ledger-paid")
	payments := table.Map(paid, "ledger-payments", func(p table.Pair[Payment, Order]) Booking {
		kind := "payment"
		if p.Left.Amount.Sign() < 0 {
			kind = "refund"
		}
		return Booking{dayOf(p.Left.PaidAt), kind, p.Right.CustomerID, p.Left.Amount.Neg()}
	})
	return table.Union("ledger", charges, payments)
}

type Complaint struct {
	ID                  int64
	Product             string
	Stars, Characters   *int64
	Excerpt, MailDomain *string
}

func complaints(s shop) table.Table[Complaint] {
	type about = table.Pair[Review, Product]
	bad := table.Filter(s.reviews, "complaints-bad", func(r Review) bool {
		body := valueOr(r.Body, "")
		return valueOr(r.Stars, 5) <= 2 || strings.Contains(strings.ToLower(body), "broken") ||
			strings.Contains(body, "refund")
	})
	named := table.Join(bad, s.products, func(r Review) int64 { return r.ProductID }, Product.id).
		Inner("complaints-named")
	signed := table.Join(named, s.customers, func(a about) *int64 { return a.Left.CustomerID }, Customer.ref).
		Left("complaints-signed")
	return table.Map(signed, "complaints", func(p table.Pair[about, Customer]) Complaint {
		r := p.Left.Left
		body := []rune(valueOr(r.Body, ""))
		_, domain, _ := strings.Cut(valueOr(p.Right.Email, ""), "@")
		return Complaint{
			ID: r.ID, Product: p.Left.Right.Name, Stars: r.Stars,
			Characters: table.OrNil(int64(len(body)), r.Body != nil),
			Excerpt:    table.OrNil(string(body[:min(40, len(body))]), r.Body != nil),
			MailDomain: table.OrNil(domain, p.Right.Email != nil),
		}
	})
}

type Colour struct {
	CategoryID *int64
	Colour     *string
}

func coloursOnOffer(s shop) table.Table[Colour] {
	return table.Distinct(table.FlatMap(s.products, "colours-offered", func(p Product, out func(Colour)) {
		a := valueOr(p.Attributes, Attributes{})
		if p.Active && (valueOr(a.Warranty, 0) >= 24 || slices.Contains(p.Tags, "eco")) {
			out(Colour{p.CategoryID, a.Colour})
		}
	}), "colours")
}

type Subtotal struct {
	Country, Channel *string
	Level            int64
	Revenue          *decimal.Decimal
}

func salesSubtotals(s shop) table.Table[Subtotal] {
	type part = stream.Entry[Subtotal, *decimal.Decimal]
	sales := table.Join(s.orders, s.customers, Order.customer, Customer.ref).Left("subtotals-sales")
	parts := table.FlatMap(sales, "subtotals-parts", func(p table.Pair[Order, Customer], out func(part)) {
		out(part{Key: Subtotal{Country: p.Right.Country, Channel: p.Left.Channel}, Value: &p.Left.Total})
		out(part{Key: Subtotal{Country: p.Right.Country, Level: 1}, Value: &p.Left.Total})
	})
	sums := table.Aggregate(parts, "subtotals-sums", func(p part) Subtotal { return p.Key },
		func(r *Subtotal) table.Fields[part] {
			return table.Fields[part]{table.Sum(func(p part) *decimal.Decimal { return p.Value }).Into(&r.Revenue)}
		})
	all := table.Total(s.orders, "subtotals-all", table.Then(table.Nullable(table.Sum(Order.total)),
		func(sum *decimal.Decimal) Subtotal { return Subtotal{Level: 3, Revenue: sum} }))
	return table.Union("subtotals", sums, all)
}
