package stream_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func wordTime(Word) time.Time { return time.Unix(1, 0) }

// joinWords joins a stream of words to itself.
func joinWords(s stream.Stream[Word], within stream.Interval) stream.Joined[string, Word, Word] {
	k := stream.KeyBy(stream.AssignTime(s, "time", wordTime, 0), text)
	return stream.Join(k, k, within)
}

func init() {
	minute := stream.Between(0, time.Minute)
	mistakes = append(mistakes, []struct {
		want    string
		declare func(t *stream.Topology, s stream.Stream[Word])
	}{
		{`Join: its interval is the zero Interval, which has no bounds: make it with Between or SameWindow`, func(_ *stream.Topology, s stream.Stream[Word]) {
			joinWords(s, stream.Interval{}).DropLate().Inner("join")
		}},
		{`Join: Between(1m0s, 0s): its lower bound is above its upper one: exchange them`, func(_ *stream.Topology, s stream.Stream[Word]) {
			joinWords(s, stream.Between(time.Minute, 0)).DropLate().Inner("join")
		}},
		{`Join: Between(0s, 2562047h47m16.854775807s): a task keeps each value as long as a partner may come: take bounds within ten years`, func(_ *stream.Topology, s stream.Stream[Word]) {
			joinWords(s, stream.Between(0, 1<<63-1)).DropLate().Inner("join")
		}},
		{`Join: SameWindow(0s): take windows of 1ms to ten years`, func(_ *stream.Topology, s stream.Stream[Word]) {
			joinWords(s, stream.SameWindow(0)).DropLate().Inner("join")
		}},
		{`Expire(0s): take 1ms to ten years, or leave it out`, func(_ *stream.Topology, s stream.Stream[Word]) {
			k := stream.KeyBy(stream.AssignTime(s, "time", wordTime, 0), text)
			stream.Enrich(k, k).Expire(0).DropLate().Inner("enrich")
		}},
		{`step "join": it is not known when the values of step "map" happened, which are of another type than those given to AssignTime: declare it with TimeBy`,
			func(_ *stream.Topology, s stream.Stream[Word]) {
				timed := stream.AssignTime(s, "time", wordTime, 0)
				texts := stream.KeyBy(stream.Map(timed, "map", text), func(s string) string { return s })
				stream.Join(texts, stream.KeyBy(timed, text), minute).DropLate().Inner("join")
			}},
		{`step "count": reads several streams, and each has a function of its own that tells when a value happened: call TimeBy on the merged stream`,
			func(_ *stream.Topology, s stream.Stream[Word]) {
				one := stream.AssignTime(s, "one", wordTime, 0)
				two := stream.AssignTime(s, "two", func(Word) time.Time { return time.Unix(2, 0) }, 0)
				stream.Window(stream.KeyBy(stream.Merge(one, two), text), stream.Tumbling(time.Minute)).DropLate().Count("count")
			}},
		{`TimeBy: its function is nil: give one`, func(_ *stream.Topology, s stream.Stream[Word]) { s.TimeBy(nil) }},
		{`step "join": no step reads the values that come too late to be joined: read them with LateLeft and LateRight, or call DropLate`, func(_ *stream.Topology, s stream.Stream[Word]) {
			stream.Map(stream.LateLeft(joinWords(s, minute).Inner("join")), "late", same)
		}},
		{`step "join": has no event time on its right side, and would keep all values: call AssignTime between it and step "words"`, func(_ *stream.Topology, s stream.Stream[Word]) {
			left := stream.KeyBy(stream.AssignTime(s, "time", wordTime, 0), text)
			stream.Join(left, stream.KeyBy(stream.Map(s, "map", same), text), minute).DropLate().Inner("join")
		}},
		{`Keyless: its function is nil: give one`, func(_ *stream.Topology, s stream.Stream[Word]) {
			joinWords(s, minute).Keyless(nil).DropLate().Inner("join")
		}},
		{`DeleteWhen: its function is nil: give one`, func(_ *stream.Topology, s stream.Stream[Word]) {
			k := stream.KeyBy(stream.AssignTime(s, "time", wordTime, 0), text)
			stream.Enrich(k, k).DeleteWhen(nil).DropLate().Inner("enrich")
		}},
		{`step "join": a join emits each pair when it is complete, and combines nothing before: leave out Every and Combine`, func(_ *stream.Topology, s stream.Stream[Word]) {
			k := stream.KeyBy(stream.AssignTime(s, "time", wordTime, 0), text)
			stream.Join(k, k.Every(time.Second), minute).DropLate().Inner("join")
		}},
		{`LateLeft of a step that joins no streams: give it the stream of a Join or an Enrich`, func(_ *stream.Topology, s stream.Stream[Word]) {
			stream.LateLeft(stream.Map(s, "pairs", func(Word) stream.Pair[Word, Word] { return stream.Pair[Word, Word]{} }))
		}},
	}...)
}

// A value whose time no clock of the join can hold fails the topology, and is named.
func TestJoinTimeOutOfRange(t *testing.T) {
	for name, at := range map[string]time.Time{"0001-01-01": {}, "1749-12-31": time.Date(1750, 1, 1, 0, 0, 0, -1, time.UTC), "9999-12-31": time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)} {
		h := streamtest.New(t)
		bids, asks := streamtest.In[Bid](h, "bids"), streamtest.In[Ask](h, "asks")
		now := func(Bid) time.Time { return time.Unix(1e9, 0) }
		left := stream.KeyBy(stream.AssignTime(bids.Stream(), "bid-time", now, 0).TimeBy(Bid.time), Bid.item)
		right := stream.KeyBy(stream.AssignTime(asks.Stream(), "ask-time", Ask.time, 0), Ask.item)
		streamtest.Out(h, "out", stream.Join(left, right, stream.Between(0, time.Second)).DropLate().Inner("join"))
		bids.Send(Bid{N: 17, Item: "ring", At: at})
		err := h.TryFinish()
		for _, want := range []string{"join", "ring", "17", "its event time is " + name, "not between the years 1750 and 2200"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got the error %v, want one with %s", err, want)
			}
		}
	}
}
