package results

import (
	"cmp"
	"strings"
	"time"
	_ "time/tzdata"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/table"
)

// The views of this file compute with times.
func init() {
	register("busy_hours", busyHours, "weekday", "hour")
	register("carrier_times", carrierTimes, "carrier")
	register("last_30_days", last30Days, "channel")
	register("campaign_results", campaignResults, "id")
}

type BusyHour struct{ Weekday, Hour, Orders int64 }

func busyHours(s shop) table.Table[BusyHour] {
	berlin := must.Get(time.LoadLocation("Europe/Berlin"))
	return table.Aggregate(s.orders, "busy", func(o Order) BusyHour {
		at := o.PlacedAt.In(berlin)
		return BusyHour{Weekday: cmp.Or(int64(at.Weekday()), 7), Hour: int64(at.Hour())}
	}, func(r *BusyHour) table.Fields[Order] {
		return table.Fields[Order]{table.Count[Order]().Into(&r.Orders)}
	})
}

type CarrierTimes struct {
	Carrier                  string
	Parcels, Delivered, Late int64
	AverageHours             *decimal.Decimal
	Slowest                  *time.Duration
}

func carrierTimes(s shop) table.Table[CarrierTimes] {
	delivered := func(s Shipment) bool { return s.DeliveredAt != nil }
	late := func(s Shipment) bool { return s.PromisedOn != nil && dayOf(*s.DeliveredAt).After(*s.PromisedOn) }
	took := func(s Shipment) time.Duration { return s.DeliveredAt.Sub(s.ShippedAt) }
	seconds := table.Avg(func(s Shipment) decimal.Decimal { return decimal.New(took(s).Microseconds(), 6) })
	hours := table.Then(seconds, func(d decimal.Decimal) decimal.Decimal {
		return d.Div(decimal.FromInt(3600)).Round(1)
	})
	return table.Aggregate(s.shipments, "carriers",
		func(s Shipment) CarrierTimes { return CarrierTimes{Carrier: valueOr(s.Carrier, "unknown")} },
		func(r *CarrierTimes) table.Fields[Shipment] {
			return table.Fields[Shipment]{
				table.Count[Shipment]().Into(&r.Parcels),
				table.Count[Shipment]().Where(delivered).Into(&r.Delivered),
				table.Count[Shipment]().Where(late).Where(delivered).Into(&r.Late),
				table.Nullable(hours).Where(delivered).Into(&r.AverageHours),
				table.Nullable(table.Max(took)).Where(delivered).Into(&r.Slowest),
			}
		})
}

type RecentTrade struct {
	Channel string
	Orders  int64
	Revenue decimal.Decimal
}

func last30Days(s shop) table.Table[RecentTrade] {
	recent := table.Compare(s.orders, s.calendar, Order.placed,
		func(c Calendar) time.Time { return c.Today.AddDate(0, 0, -30) }).AtLeast("recent")
	return table.Aggregate(recent, "recent-trade",
		func(o Order) RecentTrade { return RecentTrade{Channel: valueOr(o.Channel, "other")} },
		func(r *RecentTrade) table.Fields[Order] {
			return table.Fields[Order]{table.Count[Order]().Into(&r.Orders), table.Sum(Order.total).Into(&r.Revenue)}
		})
}

type CampaignResult struct {
	ID, Orders, Coupons int64
	Name                string
	Revenue             *decimal.Decimal
}

func campaignResults(s shop) table.Table[CampaignResult] {
	type sale = table.Pair[Campaign, Order]
	sales := table.Join(s.campaigns, s.orders, func(c Campaign) *string { return &c.Channel },
		func(o Order) *string { return o.Channel }).Where(func(c Campaign, o Order) bool {
		return !o.PlacedAt.Before(c.StartsOn) && (c.EndsOn == nil || o.PlacedAt.Before(c.EndsOn.AddDate(0, 0, 1)))
	}).Left("campaign-sales")
	total := func(s sale) *decimal.Decimal { return table.OrNil(s.Right.Total, s.HasRight) }
	coupon := func(s sale) *string {
		code := strings.ToUpper(valueOr(s.Right.Coupon, ""))
		return table.OrNil(code, code != "")
	}
	return table.Aggregate(sales, "campaign-results",
		func(s sale) CampaignResult { return CampaignResult{ID: s.Left.ID, Name: s.Left.Name} },
		func(r *CampaignResult) table.Fields[sale] {
			return table.Fields[sale]{
				table.CountOf(total).Into(&r.Orders),
				table.Sum(total).Into(&r.Revenue),
				table.CountDistinct(coupon).Into(&r.Coupons),
			}
		})
}
