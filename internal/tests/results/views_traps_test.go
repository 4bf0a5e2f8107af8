package results

import (
	"strings"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The views 41 to 50: SQL that has no step of its own, or is easily got wrong.
func init() {
	register("category_paths", categoryPaths, "id")
	register("no_referrals", noReferrals, "id")
	register("both_channels", bothChannels, "customer_id")
	register("warehouses_compared", warehousesCompared, "product_id")
	register("dearest_products", dearestProducts, "category_id", "place")
	register("shared_addresses", sharedAddresses, "address")
	register("tags", tags, "tag")
	register("local_days", localDays, "day")
	register("cohorts", cohorts, "cohort", "month")
	register("above_their_usual", aboveTheirUsual, "id")
}

func (c Customer) id() int64        { return c.ID }
func (c Customer) referrer() *int64 { return c.ReferredBy }

type CategoryPath struct {
	ID, Depth int64
	Path      string
}

func categoryPaths(s shop) table.Table[CategoryPath] {
	id := func(c Category) int64 { return c.ID }
	return table.Over(s.categories, "41", whole, id, func(all []Category, out func(CategoryPath)) {
		children := map[int64][]Category{}
		for _, c := range all {
			parent := valueOr(c.ParentID, 0)
			children[parent] = append(children[parent], c)
		}
		var descend func(parent, depth int64, prefix string)
		descend = func(parent, depth int64, prefix string) {
			for _, c := range children[parent] {
				out(CategoryPath{c.ID, depth, prefix + c.Name})
				descend(c.ID, depth+1, prefix+c.Name+" > ")
			}
		}
		descend(0, 1, "")
	})
}

type Identified struct{ ID int64 }

func noReferrals(s shop) table.Table[Identified] {
	brought := table.Filter(s.customers, "42-brought", func(c Customer) bool { return valueOr(c.Country, "") == "IS" })
	unlisted := table.Join(s.customers, brought, Customer.ref, Customer.referrer).Anti("42-unlisted")
	nulls := table.Filter(brought, "42-nulls", func(c Customer) bool { return c.ReferredBy == nil })
	certain := table.Join(unlisted, nulls, whole, whole).Anti("42-certain")
	return table.Map(certain, "42", func(c Customer) Identified { return Identified{c.ID} })
}

type Buyer struct{ CustomerID *int64 }

func bothChannels(s shop) table.Table[Buyer] {
	buyers := func(channel string) table.Table[Buyer] {
		return table.FlatMap(s.orders, "43-"+channel, func(o Order, out func(Buyer)) {
			if valueOr(o.Channel, "") == channel {
				out(Buyer{o.CustomerID})
			}
		})
	}
	web := buyers("web")
	both := table.Except(web, table.Except(web, buyers("app"), "43-only-web"), "43-both")
	return table.Except(both, buyers("store"), "43")
}

type SideBySide struct {
	ProductID    int64
	North, South *int64
}

func warehousesCompared(s shop) table.Table[SideBySide] {
	in := func(warehouse string) table.Table[Stock] {
		return table.Filter(s.stock, "44-"+warehouse, func(s Stock) bool {
			return s.Warehouse == warehouse && s.Quantity > 0
		})
	}
	both := table.Join(in("north"), in("south"), Stock.product, Stock.product).Full("44-both")
	return table.Map(both, "44", func(p table.Pair[Stock, Stock]) SideBySide {
		return SideBySide{
			ProductID: max(p.Left.ProductID, p.Right.ProductID),
			North:     table.OrNil(p.Left.Quantity, p.HasLeft),
			South:     table.OrNil(p.Right.Quantity, p.HasRight),
		}
	})
}

type Dearest struct {
	CategoryID *int64
	Name       string
	Price      decimal.Decimal
	Place      int
}

func dearestProducts(s shop) table.Table[Dearest] {
	type rank struct {
		Price decimal.Decimal
		Name  string
	}
	category := func(p Product) *int64 { return p.CategoryID }
	dearestFirst := func(p Product) rank { return rank{p.Price.Neg(), p.Name} }
	three := table.Bottom(s.products, "45-three", 3, category, dearestFirst)
	return table.Over(three, "45", category, dearestFirst, func(products []Product, out func(Dearest)) {
		for i, p := range products {
			out(Dearest{p.CategoryID, p.Name, p.Price, i + 1})
		}
	})
}

type SharedAddress struct {
	Address   string
	IDs       []int64 `db:"ids"`
	Countries []*string
	Names     string
}

func sharedAddresses(s shop) table.Table[SharedAddress] {
	known := table.Filter(s.customers, "46-known", func(c Customer) bool { return c.Email != nil })
	address := func(c Customer) string { return strings.ToLower(strings.TrimSpace(*c.Email)) }
	return table.Over(known, "46", address, Customer.id, func(customers []Customer, out func(SharedAddress)) {
		shared := SharedAddress{Address: address(customers[0])}
		var names []string
		for _, c := range customers {
			shared.IDs = append(shared.IDs, c.ID)
			shared.Countries = append(shared.Countries, c.Country)
			names = append(names, c.Name)
		}
		shared.Names = strings.Join(names, ", ")
		if len(customers) > 1 {
			out(shared)
		}
	})
}

type Tag struct {
	Tag        string
	Products   int64
	AllActive  bool
	MeanWeight *float64
	Spread     *decimal.Decimal
}

func tags(s shop) table.Table[Tag] {
	type tagged = stream.Entry[string, Product]
	each := table.FlatMap(s.products, "47-each", func(p Product, out func(tagged)) {
		for _, tag := range p.Tags {
			out(tagged{Key: tag, Value: p})
		}
	})
	return table.Aggregate(each, "47", func(t tagged) Tag { return Tag{Tag: t.Key} },
		func(r *Tag) table.Fields[tagged] {
			return table.Fields[tagged]{
				table.Count[tagged]().Into(&r.Products),
				table.Min(func(t tagged) bool { return t.Value.Active }).Into(&r.AllActive),
				table.Nullable(table.Mean(func(t tagged) *float64 { return t.Value.WeightKg })).Into(&r.MeanWeight),
				stddev(func(t tagged) decimal.Decimal { return t.Value.Price }).Into(&r.Spread),
			}
		})
}

// stddev is round(stddev(x), 2), at a cost that does not depend on the size of the group.
func stddev[T any](x func(T) decimal.Decimal) table.Aggregation[T, *decimal.Decimal] {
	return table.Then(table.Fill(func(m *moments) table.Fields[T] {
		return table.Fields[T]{
			table.Count[T]().Into(&m.N),
			table.Sum(x).Into(&m.Sum),
			table.Sum(func(row T) decimal.Decimal { return x(row).Mul(x(row)) }).Into(&m.Squares),
		}
	}), moments.deviation)
}

type moments struct {
	N            int64
	Sum, Squares decimal.Decimal
}

// deviation is that of a sample, rounded to two places.
func (m moments) deviation() *decimal.Decimal {
	if m.N < 2 {
		return nil
	}
	spread := m.Squares.Mul(decimal.FromInt(m.N)).Sub(m.Sum.Mul(m.Sum))
	return new(spread.Div(decimal.FromInt(m.N * (m.N - 1))).Sqrt().Round(2))
}

type LocalDay struct {
	Day, Week time.Time
	Buyers    int64
}

// The keys of localDays are midnights in Berlin, which in UTC belong to the day before. The column of the week has no
// zone, and takes the wall clock as a time in UTC.
func localDays(s shop) table.Table[LocalDay] {
	berlin := must.Get(time.LoadLocation("Europe/Berlin"))
	return table.Aggregate(s.orders, "48", func(o Order) LocalDay {
		at := o.PlacedAt.In(berlin)
		year, month, day := at.Date()
		return LocalDay{
			Day:  time.Date(year, month, day, 0, 0, 0, 0, berlin),
			Week: time.Date(year, month, day-(int(at.Weekday())+6)%7, 0, 0, 0, 0, time.UTC),
		}
	}, func(r *LocalDay) table.Fields[Order] {
		return table.Fields[Order]{table.CountDistinct(Order.customer).Into(&r.Buyers)}
	})
}

type Cohort struct {
	Cohort time.Time
	Month  *time.Time
	Buyers int64
}

func cohorts(s shop) table.Table[Cohort] {
	type sale = table.Pair[Customer, Order]
	sales := table.Join(s.customers, s.orders, Customer.ref, Order.customer).Left("49-sales")
	return table.Aggregate(sales, "49", func(p sale) Cohort {
		return Cohort{Cohort: monthOf(p.Left.CreatedAt), Month: table.OrNil(monthOf(p.Right.PlacedAt), p.HasRight)}
	}, func(r *Cohort) table.Fields[sale] {
		return table.Fields[sale]{table.CountDistinct(func(p sale) int64 { return p.Left.ID }).Into(&r.Buyers)}
	})
}

type Unusual struct {
	ID       int64
	Referrer *string
}

func aboveTheirUsual(s shop) table.Table[Unusual] {
	type usual = stream.Entry[*int64, decimal.Decimal]
	type referral = table.Pair[Customer, Customer]
	means := table.Group(s.orders, "50-means", Order.customer, table.Avg(Order.total))
	above := table.Join(s.orders, means, Order.customer, func(u usual) *int64 { return u.Key }).
		Where(func(o Order, u usual) bool { return o.Total.Cmp(u.Value) > 0 }).Semi("50-above")
	referrals := table.Join(s.customers, s.customers, Customer.referrer, Customer.ref).Left("50-referrals")
	both := table.Join(above, referrals, Order.customer, func(r referral) *int64 { return r.Left.ref() })
	return table.Map(both.Inner("50-both"), "50", func(p table.Pair[Order, referral]) Unusual {
		return Unusual{p.Left.ID, table.OrNil(p.Right.Right.Name, p.Right.HasRight)}
	})
}
