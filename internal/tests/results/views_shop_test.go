package results

import (
	"time"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The rows of testdata/views/schema.sql. A pointer is a column that may be NULL.
type (
	Customer struct {
		ID         int64
		Token      string
		Name       string
		Email      *string
		Country    *string
		Newsletter *bool
		ReferredBy *int64
		CreatedAt  time.Time
	}
	Category struct {
		ID       int64
		ParentID *int64
		Name     string
	}
	Product struct {
		ID         int64
		CategoryID *int64
		Name       string
		Price      decimal.Decimal
		Cost       *decimal.Decimal
		WeightKg   *float64
		Tags       []string
		Attributes *Attributes
		Active     bool
	}
	Attributes struct {
		Colour   *string `json:"colour"`
		Warranty *int64  `json:"warranty"`
	}
	Stock struct {
		Warehouse string
		ProductID int64
		Quantity  int64
		ReorderAt *int64
	}
	Order struct {
		ID         int64
		CustomerID *int64
		Status     string
		Channel    *string
		Coupon     *string
		Total      decimal.Decimal
		PlacedAt   time.Time
	}
	Item struct {
		OrderID   int64
		Line      int64
		ProductID int64
		Quantity  int64
		UnitPrice decimal.Decimal
		Discount  *decimal.Decimal
	}
	Payment struct {
		ID      int64
		OrderID int64
		Method  string
		Amount  decimal.Decimal
		PaidAt  time.Time
	}
	Shipment struct {
		OrderID     int64
		Carrier     *string
		PromisedOn  *time.Time
		ShippedAt   time.Time
		DeliveredAt *time.Time
	}
	Review struct {
		ID         int64
		ProductID  int64
		CustomerID *int64
		Stars      *int64
		Body       *string
	}
	Campaign struct {
		ID       int64
		Name     string
		Channel  string
		StartsOn time.Time
		EndsOn   *time.Time
	}
	Calendar struct {
		ID    int64
		Today time.Time
	}
)

// A shop has the tables that views read.
type shop struct {
	job        *stream.Topology
	customers  table.Table[Customer]
	categories table.Table[Category]
	products   table.Table[Product]
	stock      table.Table[Stock]
	orders     table.Table[Order]
	items      table.Table[Item]
	payments   table.Table[Payment]
	shipments  table.Table[Shipment]
	reviews    table.Table[Review]
	campaigns  table.Table[Campaign]
	calendar   table.Table[Calendar]
}

const published = `customers, categories, products, stock, orders, order_items, payments, shipments, reviews,
	campaigns, calendar`

func shopOf(db *postgres.Database) shop {
	return shop{
		customers:  postgres.Table[Customer](db, "customers"),
		categories: postgres.Table[Category](db, "categories"),
		products:   postgres.Table[Product](db, "products"),
		stock:      postgres.Table[Stock](db, "stock"),
		orders:     postgres.Table[Order](db, "orders").Parallel(2),
		items:      postgres.Table[Item](db, "order_items"),
		payments:   postgres.Table[Payment](db, "payments"),
		shipments:  postgres.Table[Shipment](db, "shipments"),
		reviews:    postgres.Table[Review](db, "reviews"),
		campaigns:  postgres.Table[Campaign](db, "campaigns"),
		calendar:   postgres.Table[Calendar](db, "calendar"),
	}
}
