package results

import (
	"fmt"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The views 01 to 18: totals, groups and joins.
func init() {
	register("headline", headline)
	register("orders_by_status", ordersByStatus, "status")
	register("daily_revenue", dailyRevenue, "day")
	register("revenue_by_country", revenueByCountry, "country")
	register("customer_value", customerValue, "id")
	register("best_sellers", bestSellers, "id")
	register("open_orders", openOrders, "id")
	register("low_stock", lowStock, "id")
	register("warehouse_value", warehouseValue, "warehouse")
	register("product_margins", productMargins, "id")
	register("books_balance", booksBalance)
	register("never_ordered", neverOrdered, "id")
	register("product_cards", productCards, "id")
	register("large_orders", largeOrders, "id")
}

func (o Order) customer() *int64       { return o.CustomerID }
func (o Order) total() decimal.Decimal { return o.Total }
func (o Order) placed() time.Time      { return o.PlacedAt }
func (o Order) stands() bool           { return o.Status != "cancelled" }
func (c Customer) ref() *int64         { return &c.ID }
func (p Product) id() int64            { return p.ID }
func (p Product) onSale() bool         { return p.Active }
func (s Stock) product() int64         { return s.ProductID }

func toCents(d decimal.Decimal) decimal.Decimal { return d.Round(2) }

// valueOr is coalesce.
func valueOr[T any](v *T, otherwise T) T {
	if v == nil {
		return otherwise
	}
	return *v
}

type Headline struct {
	Orders, Buyers        int64
	Revenue, AverageOrder *decimal.Decimal
	LastOrder             *time.Time
}

func headline(s shop) table.Table[Headline] {
	orders := table.Filter(s.orders, "01-orders", Order.stands)
	return table.Total(orders, "01", table.Fill(func(r *Headline) table.Fields[Order] {
		return table.Fields[Order]{
			table.Count[Order]().Into(&r.Orders),
			table.CountDistinct(Order.customer).Into(&r.Buyers),
			table.Nullable(table.Sum(Order.total)).Into(&r.Revenue),
			table.Nullable(table.Then(table.Avg(Order.total), toCents)).Into(&r.AverageOrder),
			table.Nullable(table.Max(Order.placed)).Into(&r.LastOrder),
		}
	}))
}

type ByStatus struct {
	Status string
	Orders int64
	Value  decimal.Decimal
	Oldest time.Time
}

func ordersByStatus(s shop) table.Table[ByStatus] {
	return table.Aggregate(s.orders, "02", func(o Order) ByStatus { return ByStatus{Status: o.Status} },
		func(r *ByStatus) table.Fields[Order] {
			return table.Fields[Order]{
				table.Count[Order]().Into(&r.Orders),
				table.Sum(Order.total).Into(&r.Value),
				table.Min(Order.placed).Into(&r.Oldest),
			}
		})
}

type ByDay struct {
	Day                   time.Time
	Orders                int64
	Revenue, AverageOrder decimal.Decimal
}

func dailyRevenue(s shop) table.Table[ByDay] {
	paid := table.Filter(s.orders, "03-paid", func(o Order) bool { return o.stands() && o.Status != "new" })
	return table.Aggregate(paid, "03", func(o Order) ByDay { return ByDay{Day: o.PlacedAt.Truncate(24 * time.Hour)} },
		func(r *ByDay) table.Fields[Order] {
			return table.Fields[Order]{
				table.Count[Order]().Into(&r.Orders),
				table.Sum(Order.total).Into(&r.Revenue),
				table.Avg(Order.total).Into(&r.AverageOrder),
			}
		})
}

type ByCountry struct {
	Country *string
	Orders  int64
	Revenue decimal.Decimal
}

func revenueByCountry(s shop) table.Table[ByCountry] {
	type sale = table.Pair[Order, Customer]
	orders := table.Filter(s.orders, "04-orders", Order.stands)
	sales := table.Join(orders, s.customers, Order.customer, Customer.ref).Inner("04-sales")
	return table.Aggregate(sales, "04", func(p sale) ByCountry { return ByCountry{Country: p.Right.Country} },
		func(r *ByCountry) table.Fields[sale] {
			return table.Fields[sale]{
				table.Count[sale]().Into(&r.Orders),
				table.Sum(func(p sale) decimal.Decimal { return p.Left.Total }).Into(&r.Revenue),
			}
		})
}

type CustomerValue struct {
	ID                    int64
	Token, Name           string
	Orders                int64
	Spent                 decimal.Decimal
	FirstOrder, LastOrder *time.Time
}

func customerValue(s shop) table.Table[CustomerValue] {
	type sale = table.Pair[Customer, Order]
	orders := table.Filter(s.orders, "06-orders", Order.stands)
	sales := table.Join(s.customers, orders, Customer.ref, Order.customer).Left("06-sales")
	placed := func(p sale) *time.Time { return table.OrNil(p.Right.PlacedAt, p.HasRight) }
	return table.Aggregate(sales, "06",
		func(p sale) CustomerValue {
			return CustomerValue{ID: p.Left.ID, Token: p.Left.Token, Name: p.Left.Name}
		},
		func(r *CustomerValue) table.Fields[sale] {
			return table.Fields[sale]{
				table.CountOf(placed).Into(&r.Orders),
				table.Sum(func(p sale) decimal.Decimal { return p.Right.Total }).Into(&r.Spent),
				table.Min(placed).Into(&r.FirstOrder),
				table.Max(placed).Into(&r.LastOrder),
			}
		})
}

type BestSeller struct {
	ID    int64
	Name  string
	Units int64
}

func bestSellers(s shop) table.Table[BestSeller] {
	type sale = table.Pair[Product, Item]
	sales := table.Join(s.products, s.items, Product.id, func(i Item) int64 { return i.ProductID }).Inner("07-sales")
	sold := table.Aggregate(sales, "07-sold",
		func(p sale) BestSeller { return BestSeller{ID: p.Left.ID, Name: p.Left.Name} },
		func(r *BestSeller) table.Fields[sale] {
			return table.Fields[sale]{table.Sum(func(p sale) int64 { return p.Right.Quantity }).Into(&r.Units)}
		})
	return table.Top(sold, "07", 10, func(BestSeller) bool { return true },
		func(b BestSeller) [2]int64 { return [2]int64{b.Units, -b.ID} })
}

type OpenOrder struct {
	ID                int64
	Reference, Status string
	Total             decimal.Decimal
	Customer          string
	Email, Carrier    *string
	PromisedOn        *time.Time
}

func openOrders(s shop) table.Table[OpenOrder] {
	type sale = table.Pair[Order, Customer]
	open := table.Filter(s.orders, "08-open", func(o Order) bool { return o.stands() && o.Status != "delivered" })
	sales := table.Join(open, s.customers, Order.customer, Customer.ref).Left("08-sales")
	shipped := table.Join(sales, s.shipments, func(p sale) int64 { return p.Left.ID },
		func(s Shipment) int64 { return s.OrderID }).Left("08-shipped")
	return table.Map(shipped, "08", func(p table.Pair[sale, Shipment]) OpenOrder {
		o, c := p.Left.Left, p.Left.Right
		if !p.Left.HasRight {
			c.Name = "Guest"
		}
		reference := fmt.Sprintf("ORD-%06d", o.ID)
		return OpenOrder{o.ID, reference, o.Status, o.Total, c.Name, c.Email, p.Right.Carrier, p.Right.PromisedOn}
	})
}

type LowStock struct {
	ID           int64
	Name         string
	OnHand       int64
	OutSomewhere bool
	ReorderAt    *int64 `db:"-"`
}

func lowStock(s shop) table.Table[LowStock] {
	type shelf = table.Pair[Product, Stock]
	active := table.Filter(s.products, "10-active", Product.onSale)
	shelves := table.Join(active, s.stock, Product.id, Stock.product).Inner("10-shelves")
	all := table.Aggregate(shelves, "10-all",
		func(p shelf) LowStock { return LowStock{ID: p.Left.ID, Name: p.Left.Name} },
		func(r *LowStock) table.Fields[shelf] {
			return table.Fields[shelf]{
				table.Sum(func(p shelf) int64 { return p.Right.Quantity }).Into(&r.OnHand),
				table.Max(func(p shelf) bool { return p.Right.Quantity == 0 }).Into(&r.OutSomewhere),
				table.Max(func(p shelf) *int64 { return p.Right.ReorderAt }).Into(&r.ReorderAt),
			}
		})
	return table.Filter(all, "10", func(l LowStock) bool { return l.OnHand <= valueOr(l.ReorderAt, 10) })
}

type WarehouseValue struct {
	Warehouse   string
	Value       *decimal.Decimal
	Kilograms   *float64
	WithoutCost int64
}

func warehouseValue(s shop) table.Table[WarehouseValue] {
	type shelf = table.Pair[Stock, Product]
	shelves := table.Join(s.stock, s.products, Stock.product, Product.id).Inner("11-shelves")
	value := table.Sum(func(p shelf) decimal.Decimal { return p.Right.Cost.Mul(decimal.FromInt(p.Left.Quantity)) })
	weight := table.Sum(func(p shelf) float64 { return *p.Right.WeightKg * float64(p.Left.Quantity) })
	return table.Aggregate(shelves, "11",
		func(p shelf) WarehouseValue { return WarehouseValue{Warehouse: p.Left.Warehouse} },
		func(r *WarehouseValue) table.Fields[shelf] {
			return table.Fields[shelf]{
				table.Nullable(value).Where(func(p shelf) bool { return p.Right.Cost != nil }).Into(&r.Value),
				table.Nullable(weight).Where(func(p shelf) bool { return p.Right.WeightKg != nil }).Into(&r.Kilograms),
				table.Count[shelf]().Where(func(p shelf) bool { return p.Right.Cost == nil }).Into(&r.WithoutCost),
			}
		})
}

type ProductMargin struct {
	ID              int64
	Name            string
	Margin, Percent *decimal.Decimal
	Verdict         string
}

func productMargins(s shop) table.Table[ProductMargin] {
	return table.Map(table.Filter(s.products, "12-active", Product.onSale), "12", func(p Product) ProductMargin {
		if p.Cost == nil {
			return ProductMargin{ID: p.ID, Name: p.Name, Verdict: "unknown"}
		}
		m := ProductMargin{ID: p.ID, Name: p.Name, Margin: new(p.Price.Sub(*p.Cost)), Verdict: "profit"}
		if p.Price.Sign() != 0 {
			m.Percent = new(m.Margin.Div(p.Price).Mul(decimal.FromInt(100)).Round(1))
		}
		if m.Margin.Sign() < 0 {
			m.Verdict = "loss"
		}
		return m
	})
}

type Balance struct{ ByOrders, ByItems, Difference *decimal.Decimal }

func booksBalance(s shop) table.Table[Balance] {
	type sum = *decimal.Decimal
	byOrders := table.Total(s.orders, "14-orders", table.Nullable(table.Sum(Order.total)))
	byItems := table.Total(s.items, "14-items", table.Nullable(table.Sum(func(i Item) decimal.Decimal {
		share := decimal.FromInt(1).Sub(valueOr(i.Discount, decimal.Decimal{}))
		return i.UnitPrice.Mul(decimal.FromInt(i.Quantity)).Mul(share).Round(2)
	})))
	always := func(sum) bool { return true }
	both := table.Join(byOrders, byItems, always, always).Inner("14-both")
	return table.Map(both, "14", func(p table.Pair[sum, sum]) Balance {
		if p.Left == nil || p.Right == nil {
			return Balance{p.Left, p.Right, nil}
		}
		return Balance{p.Left, p.Right, new(p.Left.Sub(*p.Right))}
	})
}

type Prospect struct {
	ID    int64
	Name  string
	Email *string
}

func neverOrdered(s shop) table.Table[Prospect] {
	willing := table.Filter(s.customers, "15-willing", func(c Customer) bool { return valueOr(c.Newsletter, true) })
	idle := table.Join(willing, s.orders, Customer.ref, Order.customer).Anti("15-idle")
	return table.Map(idle, "15", func(c Customer) Prospect { return Prospect{c.ID, c.Name, c.Email} })
}

type ProductCard struct {
	ID        int64
	Name      string
	Price     decimal.Decimal
	Reviews   int64
	Stars     *decimal.Decimal
	Available bool
}

func productCards(s shop) table.Table[ProductCard] {
	type reviewed = table.Pair[Product, Review]
	type stocked = stream.Entry[int64, bool]
	active := table.Filter(s.products, "17-active", Product.onSale)
	reviews := table.Join(active, s.reviews, Product.id, func(r Review) int64 { return r.ProductID }).Left("17-reviews")
	stars := table.Avg(func(p reviewed) *int64 { return p.Right.Stars })
	cards := table.Aggregate(reviews, "17-cards",
		func(p reviewed) ProductCard {
			return ProductCard{ID: p.Left.ID, Name: p.Left.Name, Price: p.Left.Price}
		},
		func(r *ProductCard) table.Fields[reviewed] {
			return table.Fields[reviewed]{
				table.Count[reviewed]().Where(func(p reviewed) bool { return p.HasRight }).Into(&r.Reviews),
				table.Nullable(table.Then(stars, toCents)).Into(&r.Stars),
			}
		})
	stock := table.Group(s.stock, "17-stock", Stock.product, table.Max(func(s Stock) bool { return s.Quantity > 0 }))
	both := table.Join(cards, stock, func(c ProductCard) int64 { return c.ID }, func(e stocked) int64 { return e.Key })
	return table.Map(both.Left("17-both"), "17", func(p table.Pair[ProductCard, stocked]) ProductCard {
		p.Left.Available = p.Right.Value
		return p.Left
	})
}

type LargeOrder struct {
	ID         int64
	CustomerID *int64
	Total      decimal.Decimal
}

func largeOrders(s shop) table.Table[LargeOrder] {
	orZero := func(d *decimal.Decimal) decimal.Decimal { return valueOr(d, decimal.Decimal{}) }
	mean := table.Total(s.orders, "18-mean", table.Then(table.Nullable(table.Avg(Order.total)), orZero))
	large := table.Compare(s.orders, mean, Order.total, decimal.FromInt(2).Mul).Above("18-large")
	return table.Map(large, "18", func(o Order) LargeOrder { return LargeOrder{o.ID, o.CustomerID, o.Total} })
}
