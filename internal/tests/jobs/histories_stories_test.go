package jobs

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// Each story is the short form of a history that has failed. It begins with a job of the version basic.
var stories = map[string]func(*tableHistory){
	"a view and a table replace others": func(h *tableHistory) {
		h.replace(h.drain, version{Factor: 1, Tasks: 1, Refunds: true})
		h.replace(h.drain, version{Factor: 1, Tasks: 1, Lines: true, Orders: 2})
		if strings.Contains(h.said.String(), "was dormant") {
			h.Error("the job warns of a mirror that it corrects")
		}
	},
	"a table returns before the source has missed it": func(h *tableHistory) {
		with := version{Factor: 1, Tasks: 1, Refunds: true}
		h.replace(h.drain, with)
		h.drain()
		dsn := h.sourceDSN
		h.sourceDSN += " host=" + h.TempDir() // no server is there
		h.start(basic)
		h.drain()
		h.sourceDSN = dsn
		h.start(with)
	},
	"another plan after an abort, without a savepoint so far": func(h *tableHistory) {
		h.replace(h.abort, version{Factor: 1, Tasks: 2, Orders: 2})
	},
	"a drain follows that before the source has a position": func(h *tableHistory) {
		h.abort()
		h.start(version{Factor: 1, Tasks: 2})
		h.drain()
		h.resume()
	},
	"another function after an abort": func(h *tableHistory) {
		h.replace(h.abort, version{Factor: 2, Tasks: 1, Lines: true})
	},
	"a backup from between the restore point and a restore": func(h *tableHistory) {
		h.replace(h.drain, basic)
		h.replace(h.abort, basic)
		h.backUp()
		h.replace(h.abort, version{Factor: 1, Tasks: 2})
		h.restore()
	},
	"an old copy of one table has as many rows": func(h *tableHistory) {
		h.backUp()
		h.exec(h.source, "UPDATE orders SET amount = amount + 1")
		h.settle()
		h.alterTarget("TRUNCATE totals; INSERT INTO totals TABLE backup.totals")
	},
}

func TestTableStories(t *testing.T) {
	suite.System(t)
	t.Parallel()
	shared, seed := startServers(t), 1
	for name, story := range stories {
		seed += 2 // an odd one has no standby
		own := seed
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, shared, own)
			h.start(basic)
			h.settle()
			story(h)
			h.settle()
		})
	}
}

// replace stops the job, starts a version, and waits for its results.
func (h *tableHistory) replace(stop func(), v version) {
	h.write()
	h.awaitRead()
	stop()
	h.start(v)
	h.settle()
}
