package worker_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/transport/pieces"
	"github.com/askback/askback/msgid"
)

// Counts are exact with bundles when a worker is replaced, and when a task moves and one worker never learns of it.
func TestBundles(t *testing.T) {
	s := newSite(t)
	var bundles atomic.Int64
	_, err := s.nc.Subscribe("askback."+string(s.instance)+".bundle-data.>", func(*nats.Msg) { bundles.Add(1) })
	check(t, err)
	flow := func() {
		before := bundles.Load()
		s.until("bundles flow", func() bool { return bundles.Load() > before+100 })
	}
	workers := [][]string{{"lines", "split"}, {"count"}, {"out"}}
	order := func(revision uint64, slot int) cluster.Assignment {
		a := s.order(revision, workers[slot]...)
		a.Bundled = make([][]msgid.Alias, len(workers))
		for i, tasks := range workers {
			a.Bundled[i] = s.order(revision, tasks...).Tasks
		}
		return a
	}
	start := func(slot int) *running {
		l := s.launch(slot)
		l.Assignment = order(1, slot)
		return s.start(l)
	}
	start(0)
	counts := start(1)
	start(2)
	s.under(1, "count.1")
	flow()
	counts.stop()
	<-counts.done
	start(1)
	flow()
	workers[1], workers[2] = []string{"count.0"}, []string{"count.1", "out"}
	s.send(1, order(2, 1))
	s.send(2, order(2, 2))
	s.under(2, "count.1")
	s.done(0, 1, 2)
}

// Lines above max_payload travel in bundles, and are sent again to a worker that was stopped within one.
func TestLongLinesInBundles(t *testing.T) {
	s := newSite(t)
	s.lines.padding = strings.Repeat(" ", 3<<20/2)
	start := func(slot int, tasks ...string) *running {
		l := s.launch(slot, tasks...)
		l.Assignment.Bundled = [][]msgid.Alias{s.order(1, "lines").Tasks, s.order(1, "split", "count", "out").Tasks}
		return s.start(l)
	}
	target := start(1, "split", "count", "out")
	_, err := s.nc.Subscribe("askback."+string(s.instance)+".bundle-data.>", func(m *nats.Msg) {
		if pieces.Is(m.Data) {
			target.stop()
		}
	})
	check(t, err)
	start(0, "lines")
	check(t, target.ends(cluster.ExitDone))
	start(1, "split", "count", "out")
	s.done(0, 1)
}
