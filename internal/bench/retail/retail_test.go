package retail

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// results are those of n orders, by way of their JSON.
func results(t *testing.T, n int) (all []string) {
	sums := map[Revenue]int64{}
	for i := range n {
		var o Order
		text := AppendOrder(nil, i)
		if err := json.Unmarshal(text, &o); err != nil || len(text) < 150 || len(text) > 220 || IndexOf(text) != i {
			t.Fatalf("order %d: %s: %v", i, text, err)
		}
		sums[Revenue{Shop: o.Shop, Minute: o.Time - o.Time%PerMinute}] += o.Cents
	}
	for minute := int64(epoch); minute < epoch+int64(n); minute += PerMinute {
		for _, shop := range ShopNames {
			all = append(all, fmt.Sprintf(`{"shop":%q,"minute":%d,"cents":%d}`, shop, minute, sums[Revenue{shop, minute, 0}]))
		}
	}
	return all
}

func TestTally(t *testing.T) {
	const n = PerMinute + Shops
	all := results(t, n)
	for _, test := range []struct {
		results []string
		cut     bool
		want    string
	}{
		{all, false, "<nil>"},
		{all[:1500], true, "<nil>"},
		{all[:1500], false, "shop-500 in minute 1 is missing"},
		{all[1:], true, "shop-000 in minute 0 is missing"},
		{[]string{all[7], all[7]}, true, "came twice"},
		{[]string{strings.Replace(all[0], `"cents":`, `"cents":1`, 1)}, true, "is wrong"},
		{[]string{`{"shop":"x"}`}, true, "no shop and minute"},
	} {
		tally := NewTally(n, false)
		var err error
		for i := 0; i < len(test.results) && err == nil; i++ {
			err = tally.Add([]byte(test.results[i]))
		}
		if test.cut {
			tally.Cut()
		}
		if err == nil {
			err = tally.Gaps()
		}
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
	}
}

// A result that was overtaken at the cut is owed until it comes. Those that come meanwhile add no debt.
func TestTallyOfOvertakenResults(t *testing.T) {
	all, tally := results(t, 2*PerMinute), NewTally(2*PerMinute, false)
	must.Do(t, tally.Add([]byte(all[Shops+2])))
	tally.Cut()
	must.Do(t, tally.Add([]byte(all[Shops+3])))
	if err := tally.Gaps(); !strings.Contains(fmt.Sprint(err), "shop-002 in minute 0 is missing") {
		t.Errorf("before it has come: %v", err)
	}
	must.Do(t, tally.Add([]byte(all[2])))
	must.Do(t, tally.Gaps())
}
