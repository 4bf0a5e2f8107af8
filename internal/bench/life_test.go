package bench

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"
)

func TestLedgerFindsWrongResults(t *testing.T) {
	in := input{keys: 4, sweep: 50, offered: 54}
	var right []result
	counts := map[int64]int64{}
	for i := range in.offered {
		key := int64(in.key(i))
		counts[key]++
		right = append(right, result{key, counts[key], upgradedVersion})
	}
	last := right[53]
	with := func(end ...result) []result { return append(right[:53:53], end...) }
	for name, c := range map[string]struct {
		results []result
		want    string
	}{
		"right":          {right, ""},
		"lost":           {with(), "ends with the count"},
		"repeated":       {with(last, last), "has the count"},
		"counted twice":  {with(last, result{last.Key, last.Count + 1, last.Version}), "ends with the count"},
		"state is gone":  {with(result{last.Key, 1, last.Version}), "has the count 1"},
		"not upgraded":   {with(result{last.Key, last.Count, firstVersion}), "by version 1"},
		"an unknown key": {with(result{4, 1, last.Version}), "no key 4"},
	} {
		var text []byte
		for _, r := range c.results {
			text, _ = binary.Append(text, binary.BigEndian, []uint32{uint32(r.Key), uint32(r.Count), uint32(r.Version)})
		}
		l := newLedger(4)
		err := l.take(time.Time{}, text)
		if err == nil {
			err = l.check(in, upgradedVersion)
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// A gap counts whole if any of it lies in the period.
func TestGap(t *testing.T) {
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	l := ledger{arrivals: []time.Time{at(0), at(9), at(10), at(12), at(13), at(18)}}
	for _, c := range []struct{ from, to, gap, began int64 }{{9, 13, 2, 10}, {8, 13, 9, 0}, {9, 14, 5, 13}, {15, 16, 5, 13}} {
		if gap, began := l.gap(at(c.from), at(c.to)); gap != time.Duration(c.gap)*time.Second || !began.Equal(at(c.began)) {
			t.Errorf("%+v: %v from %v", c, gap, began.Unix())
		}
	}
}

func TestRowsDivideFiguresOfOneRound(t *testing.T) {
	r := Life{Options: lifeOptions{Keys: []int{1e7, 1e6}}}
	for round, gaps := range [][3]float64{{50, 75, 1500}, {200, 300, 6000}} {
		r.Measurements = append(r.Measurements,
			lifeRun{Round: round, System: "askback", Keys: 1e6, Upgrade: change{Gap: gaps[0]}},
			lifeRun{Round: round, System: "askback", Keys: 1e7, Upgrade: change{Gap: gaps[1]}},
			lifeRun{Round: round, System: "flink", Keys: 1e7, Upgrade: change{Gap: gaps[2]}})
	}
	got := map[string]row{}
	for _, row := range rowsOf(r.scores()) {
		got[row.Title] = row
	}
	for _, want := range []row{
		{Title: "upgrade, 1 M keys: gap in ms", Median: 125, Low: 50, High: 200, Must: 1000, Goal: 100, Reached: "must"},
		{Title: "upgrade, 10 M keys: gap ÷ that at 1 M keys", Median: 1.5, Low: 1.5, High: 1.5, Must: 2, Goal: 1.2, Reached: "must"},
		{Title: "upgrade, 10 M keys: Flink's gap ÷ ours", Median: 20, Low: 20, High: 20, Must: 3, Goal: 20, Reached: "goal"},
	} {
		if got[want.Title] != want {
			t.Errorf("%+v, want %+v", got[want.Title], want)
		}
	}
}
