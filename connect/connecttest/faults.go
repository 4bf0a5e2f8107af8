package connecttest

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/status/health"
)

// outsideCases are for sources and sinks, and are faults of the Outside.
var outsideCases = []testCase{{"outage", outage}, {"crash", crash}, {"bad_login", badLogin}, {"damage", damage}}

// outage declares a policy for errors, so that a connector which blames a record loses it.
func outage(c *trial) {
	c.connect()
	c.need(c.Down != nil && c.Up != nil, "the Outside has no Down and Up")
	c.fill()
	r := c.start(settings{Policy: true, Lazy: !c.sink})
	c.advance(r)
	c.Down()
	up := sync.OnceFunc(c.Up)
	defer up() // later cases may share the server
	c.release(r)
	restart := func() { r.tasks.Kill(r.aliases(true)[0]) } // in vain if the outage has restarted it already
	if !c.sink && !c.live {                                // it may have fetched all its input; restored, it must read again
		c.linger(r)
		restart()
	}
	r.allow(all)
	s := c.await(r, "a problem to be reported while the outside is down", func(s status) bool { return s.Problem != "" })
	if !s.Ended { // it begins during the outage too
		restart()
		c.linger(r)
	}
	up()
	switch {
	case s.Ended && !c.sink && c.got.now().n == c.appended():
		c.failf("the source has read all records while the outside was down: Down must cut it off")
	case s.Ended:
		c.failf("the run has ended without an error while the outside was down: the connector takes a failure for success, or for the end of its input")
	case s.Kind == health.Restarts:
		c.failf("the outage uses up the task's restarts, so a longer one would fail the topology: return it as a bolt.Outage. The problem: %s", s.Problem)
	}
	c.finish(r)
}

// linger gives a connector a moment to meet the outage. The case holds without it, and tests less.
func (c *trial) linger(r run) {
	soon := time.Now().Add(20 * time.Millisecond)
	c.await(r, "a moment", func(status) bool { return time.Now().After(soon) })
}

func crash(c *trial) {
	c.connect()
	if c.Crash == nil {
		c.need(c.Down != nil && c.Up != nil, "the Outside has no Crash, nor Down and Up")
		c.Crash = func() { c.Down(); c.Up() }
	}
	more := func() { // what a live source has not fetched before the crash
		for p := 0; p < Partitions && c.live; p++ {
			c.append(p, c.each/4)
		}
	}
	if more(); !c.live {
		c.fill()
	}
	r := c.start(settings{Tasks: c.several(2), Policy: true})
	for round := range 2 {
		c.advance(r)
		c.release(r)
		c.Crash()
		if more(); round == 0 { // the second time it must go on without that help
			c.kill(r, true, true)
		}
	}
	c.finish(r)
}

// loud reports whether a connector has told its user that it cannot go on.
func loud(s status) bool { return s.Err != "" || s.Kind == health.Outage || s.Kind == health.Restarts }

func badLogin(c *trial) {
	c.connect()
	c.need(c.BadLogin != nil, "the Outside has no BadLogin")
	c.fill()
	address, secret := c.BadLogin()
	if len(secret) < 8 {
		c.failf("connecttest: the secret of BadLogin is searched for in all texts, so it needs at least 8 bytes")
	}
	c.failing = true
	set := settings{Address: address, Policy: true}
	logged := c.keepLog(&set)
	r := c.start(set)
	r.allow(all)
	s := c.await(r, "an error or a problem about the credentials", func(s status) bool { return loud(s) || c.got.now().n > 0 })
	r.stop()
	if !loud(s) {
		c.failf("the credentials are refused, and the connector has reported neither an error nor a problem")
	}
	texts := []string{s.Err, s.Problem, s.LastError, r.status().Err, logged()}
	for line := range strings.Lines(strings.Join(texts, "\n")) {
		if strings.Contains(line, secret) || strings.Contains(line, url.QueryEscape(secret)) {
			c.failf("the secret is in an error or in the log: %s", line)
		}
	}
}

func damage(c *trial) {
	c.connect()
	c.need(len(c.Damage) > 0, "the Outside has no Damage")
	for _, name := range slices.Sorted(maps.Keys(c.Damage)) {
		c.sub(name, func(c *trial) { damaged(c, name, false) })
		if c.sink {
			c.sub(name+"_early", func(c *trial) { damaged(c, name, true) })
		}
	}
}

// damaged does the damage after a snapshot that covers records, or early: when a sink has written some, and none does.
func damaged(c *trial, how string, early bool) {
	c.connect()
	c.fill()
	r := c.start(settings{Lazy: early})
	if early {
		c.outrun(r)
	} else {
		c.snapshot(r)
		c.nextSnapshot(r)
	}
	c.end(r)
	if c.Damage[how](); c.noPosition { // it cannot notice that the output has forgotten what it has seen
		c.again = c.records.texts[:r.status().Emitted]
	}
	c.failing = true
	r = c.start(settings{})
	r.allow(all)
	s := c.await(r, "an error or a problem about the damage", func(s status) bool { return loud(s) || c.live && c.got.now().n == c.appended() })
	if r.stop(); loud(s) {
		c.t.Log("the connector reports: ", s.Err, s.Problem)
		return
	}
	fail := c.fail
	c.fail = func(text string) { fail("the connector has reported neither an error nor a problem, and " + text) }
	c.check()
}
