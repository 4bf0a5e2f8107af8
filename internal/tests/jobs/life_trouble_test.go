//go:build linux

package jobs

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/askback/askback/internal/testkit/must"
)

// A trouble is what the job suffers from when a change begins. Program shop knows the first three.
type trouble string

const (
	fails      trouble = "fails"
	exits      trouble = "exits"
	slow       trouble = "slow"
	sinkIsDown trouble = "sink is down"
)

// troubles returns those that a change can meet, and "" for none. Rows in flight would pass an audit
// that is added, so only a failure before them comes with that.
func (c change) troubles() []trouble {
	switch {
	case c.kind == function && c.from.hold == c.to.hold:
		return []trouble{exits, sinkIsDown, fails}
	case c.kind == function:
		return []trouble{exits, fails}
	case c.kind == add, c.kind == remove, c.kind == rollback && maps.Equal(c.from.tasks, c.to.tasks):
		return []trouble{fails, ""}
	case c.kind == up, c.kind == down:
		return []trouble{slow, ""}
	}
	return []trouble{""}
}

// suffer brings the job into the rarest trouble that fits a change, and returns what ends that.
func (l *life) suffer(c *change) (end func()) {
	is := slices.MinFunc(c.troubles(), func(a, b trouble) int { return l.troubles[a] - l.troubles[b] })
	l.troubles[is]++
	c.to.overlaps = is == exits
	l.t.Logf("trouble: %q", is)
	shows := func(text string) {
		await(l.t, "describe shows "+text, func() bool { return strings.Contains(l.here.run(nil, "describe", shopJob, "--json").out, text) })
	}
	switch is {
	case "":
		return func() {}
	case sinkIsDown:
		l.server.Stop()
		shows(`"outage"`)
		return l.server.Again
	}
	// It begins at an order that is not written yet, so that no replay meets it.
	file := filepath.Join(l.programs, "trouble")
	l.fed.Lock()
	first := l.fed.orders + 1
	must.Do(l.t, os.WriteFile(file, fmt.Appendln(nil, c.from.version, first, is), 0o644))
	l.fed.Unlock()
	switch is {
	case fails:
		shows("a bad order")
	case exits:
		shows(`"exits"`)
	case slow:
		await(l.t, "there is a backlog", func() bool {
			l.fed.Lock()
			defer l.fed.Unlock()
			return l.fed.orders > first+1000
		})
	}
	return func() { must.Do(l.t, os.Remove(file)) }
}
