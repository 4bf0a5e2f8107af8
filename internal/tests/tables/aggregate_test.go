package tables_test

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

type article struct {
	ID    int
	Price *decimal.Decimal
	Stock sql.NullInt64
}

func (a article) price() *decimal.Decimal { return a.Price }
func (a article) stock() sql.NullInt64    { return a.Stock }

func pricedAt(id int, price string) article {
	return article{ID: id, Price: new(decimal.MustParse(price))}
}

// A catalogue is a table of articles, and the result of a query.
type catalogue[R any] struct {
	*streamtest.Harness
	t       *testing.T
	send    func(...[]article)
	changes func() []table.Change[R]
}

// catalogueOf declares a query. An article with a negative ID deletes the one with the positive ID.
func catalogueOf[R any](t *testing.T, query func(table.Table[article]) table.Table[R]) catalogue[R] {
	h := streamtest.New(t)
	in := streamtest.In[[]article](h, "in")
	log := table.Transactions(in.Stream(), "log", func([]article) bool { return true })
	articles := table.From(log, "articles", func(changed []article, to *table.Editor[int, article]) error {
		for _, a := range changed {
			if a.ID < 0 {
				to.Delete(-a.ID)
			} else {
				to.Put(a.ID, a)
			}
		}
		return nil
	})
	out := streamtest.Out(h, "out", table.Changes(query(articles.Parallel(2)), "changes"))
	return catalogue[R]{h, t, in.Send, out.Values}
}

// shows commits a transaction, and compares the rows of the result as JSON.
func (c catalogue[R]) shows(want string, transaction ...article) {
	c.t.Helper()
	c.send(transaction)
	c.Settle()
	weights := map[string]int64{}
	for _, change := range c.changes() {
		weights[strings.ReplaceAll(string(must.Get(json.Marshal(change.Row))), `"`, "")] += change.N
	}
	var rows []string
	for _, row := range slices.Sorted(maps.Keys(weights)) {
		rows = append(rows, slices.Repeat([]string{row}, int(weights[row]))...)
	}
	got := strings.Join(rows, " ")
	if got != want {
		c.t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestTotalOfDecimalsAndNulls(t *testing.T) {
	type prices struct {
		Rows, Priced, Different int64
		Sum, Avg, Min, Max      *decimal.Decimal
	}
	c := catalogueOf(t, func(articles table.Table[article]) table.Table[prices] {
		return table.Total(articles, "total", table.Fill(func(r *prices) table.Fields[article] {
			return table.Fields[article]{
				table.Count[article]().Into(&r.Rows),
				table.CountOf(article.price).Into(&r.Priced),
				table.CountDistinct(article.price).Into(&r.Different),
				table.Sum(article.price).Into(&r.Sum),
				table.Nullable(table.Avg(article.price)).Into(&r.Avg),
				table.Min(article.price).Into(&r.Min),
				table.Max(article.price).Into(&r.Max),
			}
		}))
	})
	const none = "Priced:0,Different:0,Sum:null,Avg:null,Min:null,Max:null}"
	c.shows("{Rows:0," + none)
	c.shows("{Rows:1,"+none, article{ID: 1})
	c.shows("{Rows:4,Priced:3,Different:2,Sum:50.990,Avg:16.9966666666666667,Min:9.99,Max:20.5}",
		pricedAt(2, "20.5"), pricedAt(3, "9.99"), pricedAt(4, "20.500"))
	c.Restart()
	c.shows("{Rows:2,Priced:1,Different:1,Sum:20.5,Avg:20.5000000000000000,Min:20.5,Max:20.5}",
		article{ID: -3}, article{ID: -4})
	c.shows("{Rows:0,"+none, article{ID: -1}, article{ID: -2})
	c.Restart()
	c.shows("{Rows:0," + none)
}

func TestAggregationsSkipSQLNull(t *testing.T) {
	type stocks struct {
		Sum, Max sql.NullInt64
		Mean     *float64
	}
	c := catalogueOf(t, func(articles table.Table[article]) table.Table[stocks] {
		return table.Total(articles, "total", table.Fill(func(r *stocks) table.Fields[article] {
			return table.Fields[article]{
				table.Sum(article.stock).Into(&r.Sum),
				table.Max(article.stock).Into(&r.Max),
				table.Nullable(table.Mean(article.stock)).Into(&r.Mean),
			}
		}))
	})
	c.shows("{Sum:{Int64:0,Valid:false},Max:{Int64:0,Valid:false},Mean:null}", article{ID: 1})
	c.shows("{Sum:{Int64:-5,Valid:true},Max:{Int64:-5,Valid:true},Mean:-5}",
		article{ID: 2, Stock: sql.NullInt64{Int64: -5, Valid: true}})
}

func TestEqualDecimalsAreOneGroupThatKeepsAScale(t *testing.T) {
	type group struct {
		Price *decimal.Decimal
		N     int64
	}
	c := catalogueOf(t, func(articles table.Table[article]) table.Table[group] {
		return table.Aggregate(articles, "groups", func(a article) group { return group{Price: a.Price} },
			func(r *group) table.Fields[article] { return table.Fields[article]{table.Count[article]().Into(&r.N)} })
	})
	c.shows("{Price:0.10,N:2} {Price:20.00,N:1} {Price:null,N:1}",
		pricedAt(1, "0.1"), pricedAt(2, "0.10"), pricedAt(3, "20.00"), article{ID: 4})
	c.shows("{Price:0.1,N:1} {Price:null,N:1}", article{ID: -2}, article{ID: -3})
}

// In UTC, the midnight of another zone is on another day.
func TestAggregateKeepsTheZoneOfItsKey(t *testing.T) {
	type day struct {
		Day time.Time
		N   int64
	}
	midnight := time.Date(2024, 3, 2, 0, 0, 0, 0, time.FixedZone("", 3600))
	c := catalogueOf(t, func(articles table.Table[article]) table.Table[day] {
		key := func(a article) day { return day{Day: [2]time.Time{midnight, midnight.UTC()}[a.ID%2]} }
		return table.Aggregate(articles, "days", key,
			func(r *day) table.Fields[article] { return table.Fields[article]{table.Count[article]().Into(&r.N)} })
	})
	c.shows("{Day:2024-03-02T00:00:00+01:00,N:2}", article{ID: 1}, article{ID: 2})
	c.shows("{Day:2024-03-01T23:00:00Z,N:1}", article{ID: -2})
}

func TestEqualDecimalsJoinAndRankByValue(t *testing.T) {
	type ids = [2]int
	c := catalogueOf(t, func(articles table.Table[article]) table.Table[ids] {
		dearest := table.Top(articles, "dearest", 1, func(article) bool { return true }, article.price)
		pairs := table.Join(dearest, articles, article.price, article.price).Inner("pairs")
		return table.Map(pairs, "ids", func(p table.Pair[article, article]) ids { return ids{p.Left.ID, p.Right.ID} })
	})
	c.shows("[1,1] [1,2]", pricedAt(1, "20.5"), pricedAt(2, "20.50"), pricedAt(3, "9.99"))
}

func TestAggregationsThatAreRefused(t *testing.T) {
	type result struct{ A, B int64 }
	count := table.Count[article]()
	for want, fields := range map[string]func(r *result) table.Fields[article]{
		"outside the row": func(*result) table.Fields[article] { return table.Fields[article]{count.Into(new(int64))} },
		"Into one field": func(r *result) table.Fields[article] {
			return table.Fields[article]{count.Into(&r.A), count.Into(&r.A)}
		},
		"would be lost": func(r *result) table.Fields[article] {
			r.B = 1
			return nil
		},
		"is nil": func(r *result) table.Fields[article] {
			return table.Fields[article]{table.Sum[article, int64](nil).Into(&r.A)}
		},
		"take Avg": func(r *result) table.Fields[article] {
			mean := table.Mean(article.price)
			return table.Fields[article]{table.Then(mean, func(float64) int64 { return 0 }).Into(&r.A)}
		},
		"cannot be added": func(r *result) table.Fields[article] {
			texts := table.Sum(func(article) string { return "" })
			return table.Fields[article]{table.Then(texts, func(string) int64 { return 0 }).Into(&r.A)}
		},
	} {
		top := stream.New("refused")
		articles := table.Load(stream.From(top, "in", stream.Slice(article{})), "articles", article.stock)
		table.Total(articles, "total", table.Fill(fields))
		_, err := askback.Plan(top)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// refusalOf returns why the output of an Aggregate is refused whose only result goes into one field.
func refusalOf[R any](key func(article) R, count func(*R) *int64) string {
	top := stream.New("job")
	articles := table.Load(stream.From(top, "in", stream.Slice(article{})), "rows", func(a article) int { return a.ID })
	table.Changes(table.Aggregate(articles, "groups", key, func(r *R) table.Fields[article] {
		return table.Fields[article]{table.Count[article]().Into(count(r))}
	}), "out")
	return fmt.Sprint(must.Get(top.Builder().Build()).Refusal())
}

func TestKeyFromALookupIsNoForgottenResult(t *testing.T) {
	type tiers struct {
		Tier int
		Name string
		Zone int `table:"key"`
		N    int64
	}
	numbers, names := map[int]int{7: 1}, map[int]string{7: "gold"}
	tier := func(a article) tiers { return tiers{Tier: numbers[a.ID], Name: names[a.ID], Zone: numbers[a.ID]} }
	if why := refusalOf(tier, func(r *tiers) *int64 { return &r.N }); why != "<nil>" {
		t.Error(why)
	}
	type forgotten struct {
		ID   int
		N    int64
		Last string
	}
	id := func(a article) forgotten { return forgotten{ID: a.ID} }
	if why := refusalOf(id, func(r *forgotten) *int64 { return &r.N }); !strings.Contains(why, "Into field Last") {
		t.Error(why)
	}
}
